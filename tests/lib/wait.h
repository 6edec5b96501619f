/* Waits for what a test expects. */
#ifndef TIERKV_TESTS_WAIT_H
#define TIERKV_TESTS_WAIT_H

#include "base/clock.h"
#include "lib/test.h"

#include <unistd.h>

/* Nobody waits for so long where all is well. */
#define WAIT_MS_MAX 120000

/* For an upper bound on a wall time, which only an idle machine can hold. Returns `ms` if the environment has
 * TIERKV_TIMES, and else WAIT_MS_MAX. */
uint64_t wait_bound_ms(uint64_t ms);

struct wait {
    uint64_t end_ms;
    uint64_t busy_us; /* The thread's processor time after the last pause; 0 before the first */
};

static inline struct wait wait_new(void)
{
    return (struct wait){.end_ms = clock_now_ms() + WAIT_MS_MAX};
}

/* Sleeps between two looks. If looking costs processor time, the pause grows with the wait, up to 100 ms. */
void wait_pause(struct wait *wait, uint64_t least_ms);

#define WAIT_WITH(pause, condition, text)                                                          \
    for (struct wait this_wait = wait_new(); !(condition); pause) {                                \
        if (clock_now_ms() >= this_wait.end_ms) {                                                  \
            fail_msg("does not come true: %s", text);                                              \
        }                                                                                          \
    }

/* Waits until the condition holds, or fails the test. */
#define WAIT_UNTIL(condition) WAIT_WITH(wait_pause(&this_wait, 5), condition, #condition)
/* The same with short pauses only: for a condition that does the work itself, step by step. */
#define REPEAT_UNTIL(condition) WAIT_WITH(usleep(5000), condition, #condition)

#endif
