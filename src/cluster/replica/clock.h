/* The time of the Raft loop, and the way to wake it. All parts of the replica may use these. */
#ifndef TIERKV_CLUSTER_REPLICA_CLOCK_H
#define TIERKV_CLUSTER_REPLICA_CLOCK_H

#include "base/clock.h"

#include <stdint.h>

struct replica;

/* Returns the time at which the current iteration of the Raft loop began. Call it only on that
 * loop. */
uint64_t replica_now_ms(const struct replica *replica);
/* Wakes the Raft loop, from any thread. The loop then checks for progress of state transfers, for
 * newly flushed entries, and for a request to stop. */
void replica_loop_wake(struct replica *replica);

#endif
