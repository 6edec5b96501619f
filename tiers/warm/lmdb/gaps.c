/* Verifies that damage hides no block between two neighbouring rows of the tree "blocks".
 * warm/lmdb/gaps.h explains why.
 *
 * 1. Find the rows before and after the searched name.
 * 2. Check that both are in order with the next rows outwards.
 * 3. Check the names of both rows against the checksums of their blocks.
 * 4. If the rows lie in different leaves, or one block is damaged, read the pages from the root
 *    down to these leaves from the file, and check them. The view remembers leaves that have
 *    passed.
 * 5. If the tree has long names, repeat the steps for each row on the name's path through their
 *    trie (warm/long_keys.h).
 *
 * A failed check returns TIERS_CORRUPT, and a page that cannot be read TIERS_IO.
 *
 * warm/warm.h defines the terms.
 */
#include "warm/lmdb/gaps.h"

#include "base/damage_site.h"
#include "warm/block/block.h"
#include "warm/duplicates.h"
#include "warm/lmdb/cursor.h"
#include "warm/lmdb/pages.h"
#include "warm/private.h"

#include <assert.h>
#include <stdlib.h>

#define XXH_INLINE_ALL
#include <xxhash.h>

/* ---- Checking the LMDB pages from the root down to a leaf ---- */

static thread_local bool read_failed;

bool warm_gap_read_failed(void)
{
    return read_failed;
}

void warm_gap_forget(void)
{
    read_failed = false;
}

/* A lower or upper bound for the keys of a page. A length of 0 means no bound. */
struct bound {
    size_t len;
    unsigned char bytes[TIERS_KEY_BYTES_MAX];
};

static void bound_set(struct bound *bound, const MDB_val *key)
{
    bound->len = key->mv_size;
    memcpy(bound->bytes, key->mv_data, key->mv_size);
}

/* The state of a descent from the root to the leaf of `key`. With `is_below`, it leads to the leaf
 * that ends just before `key`. */
struct descent {
    MDB_val key;
    bool is_below;
    uint64_t page;
    struct bound low, high;
};

/* Reads a page into the buffer `page`, and checks its layout and the order of its keys. Does
 * nothing if the buffer already holds that page. */
static int page_load(struct warm_pages *pages, uint64_t number, bool branch, unsigned char *page)
{
    const unsigned kind = branch ? LAYOUT_PAGE_BRANCH : LAYOUT_PAGE_LEAF;
    if (layout_number_get(page, 0, 8) == number &&
        layout_number_get(page, LAYOUT_PAGE_FLAGS_AT, 2) == kind) {
        return 0;
    }
    size_t n = 0;
    int error = warm_page_read(pages, number, kind, page);
    if (error == 0) {
        error = warm_page_check(pages, number, page, branch, &n);
    }
    MDB_val last = warm_val("", 0);
    for (size_t i = branch; i < n && error == 0; i++) {
        const struct warm_node node = warm_page_node(pages, page, i, branch);
        if (node.flags > LAYOUT_NODE_ELSEWHERE) {
            error = DAMAGE_FOUND(TIERS_CORRUPT);
            break;
        }
        if (warm_val_compare(&node.key, &last) <= 0) {
            error = DAMAGE_FOUND(TIERS_CORRUPT);
            break;
        }
        last = node.key;
    }
    if (error) {
        memset(page, 0, LAYOUT_PAGE_HEADER_BYTES);
    }
    return error;
}

/* Checks that the keys of a page lie within the bounds of the descent. If the page is a branch,
 * moves the descent to the child that covers its key, and narrows the bounds. */
