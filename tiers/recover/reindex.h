/* Shared by the files behind tiers/reindex.h: reindex.c makes the new index, and reindex_runs.c copies its blocks.
 * reindex_rows.c makes more of them from the rows of an earlier format, and reindex_long.c from its long keys.
 * reindex_spans.c tells which names a damaged page may have had. */
#ifndef TIERS_RECOVER_REINDEX_H
#define TIERS_RECOVER_REINDEX_H

#include "recover/remains.h"
#include "warm/block.h"
#include "warm/private.h"

/* Of stopgaps, and of what leads to them. A salvage takes no more. */
#define WARM_REINDEX_PLACES_MAX 1024

struct warm_reindex {
    struct warm_remains *remains;
    struct warm *warm;        /* The new index. Its rows of "meta" are those of the old one */
    struct warm_write *write; /* NULL between transactions */
    uint64_t n_long_rows;     /* Of an earlier format. At first all, then those that were copied */
    size_t n_stopgaps;
    bool lacks_blocks;
    bool may_have_long_system_keys; /* See tiers_reindex */
    bool may_lack_system_keys;      /* In the base, so that their number tells */
};

/* Names of blocks, from `low` to `high`. An empty one is no bound. The owner frees `all`. */
struct warm_spans {
    struct warm_reindex *reindex;
    struct warm_names {
        struct warm_name low, high;
    } * all;
    size_t n, capacity;
};

static inline MDB_val warm_name_whole(const struct warm_name *name)
{
    return warm_val(name->bytes, name->len);
}

static inline void warm_name_copy(struct warm_name *name, const MDB_val *bytes)
{
    name->len = bytes->mv_size;
    if (name->len > 0) {
        memcpy(name->bytes, bytes->mv_data, name->len);
    }
}

/* Opens a transaction, or commits a full one and opens the next. */
int warm_reindex_begin(struct warm_reindex *reindex);
int warm_reindex_commit(struct warm_reindex *reindex);
/* Adds a row, which adds `part` to the sum of warm/runs.h. Neither `key` nor `row` may lie in the new index. */
int warm_reindex_put(struct warm_reindex *reindex, enum warm_tree tree, const MDB_val *key,
                     const MDB_val *row, uint64_t part);
/* Hides the keys between two names of a run, within the space of the first. No block may have any of them. */
int warm_reindex_gap_stop(struct warm_reindex *reindex, const struct warm_name *after,
                          const struct warm_name *before);
/* Makes it the highest name below itself. */
void warm_reindex_name_lower(struct warm_name *name);

/* `of_rows`: the long keys are those of an earlier format. They then get the names that they would have in the base. */
int warm_spans_begin(struct warm_spans *spans, struct warm_reindex *reindex, bool of_rows);
int warm_spans_add(struct warm_spans *spans, const MDB_val *low, const MDB_val *high);
/* TIERS_NOT_FOUND: the link fails its check. */
int warm_spans_link_note(struct warm_spans *spans, const MDB_val *key, const MDB_val *row);
/* Goes to the next node with a noted link. The roots come first, with the parent 0. */
bool warm_spans_node_next(struct warm_spans *spans, uint64_t *node, uint64_t *ret_parent);
/* Replaces the key of a long row, or the number of a node, by its name. False: a link on its way is lost. */
bool warm_spans_name_recall(struct warm_spans *spans, MDB_val *key, struct warm_name *room);
/* Add the names that long rows between two keys of their tree may have: those of one node, or of all. */
int warm_spans_node_add(struct warm_spans *spans, uint64_t node, const MDB_val *low,
                        const MDB_val *high);
int warm_spans_nodes_add(struct warm_spans *spans, const MDB_val *low, const MDB_val *high,
                         bool with_roots);
/* Call it before the first large value is copied. The spans stay. */
int warm_spans_links_drop(struct warm_spans *spans);

/* Fills the tree "blocks", and commits. TIERS_CORRUPT: nothing tells which keys a missing block had, or they may be system keys. */
int warm_reindex_runs(struct warm_reindex *reindex);
/* Call it next. It commits. TIERS_CORRUPT: the same for missing rows. */
int warm_reindex_rows(struct warm_reindex *reindex);
/* Its first step: copies the sound long keys. The lost ones lie in the spans. */
int warm_reindex_long_rows(struct warm_reindex *reindex, struct warm_spans *ret_spans);

#endif
