/* Shared by the files behind tiers/reindex.h: reindex.c makes the new index, reindex_runs.c copies its blocks, and
 * reindex_rows.c makes more of them from the rows of an earlier format. */
#ifndef TIERS_WARM_REINDEX_H
#define TIERS_WARM_REINDEX_H

#include "warm/private.h"
#include "warm/remains.h"

/* Of stopgaps, and of what leads to them. A salvage takes no more. */
#define WARM_REINDEX_PLACES_MAX 1024

struct warm_reindex {
    struct warm_remains *remains;
    struct warm *warm;        /* The new index. Its rows of "meta" are those of the old one */
    struct warm_write *write; /* NULL between transactions */
    uint64_t n_long_rows;     /* Of an earlier format. They have come with the tree "meta" */
    size_t n_stopgaps;
    bool lacks_blocks;
    bool may_lack_system_keys; /* In the base, so that their number tells */
};

/* Opens a transaction, or commits a full one and opens the next. */
int warm_reindex_begin(struct warm_reindex *reindex);
int warm_reindex_commit(struct warm_reindex *reindex);
/* Adds a row, which adds `part` to the sum of warm/runs.h. Neither `key` nor `row` may lie in the new index. */
int warm_reindex_put(struct warm_reindex *reindex, enum warm_tree tree, const MDB_val *key,
                     const MDB_val *row, uint64_t part);
/* Hides the keys between two names of a run, within the space of the first. No block may have any of them. */
int warm_reindex_gap_stop(struct warm_reindex *reindex, const struct warm_name *after,
                          const struct warm_name *before);

/* Fills the tree "blocks", and commits. TIERS_CORRUPT: nothing tells which keys a missing block had, or they may be system keys. */
int warm_reindex_runs(struct warm_reindex *reindex);
/* Call it next. It commits. TIERS_CORRUPT: the same for missing rows. */
int warm_reindex_rows(struct warm_reindex *reindex);

#endif
