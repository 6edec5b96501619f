/* A timer wheel for the deadlines of gRPC calls. Adding and removing a deadline take constant time.
 * Runs on the event loop's thread. */
#ifndef TIERKV_FRONT_GRPC_DEADLINES_H
#define TIERKV_FRONT_GRPC_DEADLINES_H

#include "front/loop/loop.h"

#define DEADLINES_SLOTS 256

/* The deadline of one call. A zeroed struct is valid, and is not in the wheel. */
struct deadline {
    h2o_linklist_t link;
    uint64_t at_ms;
};

struct deadlines {
    h2o_linklist_t slots[DEADLINES_SLOTS];
    /* The time up to which the slots have been checked, in ticks. One tick is the time span of one
     * slot. */
    uint64_t tick;
    size_t n;
};

void deadlines_open(struct deadlines *deadlines, uint64_t now_ms);
void deadline_add(struct deadlines *deadlines, struct deadline *deadline, uint64_t at_ms);
/* Removes the deadline from the wheel. Does nothing if it is not in the wheel. */
void deadline_remove(struct deadlines *deadlines, struct deadline *deadline);
/* Removes all expired deadlines, and calls `over` for each. The callback may remove other
 * deadlines. */
void deadlines_run(struct deadlines *deadlines, uint64_t now_ms, void (*over)(struct deadline *));

#endif
