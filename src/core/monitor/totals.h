/* Samples of the counters of the storage engine and the server, and their growth over up to five
 * minutes. The functions are thread-safe. */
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
    /* The following counters exist for each tier. Add an enum tiers_tier to get the index. */
    TOTAL_READS,
    TOTAL_TIMED_READS = TOTAL_READS + TIERS_TIER_COLD + 1,
    TOTAL_TIMED_US = TOTAL_TIMED_READS + TIERS_TIER_COLD + 1,
    TOTALS_N = TOTAL_TIMED_US + TIERS_TIER_COLD + 1,
};

struct totals {
    uint64_t of[TOTALS_N];
};

struct totals totals_now(struct tiers *tiers);
/* Returns `later` minus `earlier` for each counter, or 0 where a counter has decreased. */
struct totals totals_minus(const struct totals *later, const struct totals *earlier);

/* Stores a sample for totals_growth(), unless the previous sample is less than a second older. */
void totals_keep(const struct totals *totals);
void totals_forget(void);
/* Returns the growth of the counters since the stored sample whose age is closest to `span_ms`.
 * Returns zeros if no sample is stored. */
struct totals totals_growth(const struct totals *now, uint64_t span_ms);

#endif