static int page_descend(const struct warm_pages *pages, const unsigned char *page, bool branch,
                        struct descent *at)
{
    const size_t n =
        (layout_number_get(page, LAYOUT_PAGE_LOWER_AT, 2) - LAYOUT_PAGE_HEADER_BYTES) / 2;
    const MDB_val low = warm_val(at->low.bytes, at->low.len),
                  high = warm_val(at->high.bytes, at->high.len);
    const MDB_val first = n > branch ? warm_page_node(pages, page, branch, branch).key : low;
    const MDB_val last = n > branch ? warm_page_node(pages, page, n - 1, branch).key : low;
    if (warm_val_compare(&first, &low) < 0) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    if (high.mv_size > 0 && warm_val_compare(&last, &high) >= 0) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    if (!branch) {
        return 0;
    }
    size_t child = 0;
    for (size_t end = n; child + 1 < end;) {
        const size_t middle = (child + end) / 2;
        const MDB_val key = warm_page_node(pages, page, middle, true).key;
        const int order = warm_val_compare(&key, &at->key);
        if (order < 0 || (order == 0 && !at->is_below)) {
            child = middle;
        } else {
            end = middle;
        }
    }
    const struct warm_node chosen = warm_page_node(pages, page, child, true);
    at->page = chosen.page;
    if (child > 0) {
        bound_set(&at->low, &chosen.key);
    }
    if (child + 1 < n) {
        const struct warm_node next = warm_page_node(pages, page, child + 1, true);
        bound_set(&at->high, &next.key);
    }
    return 0;
}

/* A cache of `n` pages that have passed page_load, indexed by the page number modulo `n`. */
struct copies {
    unsigned char *bytes;
    size_t n;
};

/* Checks all pages from the root down to one leaf. Afterwards `at` has the bounds of that leaf. */
static int path_check(struct warm_pages *pages, const struct layout_tree *tree,
                      struct copies copies, MDB_val key, bool is_below, struct descent *at)
{
    assert(copies.bytes != NULL && copies.n > 0);
    *at = (struct descent){.key = key, .is_below = is_below, .page = tree->root};
    for (unsigned level = 1; level <= tree->depth; level++) {
        unsigned char *page = copies.bytes + at->page % copies.n * pages->meta.page_bytes;
        int error = page_load(pages, at->page, level < tree->depth, page);
        if (error) {
            return error;
        }
        error = page_descend(pages, page, level < tree->depth, at);
        if (error) {
            return error;
        }
    }
    return 0;
}

/* Checks the paths to the leaf of `key`, and to the leaves on both sides. In a write transaction
 * this checks the committed pages, from which the transaction has copied its own. */
static int leaves_check(const struct warm_view *view, const MDB_val *key)
{
    const struct warm *warm = view->warm;
    struct warm_pages pages = {.fd = warm->fd,
                               .name = "",
                               .meta = {.page_bytes = (uint32_t)warm->page_bytes,
                                        .last_page = warm->map_bytes / warm->page_bytes}};
    MDB_val name = warm_val(WARM_BLOCKS_TREE, strlen(WARM_BLOCKS_TREE)), row;
    if (mdb_get(view->txn, warm->main, &name, &row) != 0 || row.mv_size != LAYOUT_TREE_BYTES) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    const struct layout_tree tree = layout_tree_get(row.mv_data);
    struct descent own, beside;
    struct copies copies = {view->checked_pages, WARM_CHECKED_PAGES};
    unsigned char *page = NULL;
    int error;
    if (copies.bytes == NULL) {
        page = calloc(1, warm->page_bytes);
        if (page == NULL) {
            error = TIERS_NO_MEMORY;
            goto done;
        }
        copies = (struct copies){page, 1};
    }
    error = warm_pages_tree_check(&pages, &tree, false);
    if (error) {
        goto done;
    }
    error = path_check(&pages, &tree, copies, *key, false, &own);
    if (error) {
        goto done;
    }
    if (own.low.len > 0) {
        error =
            path_check(&pages, &tree, copies, warm_val(own.low.bytes, own.low.len), true, &beside);
        if (error) {
            goto done;
        }
    }
    if (own.high.len > 0) {
        error = path_check(&pages, &tree, copies, warm_val(own.high.bytes, own.high.len), false,
                           &beside);
    }
done:
    free(page);
    read_failed = error == TIERS_IO;
    return error;
}

