/* Back-pressure: slows writes down to the rate at which the engines flush them. Runs on the Raft
 * loop. */
#ifndef TIERKV_CLUSTER_REPLICA_WRITE_THROTTLE_H
#define TIERKV_CLUSTER_REPLICA_WRITE_THROTTLE_H

#include "cluster/replica/write/brake.h"

#include <raft.h>

struct replica;

/* The rate limiters ("brakes") of a node. Only throttle.c sets their rates. The code that proposes
 * or applies entries checks them, and charges its bytes to them. */
struct throttle {
    struct brake proposals; /* Limits how fast a leader proposes entries */
    struct brake applying;  /* Limits how fast a follower applies entries */
    double pressure;        /* How short this node is of memory for unflushed writes, from 0 to 1 */
    /* Two samples of the commit index: the one taken at sampled_ms, and the previous one */
    raft_index commit_sampled, commit_before;
    uint64_t sampled_ms;
};

/* Measures the pressure, and sets the rate limits. Call it in each iteration of the loop, and after
 * each proposal. */
void throttle_update(struct replica *replica);
/* Returns the time at which rate-limited work may go on, or 0 if no work is held back. */
uint64_t throttle_until_ms(const struct replica *replica);
/* Whether the log in memory or the engine is full, so that a leader proposes nothing. */
bool throttle_is_full(struct replica *replica);
/* Whether this node's flushes are so far behind that writes are slowed or stopped. */
bool throttle_waits_for_flush(struct replica *replica);
/* Whether the engine has so little room that writes have nearly stopped. */
bool throttle_engine_is_short(struct replica *replica);

#endif
