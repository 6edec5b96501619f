/* See leap.h. */
#include "state/leap.h"

#include <time.h>

/* In the year 2223. JavaScript counts exactly up to 2^53, which leaves 10^15 revisions. */
#define SECONDS_MAX INT64_C(8000000000)
#define LEAP_GUESS  100000000

bool leap_choose(uint64_t revision, uint64_t *ret_last)
{
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    const uint64_t now_us = (uint64_t)now.tv_sec * 1000000 + (uint64_t)now.tv_nsec / 1000;
    const bool is_plausible = now.tv_sec < SECONDS_MAX && now_us > revision;
    *ret_last = is_plausible ? now_us : revision + LEAP_GUESS;
    return is_plausible;
}

void leap_revisions(struct tiers *tiers, uint64_t last)
{
    struct tiers_position position;
    tiers_position_applied(tiers, &position);
    tiers_apply_begin(tiers, position.index + 1);
    tiers_revision_skip(tiers, last);
    tiers_apply_end(tiers);
}
