/* Keeps the Raft log short, by dropping entries that the engine has flushed. Runs on the Raft loop.
 */
#ifndef TIERKV_CLUSTER_REPLICA_TRUNCATE_H
#define TIERKV_CLUSTER_REPLICA_TRUNCATE_H

#include <raft.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

struct replica;
struct replica_options;

/* The state of the log's truncation. Only truncate.c writes it. */
struct truncate_state {
    /* The engine has flushed the entries up to here. Used by all threads. */
    _Atomic uint64_t durable_index;
    /* 1 + durable_index at the time of the last request for a flush; 0: no request yet. */
    raft_index flush_asked;
    raft_index first_seen;   /* The log's first index when worth_it was computed */
    raft_index worth_it;     /* The lowest index at which a truncation frees enough */
    raft_index absent_index; /* The log is kept from here on for a node that has left */
    uint64_t absent_until_ms;
    /* Decompressed size of the entries applied since durable_index became applied_after. */
    uint64_t applied_bytes;
    raft_index applied_after;
};

/* Truncates the log if it is long. If it stays long, asks the engine for a flush. */
void truncate_log_if_long(struct replica *replica);
/* Calls truncate_log_if_long if a flush is due. Cheap enough for each iteration of the loop. */
void truncate_turn(struct replica *replica);
/* Counts an applied entry. `bytes` is its decompressed size. */
void truncate_applied(struct replica *replica, size_t bytes);
/* Keeps the log from `index` on for ten minutes, for a node that leaves the cluster and has the
 * entries up to `index`. The node may just be restarting, and would then need the later entries. */
void truncate_keep_for_absent(struct replica *replica, raft_index index);
/* Returns the last entry of the member that is furthest behind, or UINT64_MAX if the log is kept
 * for no member. */
raft_index truncate_wanted_by_members(const struct replica *replica);
/* Takes the next step to drop all entries up to `index`, even if the log is short or members lack
 * them. Call it repeatedly until they are gone: it waits for the engine, the history and state
 * transfers. */
void truncate_up_to(struct replica *replica, raft_index index);
/* Whether the log still has entries from before a salvage, which has dropped unreadable keys. A new
 * member that applied them would get a different state. truncate_salvage_turn drops these entries;
 * call it every REPLICA_HOUSEKEEPING_MS. */
bool truncate_salvage_is_due(const struct replica *replica);
void truncate_salvage_turn(struct replica *replica);
/* Lets the log verify its files, and drops damaged ones. Call it every REPLICA_HOUSEKEEPING_MS. */
void truncate_scrub_turn(struct replica *replica);
/* The first function returns how many bytes of the log's cache a flush and a truncation could free.
 * The second returns a leader's limit for that number. At the limit, the cache takes twice
 * log_cache_bytes. */
size_t truncate_unflushed_bytes(const struct replica *replica);
size_t truncate_unflushed_bytes_max(const struct replica *replica);
/* Returns how many bytes of committed entries a follower may hold in memory. */
size_t truncate_follower_bytes_max(const struct replica_options *options);
/* Asks the engine for a flush, unless the caller has already asked since the last flush. The caller
 * keeps *asked between calls. It starts as 0, and becomes 1 + the durable index at the last
 * request. */
void truncate_flush_ask(const struct replica *replica, raft_index *asked);

#endif
