/* The time of the Raft loop, and the way to wake it. All parts of the replica may use these. */
#ifndef TIERKV_CLUSTER_REPLICA_CLOCK_H
#define TIERKV_CLUSTER_REPLICA_CLOCK_H

#include "base/clock.h"

#include <stdint.h>

struct replica;

/* Raft loop. The time at which its turn began. */
uint64_t replica_now_ms(const struct replica *replica);
/* Any thread. The loop then looks for state transfers, a longer durable log and a stop. */
void replica_loop_wake(struct replica *replica);

#endif
