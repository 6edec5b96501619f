/* Predicts whether a look-up would find all its pages in memory: see warm_resident in warm/warm.h.
 *
 * LMDB has no call for this prediction. So this file walks the tree as LMDB would, from the
 * snapshot's root, and asks the kernel about each page before touching it (mincore). It remembers
 * for one epoch, about a second, which pages were in memory. So branches and popular leaves need no
 * system call. If the file fits into memory, it first asks about whole blocks of 64 pages, which
 * saves the calls for their other pages.
 *
 * The answer is a guess: a page may leave memory before its use. Malformed pages count as absent.
 * The real look-up is always LMDB's.
 *
 * warm/warm.h defines the terms.
 */
#include "base/number.h"
#include "warm/batch.h"
#include "warm/find.h"
#include "warm/lmdb/gaps.h"
#include "warm/lmdb/layout.h"
#include "warm/lmdb/lookup.h"
#include "warm/lmdb/page_cache.h"
#include "warm/private.h"

#include <sys/mman.h>

/* The most bytes that one page fault maps. */
#define FOLIO_BYTES_MAX (2u << 20)
/* The kernel is asked about this many pages at a time. */
#define BLOCK_PAGES 64
/* Flag in an element of warm_residency.blocks: all BLOCK_PAGES adjacent pages that the element
 * describes are in memory. */
#define BLOCK_WHOLE ((uint64_t)1 << 16)

/* Packs a page number and the current epoch into one word. 48 bits for the page are enough for 2^60
 * bytes. */
static uint64_t page_in_epoch(const struct warm_residency *residency, uint64_t page)
{
    return page << 16 | residency->epoch;
}

/* Asks the kernel whether `n` adjacent pages, at most BLOCK_PAGES, are all in memory. Returns false
 * if it cannot tell. */
static bool pages_are_there(const struct lookup *lookup, uint64_t page, size_t n)
{
    if (n > BLOCK_PAGES || page >= lookup->map_pages || n > lookup->map_pages - page) {
        return false;
    }
    unsigned char *start = lookup->map + page * lookup->page_bytes;
    if (!page_cache_has(start, n * lookup->page_bytes)) {
        lookup->residency->missing = n == 1 ? start : NULL;
        return false;
    }
    return true;
}

/* Whether the page is in memory, according to the cached answer for its block of BLOCK_PAGES pages.
 * Asks the kernel if the cache has no answer from this epoch. */
static bool block_resident(const struct lookup *lookup, uint64_t page)
{
    uint64_t block = page / BLOCK_PAGES;
    uint64_t *slot = &lookup->residency->blocks[block % WARM_RESIDENCY_BLOCKS];
    uint64_t word = block << 17 | lookup->residency->epoch;
    uint64_t *parts = &lookup->residency->parts[block % WARM_RESIDENCY_BLOCKS];
    if (block >= lookup->map_pages / BLOCK_PAGES) {
        return false;
    }
    if ((*slot & ~BLOCK_WHOLE) != word) {
        *parts = page_cache_parts(lookup->map + block * BLOCK_PAGES * lookup->page_bytes,
                                  lookup->page_bytes, BLOCK_PAGES);
        *slot = word | (*parts == UINT64_MAX ? BLOCK_WHOLE : 0);
    }
    return (*slot & BLOCK_WHOLE) != 0 || (*parts >> page % BLOCK_PAGES & 1) != 0;
}

bool lookup_page_resident(const struct lookup *lookup, uint64_t page)
{
    struct warm_residency *residency = lookup->residency;
    uint64_t *slot = &residency->pages[page % WARM_RESIDENCY_PAGES];
    if ((residency->whole_blocks && block_resident(lookup, page)) ||
        *slot == page_in_epoch(residency, page)) {
        return true;
    }
    if (!pages_are_there(lookup, page, 1)) {
        return false;
    }
    *slot = page_in_epoch(residency, page);
    return true;
}

/* Whether the pages down to the leaf of a row are in memory. */
static bool leaf_resident(struct warm_view *view, struct lookup *lookup, const char *tree_name,
                          const void *key, size_t key_len)
{
    struct layout_tree tree;
    lookup->key = key;
    lookup->key_len = key_len;
    if (!lookup_tree_find(view, tree_name, lookup, &tree)) {
        return false;
    }
    uint64_t page = tree.root;
    for (unsigned depth = 1; depth <= LOOKUP_DEPTH_MAX && page != LAYOUT_NO_PAGE; depth++) {
        if (!lookup_page_resident(lookup, page)) {
            return false;
        }
        if (depth == tree.depth) {
            return true;
        }
        page = lookup_child_find(lookup, lookup->map + page * lookup->page_bytes);
    }
    return tree.root == LAYOUT_NO_PAGE;
}

/* Works like leaf_resident, for a key of any length. Follows each link of a long key
 * (warm/long_keys.h) only after finding that link in memory. */
static bool key_resident(struct warm_view *view, struct lookup *lookup, enum warm_tree tree,
                         const MDB_val *key)
{
    static const char *const names[WARM_TREES] = {WARM_USER_TREE, WARM_SYSTEM_TREE,
                                                  WARM_BLOCKS_TREE, WARM_VALUES_TREE};
    if (!warm_key_is_long(key->mv_size)) {
        return leaf_resident(view, lookup, names[tree], key->mv_data, key->mv_size);
    }
    const struct warm_long_keys keys = warm_table_long_keys(view, tree);
    struct warm_long_row row;
    warm_long_row_first(keys.space, key, &row);
    while (leaf_resident(view, lookup, tree == WARM_TREE_BLOCKS ? names[tree] : WARM_META_TREE,
                         row.bytes, row.len)) {
        if (!warm_long_is_link(row.len) || warm_long_row_next(&keys, key, &row) != 0) {
            return true;
        }
    }
    return false;
}

