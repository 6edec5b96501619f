/* Shared by the two files behind tiers/reindex.h: reindex.c makes the new index, and reindex_runs.c its blocks. */
#ifndef TIERS_WARM_REINDEX_H
#define TIERS_WARM_REINDEX_H

#include "warm/private.h"
#include "warm/remains.h"

struct warm_reindex {
    struct warm_remains *remains;
    struct warm *warm;        /* The new index. Its rows of "meta" are those of the old one */
    struct warm_write *write; /* NULL between transactions */
    bool lacks_blocks;
    bool may_lack_system_keys; /* In the base, so that their number tells */
};

/* Opens a transaction, or commits a full one and opens the next. */
int warm_reindex_begin(struct warm_reindex *reindex);
int warm_reindex_commit(struct warm_reindex *reindex);
/* Adds a row, which adds `part` to the sum of warm/runs.h. Neither `key` nor `row` may lie in the new index. */
int warm_reindex_put(struct warm_reindex *reindex, enum warm_tree tree, const MDB_val *key,
                     const MDB_val *row, uint64_t part);

/* Fills the tree "blocks", and commits. TIERS_CORRUPT: nothing tells which keys a missing block had, or they may be system keys. */
int warm_reindex_runs(struct warm_reindex *reindex);

#endif
