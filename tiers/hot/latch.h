/* A lock for critical sections of some tens of instructions that run millions of times a second.
 * Taking and releasing it are one atomic operation each, inlined into the caller.
 *
 * A thread that finds it taken tries again a few times, then sleeps. So no thread spins for long
 * while the holder has lost its processor. The lock is not fair and not recursive, and works only
 * within one process. It follows the last mutex in U. Drepper, "Futexes Are Tricky" (2011). Only
 * the release differs: one exchange instead of a subtraction and a store. */
#ifndef TIERS_HOT_LATCH_H
#define TIERS_HOT_LATCH_H

#include <stdatomic.h>
#include <stdint.h>

enum latch_state { LATCH_FREE, LATCH_TAKEN, LATCH_AWAITED };

/* A zeroed latch is unlocked and ready for use. It needs no clean-up. */
struct latch {
    _Atomic uint32_t state; /* enum latch_state */
};

/* The slow paths of latch_take and latch_leave. Do not call them directly. */
void latch_wait(struct latch *latch);
void latch_wake(struct latch *latch);

static inline void latch_take(struct latch *latch)
{
    uint32_t expected = LATCH_FREE;
    if (__builtin_expect(!atomic_compare_exchange_strong_explicit(&latch->state, &expected,
                                                                  LATCH_TAKEN, memory_order_acquire,
                                                                  memory_order_relaxed),
                         false)) {
        latch_wait(latch);
    }
}

static inline void latch_leave(struct latch *latch)
{
    if (__builtin_expect(atomic_exchange_explicit(&latch->state, LATCH_FREE,
                                                  memory_order_release) == LATCH_AWAITED,
                         false)) {
        latch_wake(latch);
    }
}

#endif