/* ---- Checking the rows on both sides of the searched name ---- */

/* Moves the cursor, and reads the row there. Beyond either end of the tree, zeroes `row` and
 * returns 0. */
static int row_get(MDB_cursor *cursor, MDB_cursor_op move, struct warm_gap_row *row)
{
    const int rc = warm_cursor_get(cursor, &row->name, &row->data, move);
    if (rc == MDB_NOTFOUND) {
        *row = (struct warm_gap_row){0};
        return 0;
    }
    if (rc == 0 && (row->name.mv_size == 0 || warm_key_is_long(row->name.mv_size))) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    return warm_error(rc);
}

static bool is_there(const struct warm_gap_row *row)
{
    return row->name.mv_data != NULL;
}

static bool is_of_run(const MDB_val *name, const MDB_val *other)
{
    return *(const unsigned char *)name->mv_data == *(const unsigned char *)other->mv_data;
}

static bool ascend(const struct warm_gap_row *first, const struct warm_gap_row *second)
{
    return !is_there(first) || !is_there(second) ||
           warm_val_compare(&first->name, &second->name) < 0;
}

/* Whether the name of a damaged block seems intact. A name that ends with a zero byte is not
 * trusted, because the check of the pages would not notice that its end was zeroed. */
bool warm_gap_name_is_sound(const MDB_val *name, const MDB_val *data)
{
    return ((const char *)name->mv_data)[name->mv_size - 1] != 0 &&
           data->mv_size <= WARM_WIDE_BYTES_MAX && !warm_block_is_misnamed(data);
}

/* Checks that the name of a row is undamaged. Sets *needs_page_check if the block fails its
 * checksum: the caller must then check the pages too. */
static int name_check(struct warm_view *view, const struct warm_gap_row *row,
                      bool *needs_page_check)
{
    struct warm_long_leaf leaf;
    if (warm_long_is_row(&row->name)) {
        if (warm_long_decode(&row->name, &row->data, &leaf) == MDB_CORRUPTED) {
            return DAMAGE_FOUND(TIERS_CORRUPT);
        }
        return 0;
    }
    if (warm_block_passes_check(&row->name, &row->data)) {
        return 0;
    }
    *needs_page_check = true;
    if (!warm_gap_name_is_sound(&row->name, &row->data) &&
        !warm_duplicate_exists(view, &row->name)) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    return 0;
}

/* Checks that the row before `before` sorts below it, and the row after `after` above it. This
 * reveals a damaged node offset, which makes a leaf show one of its other rows. The cursor must be
 * at `before`, if that row exists. */
static int order_check(MDB_cursor *cursor, const struct warm_gap_row *before,
                       const struct warm_gap_row *after)
{
    struct warm_gap_row earlier = {0}, later = *after;
    if (is_there(before)) {
        const int error = row_get(cursor, MDB_PREV, &earlier);
        if (error) {
            return error;
        }
    }
    const int steps = is_there(after) ? 1 + is_there(before) + is_there(&earlier) : 0;
    for (int i = 0; i < steps; i++) {
        const int error = row_get(cursor, MDB_NEXT, &later);
        if (error) {
            return error;
        }
    }
    if (!ascend(&earlier, before)) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    if (!ascend(after, &later)) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    return 0;
}

int warm_gap_find(struct warm_view *view, const MDB_val *from, bool strictly_after,
                  struct warm_gap *gap)
{
    assert(view->is_fresh[WARM_TREE_BLOCKS]);
    MDB_cursor *cursor = view->cursors[WARM_TREE_BLOCKS];
    const MDB_val bound = warm_short_bound(from);
    strictly_after |= bound.mv_size < from->mv_size;
    gap->after.name = bound;
    int error = row_get(cursor, MDB_SET_RANGE, &gap->after);
    if (error) {
        return error;
    }
    if (strictly_after && is_there(&gap->after) &&
        warm_val_compare(&gap->after.name, &bound) == 0) {
        error = row_get(cursor, MDB_NEXT, &gap->after);
        if (error) {
            return error;
        }
    }
    error = row_get(cursor, is_there(&gap->after) ? MDB_PREV : MDB_LAST, &gap->before);
    if (error) {
        return error;
    }
    if (is_there(&gap->before) && warm_val_compare(&gap->before.name, &bound) >= strictly_after) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    if (is_there(&gap->after) && warm_val_compare(&gap->after.name, &bound) < strictly_after) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    return 0;
}

