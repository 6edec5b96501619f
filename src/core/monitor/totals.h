/* Counters of the engine and the server at one moment, and their growth in the last five minutes.
 * Any thread. */
#ifndef TIERKV_CORE_MONITOR_TOTALS_H
#define TIERKV_CORE_MONITOR_TOTALS_H

#include "tiers/tiers.h"

enum total {
    TOTAL_MS,     /* The monotonic clock */
    TOTAL_WRITES, /* Revisions that this node has applied */
    TOTAL_FLUSHED_BYTES,
    TOTAL_ADMITTED_KEYS,
    TOTAL_DEMOTED_BYTES,
    TOTAL_PROMOTED_BYTES,
    /* Add an enum tiers_tier to these: */
    TOTAL_READS,
    TOTAL_TIMED_READS = TOTAL_READS + TIERS_TIER_COLD + 1,
    TOTAL_TIMED_US = TOTAL_TIMED_READS + TIERS_TIER_COLD + 1,
    TOTALS_N = TOTAL_TIMED_US + TIERS_TIER_COLD + 1,
};

struct totals {
    uint64_t of[TOTALS_N];
};

struct totals totals_now(struct tiers *tiers);
/* A counter that has fallen gives 0. */
struct totals totals_minus(const struct totals *later, const struct totals *earlier);

/* Keeps them, unless the last ones are less than a second older. */
void totals_keep(const struct totals *totals);
void totals_forget(void);
/* The growth since the kept totals whose age is nearest to `span_ms`. Zeros if none are kept. */
struct totals totals_growth(const struct totals *now, uint64_t span_ms);

#endif
