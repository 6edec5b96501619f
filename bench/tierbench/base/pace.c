/* Paces requests by the timestamps of a trace, scaled by --speed. */
#include "tierbench/base/pace.h"

#include "tierbench/base/clock.h"

#include <math.h>
#include <stdio.h>
#include <sys/prctl.h>

#define DELAY_NS_MAX 0x1p62 /* Upper limit of a delay: more than a century */

int pace_check(double speed, bool timed)
{
    if (speed > 0 && !timed) {
        fprintf(stderr, "tierbench: --speed %g: this load has no times; give a trace that has\n",
                speed);
        return -1;
    }
    return 0;
}

void pace_begin(void)
{
    prctl(PR_SET_TIMERSLACK, 1UL);
}

uint64_t pace_due_ns(uint64_t began_ns, uint64_t time_us, double speed)
{
    return began_ns + (uint64_t)fmin((double)time_us * 1000 / speed, DELAY_NS_MAX);
}

int pace_poll(struct pollfd *fds, nfds_t n, uint64_t due_ns, unsigned timeout_ms)
{
    uint64_t now_ns = clock_now_ns(), wait_ns = (uint64_t)timeout_ms * 1000000;

    if (due_ns < now_ns + wait_ns) {
        wait_ns = due_ns > now_ns ? due_ns - now_ns : 0;
    }
    struct timespec wait = {.tv_sec = (time_t)(wait_ns / NS_PER_SECOND),
                            .tv_nsec = (long)(wait_ns % NS_PER_SECOND)};
    return ppoll(fds, n, &wait, NULL);
}
