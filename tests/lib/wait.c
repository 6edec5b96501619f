/* See wait.h. */
#include "lib/wait.h"

#include <stdlib.h>
#include <sys/param.h>
#include <time.h>

#define PAUSE_MS_MAX 100
/* A pause is at most so many times as long as the look before it, and at most this part of the wait so far. */
#define LOOKS_PER_PAUSE 40
#define PAUSES_PER_WAIT 16

uint64_t wait_bound_ms(uint64_t ms)
{
    const char *times = getenv("TIERKV_TIMES");

    return times != NULL && *times != '\0' ? ms : WAIT_MS_MAX;
}

static uint64_t busy_us(void)
{
    struct timespec busy;

    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &busy);
    return (uint64_t)busy.tv_sec * 1000000 + (uint64_t)busy.tv_nsec / 1000;
}

void wait_pause(struct wait *wait, uint64_t least_ms)
{
    const uint64_t look_us = wait->busy_us != 0 ? busy_us() - wait->busy_us : 0;
    const uint64_t waited_ms = clock_now_ms() + WAIT_MS_MAX - wait->end_ms;
    const uint64_t ms = MIN(look_us * LOOKS_PER_PAUSE / 1000, waited_ms / PAUSES_PER_WAIT);

    usleep((useconds_t)(1000 * MAX(least_ms, MIN(ms, PAUSE_MS_MAX))));
    wait->busy_us = busy_us();
}