/* Whether the pages of `data` are in memory. With `without_values`, only its first page counts.
 * Otherwise data of more than BLOCK_PAGES pages counts as absent, because such long values are
 * copied by a background thread anyway. */
static bool data_resident(const struct lookup *lookup, const MDB_val *data)
{
    const size_t at = (size_t)((unsigned char *)data->mv_data - lookup->map);
    const size_t n = (at % lookup->page_bytes + data->mv_size - 1) / lookup->page_bytes + 1;
    if (n == 1 || lookup->residency->without_values) {
        return lookup_page_resident(lookup, at / lookup->page_bytes);
    }
    return pages_are_there(lookup, at / lookup->page_bytes, n);
}

static bool directory_resident(const struct lookup *lookup, const MDB_val *block)
{
    const MDB_val first =
        warm_val(block->mv_data, number_min(block->mv_size, WARM_BLOCK_BYTES_MAX));
    return data_resident(lookup, &first);
}

static bool row_resident(struct warm_view *view, struct lookup *lookup, enum warm_tree tree,
                         const MDB_val *key)
{
    MDB_val data;
    return key_resident(view, lookup, tree, key) &&
           (warm_table_get(view, tree, key, &data) != 0 || data_resident(lookup, &data));
}

/* Whether the run's blocks before and after the key `from` are in memory. If a key falls between
 * two blocks, warm_gap_check reads both, to rule out damage. */
static bool gap_resident(struct warm_view *view, const struct lookup *lookup, const MDB_val *from)
{
    struct warm_gap gap;
    return warm_gap_find(view, from, false, &gap) != 0 ||
           ((gap.before.data.mv_size == 0 || directory_resident(lookup, &gap.before.data)) &&
            (gap.after.data.mv_size == 0 || directory_resident(lookup, &gap.after.data)));
}

/* Looks a key up in one run without touching an absent page. Returns TIERS_PENDING if a needed page
 * is not in memory. */
static int run_probe(struct warm_view *view, struct lookup *lookup, const struct warm_name *name)
{
    const MDB_val from = warm_val(name->bytes, name->len);
    MDB_val block_name = from, data;
    struct warm_entry entry;
    if (!key_resident(view, lookup, WARM_TREE_BLOCKS, &block_name)) {
        return TIERS_PENDING;
    }
    int error = warm_find_block(view, false, &block_name, &data);
    if (error == 0 && !directory_resident(lookup, &data)) {
        lookup->residency->is_block_missing = true;
        return TIERS_PENDING;
    }
    bool is_in_gap = error == TIERS_NOT_FOUND;
    if (error == 0) {
        error = warm_find_in_block(name, &block_name, &data, &entry, &is_in_gap);
    }
    bool is_there = !is_in_gap || gap_resident(view, lookup, &from);
    if (error == 0 && entry.is_elsewhere) {
        is_there = row_resident(view, lookup, WARM_TREE_VALUES, &entry.item);
    } else if (error == 0 && data.mv_size > WARM_BLOCK_BYTES_MAX) {
        const MDB_val bytes = warm_entry_bytes(&entry);
        is_there = bytes.mv_size == 0 || data_resident(lookup, &bytes);
    }
    return is_there ? error : TIERS_PENDING;
}

bool warm_resident(struct warm_read *read, struct warm_residency *residency, enum tiers_space space,
                   const void *key, size_t key_len)
{
    struct warm_view *view = warm_read_view(read);
    struct lookup lookup = {.residency = residency};
    struct warm_name name;
    warm_name_set(&name, space, key, key_len);
    const MDB_val spaced = warm_name_key(&name), plain = warm_val(key, key_len);
    const struct warm_found *found =
        view->batch != NULL ? warm_batch_find(view->batch, &spaced) : NULL;
    const uint64_t selected =
        found != NULL ? found->selected : warm_runs_select(view->runs, &spaced);
    int error = found != NULL && found->is_resident ? 0 : TIERS_NOT_FOUND;
    residency->missing = NULL;
    residency->is_block_missing = false;
    for (size_t i = view->runs->n; i-- > 0 && error == TIERS_NOT_FOUND;) {
        if ((selected >> i & 1) != 0) {
            name.bytes[0] = view->runs->runs[i].id;
            error = run_probe(view, &lookup, &name);
        }
    }
    if (error == TIERS_NOT_FOUND && view->runs->totals.rows > 0) {
        return row_resident(view, &lookup, (enum warm_tree)space, &plain);
    }
    return error != TIERS_PENDING;
}

void warm_unmap(struct warm_view *view, const void *value, size_t value_len)
{
    const struct warm *warm = view->warm;
    struct lookup lookup = {0};
    struct layout_tree tree;
    if (!lookup_tree_find(view, WARM_META_TREE, &lookup, &tree)) {
        return;
    }
    const size_t at = (uintptr_t)value - (uintptr_t)lookup.map;
    const size_t first = at / FOLIO_BYTES_MAX * FOLIO_BYTES_MAX;
    const size_t end = ((at + value_len) / FOLIO_BYTES_MAX + 1) * FOLIO_BYTES_MAX;
    if (first < end && end <= warm->map_bytes) {
        /* Only advice: if it fails, the pages stay mapped. */
        (void)madvise(lookup.map + first, end - first, MADV_DONTNEED);
    }
}
