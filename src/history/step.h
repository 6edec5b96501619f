/* The time limit of one step of the history's thread.
 *
 * That thread has several jobs (jobs.c), and clients wait for some of them. So long work is
 * resumable. A function that does such work takes a deadline `until_ms`, by clock_now_ms. It makes
 * some progress however early the deadline is, and returns STEP_PAUSED if work remains. Calling it
 * again continues the work.
 */
#ifndef TIERKV_HISTORY_STEP_H
#define TIERKV_HISTORY_STEP_H

#include "base/clock.h"

#define STEP_MS        20
#define STEP_UNLIMITED UINT64_MAX /* A deadline that never comes */
#define STEP_PAUSED    1

/* Returns the deadline of a step that begins now. */
static inline uint64_t step_begin(void)
{
    return clock_now_ms() + STEP_MS;
}

static inline bool step_is_over(uint64_t until_ms)
{
    return clock_now_ms() >= until_ms;
}

/* Like step_is_over, for a loop whose rounds cost less than reading the clock. Counts the rounds in
 * *n_rounds, and looks at the clock only now and then. */
static inline bool step_is_over_after(uint64_t until_ms, size_t *n_rounds)
{
    return ++*n_rounds % 64 == 0 && step_is_over(until_ms);
}

#endif
