/* Keeps the log short. Raft loop. */
#ifndef TIERKV_REPLICA_TRUNCATE_H
#define TIERKV_REPLICA_TRUNCATE_H

#include <raft.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

struct replica;

/* Only truncate.c writes it. */
struct truncation {
    _Atomic uint64_t
        durable_index;       /* Any thread. The engine holds the entries up to here durably */
    raft_index flush_asked;  /* See truncate_flush_ask */
    raft_index first_seen;   /* The log's first index when worth_it was computed */
    raft_index worth_it;     /* See index_worth_it */
    raft_index absent_index; /* See truncate_keep_for_absent */
    uint64_t absent_until_ms;
};

void truncate_log_if_long(struct replica *replica);
/* A node leaves that has the log up to `index`. It may only restart, so it counts as a member for a while. */
void truncate_keep_for_absent(struct replica *replica, raft_index index);
/* Bytes of the log that a truncation can free. The entry of the newest snapshot always stays. */
size_t truncate_log_bytes(const struct replica *replica);
/* Asks the engine for a flush, once for each of its flushes. *asked belongs to the caller: 1 + the
 * durable index at its last request; 0: none yet. */
void truncate_flush_ask(const struct replica *replica, raft_index *asked);

#endif