/* Runs steps 1 to 4 of the list at the top of this file for the name `from`. */
static int rows_check(struct warm_view *view, const MDB_val *from, bool strictly_after,
                      const MDB_val *found)
{
    struct warm_gap gap;
    bool needs_page_check = false;
    int error = warm_gap_find(view, from, strictly_after, &gap);
    if (error) {
        return error;
    }
    /* This search must not find a block that the caller's search has missed. Below a damaged
     * branch, two searches can end in different places. */
    if (is_there(&gap.after) && !warm_long_is_row(&gap.after.name) &&
        is_of_run(&gap.after.name, from) &&
        (found->mv_size == 0 || warm_val_compare(&gap.after.name, found) < 0)) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    error = order_check(view->cursors[WARM_TREE_BLOCKS], &gap.before, &gap.after);
    if (error) {
        return error;
    }
    if (is_there(&gap.before)) {
        error = name_check(view, &gap.before, &needs_page_check);
        if (error) {
            return error;
        }
    }
    /* A row of one byte is a placeholder for lost blocks, written when a damaged index was
     * recovered (recover/reindex_runs.c). It affects only keys of its own run. So it is no error if
     * that is not the searched run. */
    if (is_there(&gap.after) && gap.after.data.mv_size == 1 && !is_of_run(&gap.after.name, from)) {
        needs_page_check = true;
    } else if (is_there(&gap.after) && gap.after.name.mv_data != found->mv_data) {
        error = name_check(view, &gap.after, &needs_page_check);
        if (error) {
            return error;
        }
    }
    const uint64_t leaves[] = {(uintptr_t)gap.before.name.mv_data / view->warm->page_bytes,
                               (uintptr_t)gap.after.name.mv_data / view->warm->page_bytes,
                               view->runs->transaction};
    /* Sound neighbours in the same leaf need no check of the pages. A row of a long name always
     * does, because it is unknown where the search for that name ended. */
    if (!needs_page_check && leaves[0] == leaves[1] && is_there(&gap.before) &&
        !warm_long_is_row(from)) {
        return 0;
    }
    const uint64_t hash = XXH3_64bits(leaves, sizeof(leaves));
    uint64_t *checked = &view->leaves_checked[hash % WARM_LEAVES_CHECKED];
    if (!needs_page_check && *checked == hash) {
        return 0;
    }
    error = leaves_check(view, from);
    *checked = error == 0 ? hash : 0;
    return error;
}

int warm_gap_check(struct warm_view *view, const MDB_val *from, bool strictly_after,
                   const MDB_val *found)
{
    if (view->skips_damage) {
        return 0;
    }
    if (found->mv_size > 0 && warm_val_compare(found, from) < strictly_after) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    int error = rows_check(view, from, strictly_after, found);
    if (!atomic_load(&view->warm->has_long_keys[WARM_TREE_BLOCKS])) {
        return error;
    }
    const struct warm_long_keys keys = warm_table_long_keys(view, WARM_TREE_BLOCKS);
    struct warm_long_row row;
    warm_long_row_first(keys.space, from, &row);
    for (bool goes_on = true; goes_on && error == 0;) {
        const MDB_val name = warm_val(row.bytes, row.len);
        error = rows_check(view, &name, true, found);
        goes_on = warm_long_is_link(row.len) && warm_long_row_next(&keys, from, &row) == 0;
    }
    return error;
}
