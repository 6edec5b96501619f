/* Copies the long keys of an earlier format, which has one LMDB row for each key, into the new
 * index.
 *
 * These keys form a trie in the tree "meta" (warm/long_keys.h). A *link* is a row that leads to a
 * child node. A leaf of the trie has its whole key, so a lost link alone costs nothing. The links
 * only tell the key prefixes of lost leaves.
 *
 * 1. Walk "meta". Copy each intact leaf, remember each link, and note the *holes*: the ranges of
 *    damaged rows.
 * 2. If keys are missing, search the pages that no tree reaches.
 * 3. If keys are still missing, work out the *spans*: the key ranges in which they may lie.
 *
 * The result is TIERS_CORRUPT if step 3 finds no span, or if there are too many damaged places.
 */
#include "base/damage_site.h"
#include "recover/reindex.h"
#include "warm/block/item.h"
#include "warm/lmdb/layout.h"

#include <assert.h>
#include <stdlib.h>

struct copy {
    struct reindex *reindex;
    struct reindex_spans *spans;
    struct reindex_spans holes; /* Each hole lies between the keys of two intact rows of "meta" */
    struct warm_name last;      /* The key of the last sound row */
    bool is_in_hole;
    /* The long keys copied, and the other rows seen: links and ordinary rows of "meta". */
    uint64_t n_copied, n_other_rows;
};

static const MDB_val none;

/* Copies the row if it is an intact leaf of the trie. Otherwise returns TIERS_NOT_FOUND. */
static int copy_leaf(void *context, const MDB_val *key, size_t len, MDB_val *bytes)
{
    struct copy *copy = context;
    struct warm_long_leaf leaf;
    struct warm_item item;
    bytes->mv_size = len <= bytes->mv_size ? len : 0;
    if (!warm_long_is_row(key) || warm_long_decode(key, bytes, &leaf) != 0 ||
        warm_item_decode(&leaf.key, &leaf.item, &item) != 0) {
        return TIERS_NOT_FOUND;
    }
    copy->n_copied++;
    return reindex_put(copy->reindex, (enum warm_tree)leaf.space, &leaf.key, &leaf.item,
                       item.digest);
}

/* Copies a leaf of the trie, or remembers a link. Returns TIERS_NOT_FOUND for any other or damaged
 * row. */
static int take_leaf_or_link(void *context, const MDB_val *key, size_t len, MDB_val *bytes)
{
    struct copy *copy = context;
    int error = copy_leaf(copy, key, len, bytes);
    if (error == TIERS_NOT_FOUND && warm_long_is_row(key) && warm_long_is_link(key->mv_size)) {
        error = reindex_spans_link_note(copy->spans, key, bytes);
        copy->n_other_rows += error == 0;
    }
    return error;
}

/* Opens a hole after the last intact row, unless a hole is open already. */
static int open_hole(void *context, const MDB_val *, const MDB_val *)
{
    struct copy *copy = context;
    const MDB_val last = reindex_name_whole(&copy->last);
    if (copy->is_in_hole) {
        return 0;
    }
    copy->is_in_hole = true;
    return reindex_spans_add(&copy->holes, &last, &none);
}

/* Handles the next row of "meta" in key order. A damaged trie row opens a hole, and an intact one
 * closes it. */
static int visit_row(void *context, const MDB_val *key, size_t len, MDB_val *bytes)
{
    struct copy *copy = context;
    if (!warm_long_is_row(key)) {
        copy->n_other_rows++;
        return TIERS_NOT_FOUND;
    }
    const int error = take_leaf_or_link(copy, key, len, bytes);
    if (error == TIERS_NOT_FOUND) {
        const int hole_error = open_hole(copy, NULL, NULL);
        return hole_error != 0 ? hole_error : TIERS_NOT_FOUND;
    }
    if (error != 0) {
        return error;
    }
    if (copy->is_in_hole) {
        assert(copy->holes.n > 0);
        reindex_name_copy(&copy->holes.all[copy->holes.n - 1].high, key);
    }
    copy->is_in_hole = false;
    reindex_name_copy(&copy->last, key);
    return 0;
}

