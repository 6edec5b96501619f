/* Back-pressure: slows writes down to the rate at which the engines flush them. Raft loop. */
#ifndef TIERKV_CLUSTER_REPLICA_THROTTLE_H
#define TIERKV_CLUSTER_REPLICA_THROTTLE_H

#include "cluster/replica/brake.h"

#include <raft.h>
#include <stdbool.h>

struct replica;

/* Only throttle.c updates the brakes. Those who do the work ask and charge them. */
struct throttle {
    struct brake proposals; /* Of a leader */
    struct brake applying;  /* Of a follower */
    double pressure;        /* This node's own */
    /* The commit index at sampled_ms, and at the sample before */
    raft_index commit_sampled, commit_before;
    uint64_t sampled_ms;
};

/* Measures the pressure, and sets the brakes. In each turn, and after each proposal. */
void throttle_update(struct replica *replica);
/* When a turn is due for work that a brake holds back. 0: there is none. */
uint64_t throttle_until_ms(const struct replica *replica);
/* Whether the log in memory or the engine is full, so that a leader proposes nothing. */
bool throttle_is_full(struct replica *replica);
/* Whether this node's flushes are so far behind that writes are slowed or stopped. */
bool throttle_waits_for_flush(struct replica *replica);
/* Whether the engine has so little room that writes have nearly stopped. */
bool throttle_engine_is_short(struct replica *replica);

#endif
