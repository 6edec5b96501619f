/* When the time of calls is over: a wheel of slots. Adding and removing cost the same for any number of calls. Runs
 * on the loop's thread. */
#ifndef TIERKV_FRONT_GRPC_DEADLINES_H
#define TIERKV_FRONT_GRPC_DEADLINES_H

#include "front/loop/loop.h"

#define DEADLINES_SLOTS 256

/* Part of a call. All zeros: not in the wheel. */
struct deadline {
    h2o_linklist_t link;
    uint64_t at_ms;
};

struct deadlines {
    h2o_linklist_t slots[DEADLINES_SLOTS];
    uint64_t tick; /* The last one that was looked at */
    size_t n;
};

void deadlines_open(struct deadlines *deadlines, uint64_t now_ms);
void deadline_add(struct deadlines *deadlines, struct deadline *deadline, uint64_t at_ms);
/* Does nothing if it is not in the wheel. */
void deadline_remove(struct deadlines *deadlines, struct deadline *deadline);
/* Removes all whose time has come, and calls `over` for each. It may remove others. */
void deadlines_run(struct deadlines *deadlines, uint64_t now_ms, void (*over)(struct deadline *));

#endif
