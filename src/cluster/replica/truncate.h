/* Keeps the log short. Raft loop. */
#ifndef TIERKV_CLUSTER_REPLICA_TRUNCATE_H
#define TIERKV_CLUSTER_REPLICA_TRUNCATE_H

#include <raft.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct replica;
struct replica_options;

/* Only truncate.c writes it. */
struct truncation {
    _Atomic uint64_t
        durable_index;       /* Any thread. The engine holds the entries up to here durably */
    raft_index flush_asked;  /* See truncate_flush_ask */
    raft_index first_seen;   /* The log's first index when worth_it was computed */
    raft_index worth_it;     /* See index_worth_it */
    raft_index absent_index; /* See truncate_keep_for_absent */
    uint64_t absent_until_ms;
    uint64_t applied_bytes; /* Since the durable index became applied_after */
    raft_index applied_after;
};

/* Also asks for a flush if the log stays long. */
void truncate_log_if_long(struct replica *replica);
/* The same if that flush is due; otherwise cheap enough for each turn. */
void truncate_turn(struct replica *replica);
/* An entry was applied that has this size without compression. */
void truncate_applied(struct replica *replica, size_t bytes);
/* A node leaves that has the log up to `index`. It may only restart, so it counts as a member for a while. */
void truncate_keep_for_absent(struct replica *replica, raft_index index);
/* The last entry of the member that is furthest behind, if the log is kept for it. UINT64_MAX: for none. */
raft_index truncate_wanted_by_members(const struct replica *replica);
/* Works towards a log that begins after that entry, however short it is, and whichever members lack the entry. Call it
 * again until then: it waits for the engine, the history and state transfers. */
void truncate_up_to(struct replica *replica, raft_index index);
/* Whether the log still has entries from before a salvage. A new member that applied them would get another state. The turn
 * gives them up; call it every REPLICA_HOUSEKEEPING_MS. */
bool truncate_salvage_is_due(const struct replica *replica);
void truncate_salvage_turn(struct replica *replica);
/* Lets the log check its files, and gives up damaged ones. Call it every REPLICA_HOUSEKEEPING_MS. */
void truncate_scrub_turn(struct replica *replica);
/* Bytes of the log in memory that a flush and a truncation can free, and a leader's limit for them. The
 * log then takes twice log_cache_bytes. */
size_t truncate_unflushed_bytes(const struct replica *replica);
size_t truncate_unflushed_bytes_max(const struct replica *replica);
/* A follower's limit for all committed entries in memory. */
size_t truncate_follower_bytes_max(const struct replica_options *options);
/* Asks the engine for a flush, once for each of its flushes. *asked belongs to the caller: 1 + the
 * durable index at its last request; 0: none yet. */
void truncate_flush_ask(const struct replica *replica, raft_index *asked);

#endif
