/* Declarations shared by the files that implement tiers/reindex.h:
 *
 *   reindex.c         makes the new index
 *   reindex_runs.c    copies the blocks
 *   reindex_rows.c    turns the rows of an earlier format, which had no runs, into blocks
 *   reindex_long.c    copies the long keys of that format
 *   reindex_spans.c   works out which names a damaged page may have held
 *
 * A *name* is the id of a run, a key space and a key; a block is stored under the name of its last
 * key. A *span* is a range of names that may be lost. A *stopgap* is a deliberately invalid block,
 * which makes reads of lost keys fail. Long keys are stored in a trie, whose *links* lead from node
 * to node (warm/long_keys.h).
 *
 * warm/warm.h defines the other terms.
 */
#ifndef TIERS_RECOVER_REINDEX_H
#define TIERS_RECOVER_REINDEX_H

#include "warm/block/block.h"
#include "warm/lmdb/raw_reader.h"
#include "warm/private.h"

/* The limit on stopgaps, and on each list of damaged places. A salvage (tiers/salvage.h), which
 * later removes the unreadable keys, cannot handle more. */
#define REINDEX_PLACES_MAX 1024

struct reindex {
    struct raw_reader_reader *reader;
    struct warm *warm;        /* The new index. Its tree "meta" is copied from the old index */
    struct warm_write *write; /* NULL between transactions */
    /* The number of long keys that are stored in the format without runs. It is the expected number
     * until reindex_long_rows has run, and then the number copied. */
    uint64_t n_long_rows;
    size_t n_stopgaps;
    bool lacks_blocks;
    /* System keys may exceed TIERS_KEY_BYTES_MAX: see tiers_reindex. */
    bool may_have_long_system_keys;
    /* A lost block of the base may have held system keys, so their count must be checked. */
    bool may_lack_system_keys;
};

/* A list of spans, each from `low` to `high`. An empty name means no bound. The owner frees `all`.
 */
struct reindex_spans {
    struct reindex *reindex;
    struct reindex_name_span {
        struct warm_name low, high;
    } * all;
    size_t n, capacity;
};

/* Returns all bytes of the name, including the id of its run. */
static inline MDB_val reindex_name_whole(const struct warm_name *name)
{
    return warm_val(name->bytes, name->len);
}

static inline void reindex_name_copy(struct warm_name *name, const MDB_val *bytes)
{
    name->len = bytes->mv_size;
    if (name->len > 0) {
        memcpy(name->bytes, bytes->mv_data, name->len);
    }
}

/* Makes sure that a write transaction is open. Commits the current one first if it is full. */
[[nodiscard]] int reindex_begin(struct reindex *reindex);
[[nodiscard]] int reindex_commit(struct reindex *reindex);
/* Adds a row to the new index. `part` is the row's share of the index's checksum (`sum` in struct
 * warm_totals). Neither `key` nor `row` may point into the new index. */
[[nodiscard]] int reindex_put(struct reindex *reindex, enum warm_tree tree, const MDB_val *key,
                              const MDB_val *row, uint64_t part);
/* Adds a stopgap for the keys between two names of a run, within the key space of `after`. No block
 * of the run may contain any of these keys. */
[[nodiscard]] int reindex_cover_gap(struct reindex *reindex, const struct warm_name *after,
                                    const struct warm_name *before);
/* Changes `name` to the highest possible name below it. */
void reindex_previous_name(struct warm_name *name);

/* Initializes an empty list, and notes the roots of the trie. With `is_old_format`, the trie has
 * the long keys of an earlier format, which get the names that they would have in the base. */
[[nodiscard]] int reindex_spans_begin(struct reindex_spans *spans, struct reindex *reindex,
                                      bool is_old_format);
[[nodiscard]] int reindex_spans_add(struct reindex_spans *spans, const MDB_val *low,
                                    const MDB_val *high);
/* Remembers a link of the old trie. Returns TIERS_NOT_FOUND if the link fails its check. */
[[nodiscard]] int reindex_spans_link_note(struct reindex_spans *spans, const MDB_val *key,
                                          const MDB_val *row);
/* Advances `*node` to the next node to which a remembered link leads. The roots come first, with
 * the parent 0. Returns false at the end. */
bool reindex_spans_node_next(struct reindex_spans *spans, uint64_t *node, uint64_t *ret_parent);
/* Replaces `*key`, which is the key of a trie row or the number of a node, by the full name that it
 * stands for. The result points into `buffer`. Returns false if a link on the path from the root is
 * lost. */
bool reindex_spans_resolve_name(struct reindex_spans *spans, MDB_val *key,
                                struct warm_name *buffer);
/* These two add spans for the trie rows between the LMDB keys `low` and `high`. The first covers
 * one node, and the second all known nodes in that range. */
[[nodiscard]] int reindex_spans_node_add(struct reindex_spans *spans, uint64_t node,
                                         const MDB_val *low, const MDB_val *high);
[[nodiscard]] int reindex_spans_nodes_add(struct reindex_spans *spans, const MDB_val *low,
                                          const MDB_val *high, bool with_roots);
/* Forgets the remembered links, and keeps the spans. Call it before the first large value is
 * copied, because the links occupy the tree "values". */
[[nodiscard]] int reindex_spans_links_drop(struct reindex_spans *spans);

/* Fills the tree "blocks", and commits. Returns TIERS_CORRUPT if nothing tells which keys a missing
 * block had, or if they may be system keys. */
[[nodiscard]] int reindex_runs(struct reindex *reindex);
/* Turns the rows of an earlier format into blocks, and commits. Call it after reindex_runs.
 * Returns TIERS_CORRUPT if lost rows cannot be covered by stopgaps, or may be system keys. */
[[nodiscard]] int reindex_rows(struct reindex *reindex);
/* Copies the intact long keys, as the first step of reindex_rows. `*ret_spans` covers the lost
 * keys; the caller frees its `all`, also after a failure. */
[[nodiscard]] int reindex_long_rows(struct reindex *reindex, struct reindex_spans *ret_spans);

#endif
