/* Counts the pages that the commits of the warm tier write, by their cause. */
#ifndef TIERS_WARM_WRITTEN_H
#define TIERS_WARM_WRITTEN_H

#include "warm/warm.h"

enum warm_cause {
    WARM_CAUSE_OTHER,
    WARM_CAUSE_FLUSH,
    WARM_CAUSE_PROMOTION,
    WARM_CAUSE_DEMOTION,
    WARM_CAUSE_MINOR_MERGE,
    WARM_CAUSE_MAJOR_MERGE,
    WARM_CAUSE_COMPACTION,
    WARM_CAUSE_COMMIT, /* Of any transaction: the pages without items */
    WARM_CAUSES
};

/* Since the opening. */
struct warm_written {
    uint64_t commits;
    uint64_t bytes;
    uint64_t pages[WARM_CAUSES];
};

/* The pages with items of this transaction count for that cause, instead of WARM_CAUSE_OTHER. */
void warm_write_cause_set(struct warm_write *write, enum warm_cause cause);
/* Call it after the commit. `used_bytes`: of the index before it. */
void warm_written_count(const struct warm_write *write, uint64_t used_bytes);
/* Any thread. */
struct warm_written warm_written(struct warm *warm);

#endif
