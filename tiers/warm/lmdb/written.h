/* Counts the pages that the commits of the warm tier write, by their cause. */
#ifndef TIERS_WARM_LMDB_WRITTEN_H
#define TIERS_WARM_LMDB_WRITTEN_H

#include "warm/warm.h"

enum warm_cause {
    WARM_CAUSE_OTHER,
    WARM_CAUSE_FLUSH,
    WARM_CAUSE_PROMOTION,
    WARM_CAUSE_DEMOTION,
    WARM_CAUSE_MINOR_MERGE,
    WARM_CAUSE_MAJOR_MERGE,
    WARM_CAUSE_COMPACTION,
    /* Overhead: the pages of any transaction that hold no keys or values, such as meta pages. */
    WARM_CAUSE_COMMIT,
    WARM_CAUSES
};

/* Totals since the index was opened. */
struct warm_written {
    uint64_t commits;
    uint64_t bytes;
    uint64_t pages[WARM_CAUSES];
};

/* Sets the cause under which this transaction's pages of keys and values are counted. The default
 * is WARM_CAUSE_OTHER. */
void warm_write_cause_set(struct warm_write *write, enum warm_cause cause);
/* Adds a committed transaction to the totals. `used_bytes` is the size of the index before that
 * transaction. */
void warm_written_count(const struct warm_write *write, uint64_t used_bytes);
/* Returns the totals. Any thread may call it. */
struct warm_written warm_written(struct warm *warm);

#endif