/* Whether any copied key begins with the prefix that `node` stands for. The node must be a child of
 * a root. */
static bool node_has_keys(struct copy *copy, uint64_t node)
{
    struct warm_name buffer;
    unsigned char number[WARM_LONG_NODE_BYTES];
    MDB_val name = warm_segment_key(node, number), key, item;
    (void)reindex_spans_resolve_name(copy->spans, &name, &buffer);
    const MDB_val with_space = warm_key_plain(&name), prefix = warm_key_plain(&with_space);
    const struct warm_long_keys keys = warm_table_long_keys(
        &copy->reindex->write->view, (enum warm_tree)warm_key_space(&with_space));
    return warm_long_seek(&keys, &prefix, false, &key, &item) == 0 &&
           memcmp(key.mv_data, prefix.mv_data, prefix.mv_size) == 0;
}

/* Finds the spans of the `n_missing` lost keys. No node of the trie is empty, so each child of a
 * root without a copied key has lost at least one key. If such children explain all missing keys,
 * only they become spans. Otherwise all holes do. */
static int find_lost_spans(struct copy *copy, uint64_t n_missing, bool lacks_links)
{
    assert(n_missing > 0);
    assert(copy->spans->n == 0);
    int error = 0;
    for (uint64_t node = 0, parent = 0;
         error == 0 && reindex_spans_node_next(copy->spans, &node, &parent);) {
        if ((parent | 1) == (WARM_LONG_ROOT | 1) && !node_has_keys(copy, node)) {
            error = reindex_spans_node_add(copy->spans, node, &none, &none);
        }
    }
    if (error || copy->spans->n == n_missing) {
        return error;
    }
    copy->spans->n = 0;
    for (size_t i = 0; i < copy->holes.n && error == 0; i++) {
        const MDB_val low = reindex_name_whole(&copy->holes.all[i].low),
                      high = reindex_name_whole(&copy->holes.all[i].high);
        error = reindex_spans_nodes_add(copy->spans, &low, &high, lacks_links);
    }
    if (error == 0 && copy->spans->n == 0) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    return error;
}

int reindex_long_rows(struct reindex *reindex, struct reindex_spans *ret_spans)
{
    const uint64_t n = reindex->n_long_rows;
    struct copy copy = {.reindex = reindex, .spans = ret_spans};
    int error = reindex_spans_begin(ret_spans, reindex, true);
    if (error != 0 || n == 0) {
        goto done;
    }
    error = raw_reader_walk(reindex->reader, WARM_META_TREE,
                            &(struct raw_reader_visitor){visit_row, open_hole, &copy});
    if (error != 0) {
        goto done;
    }
    if (copy.n_copied < n) {
        /* If the index has blocks, take only leaves. A link on an unreached page might belong to
         * the trie in the tree "blocks". */
        const bool has_blocks = raw_reader_row_count(reindex->reader, WARM_BLOCKS_TREE) > 0;
        const struct raw_reader_visitor visitor = {has_blocks ? copy_leaf : take_leaf_or_link,
                                                   raw_reader_ignore_span, &copy};
        error = raw_reader_visit_stray_leaves(reindex->reader, &visitor);
        if (error != 0) {
            goto done;
        }
    }
    if (copy.n_copied < n) {
        const uint64_t n_rows = raw_reader_row_count(reindex->reader, WARM_META_TREE);
        error = find_lost_spans(&copy, n - copy.n_copied, copy.n_other_rows + n != n_rows);
    }

done:
    reindex->n_long_rows = copy.n_copied;
    free(copy.holes.all);
    if (error != 0) {
        return error;
    }
    return reindex_spans_links_drop(ret_spans);
}
