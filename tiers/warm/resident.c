/* Which pages of the warm index are in memory: see warm_resident in warm.h.
 *
 * LMDB cannot tell. So this walks the tree like LMDB, from the snapshot's root, and asks the kernel
 * about each page before touching it (mincore). It remembers for one epoch which pages were in
 * memory. So branches and popular leaves need no system call. If the file fits into memory, it
 * first asks about whole blocks of pages. The other pages of a complete block need no call either.
 *
 * The answer is a guess: a page may leave memory before its use. Pages of unknown form count as
 * absent. The real look-up is always LMDB's.
 */
#include "warm/layout.h"
#include "warm/lookup.h"
#include "warm/private.h"

#include <sys/mman.h>
#include <unistd.h>

/* The most that one page fault maps. */
#define FOLIO_BYTES_MAX (2u << 20)
/* The kernel is asked about this many pages at a time. */
#define BLOCK_PAGES 64
/* Bit in a block's word: the whole block is in memory. */
#define BLOCK_WHOLE ((uint64_t)1 << 16)

/* Page and epoch in one word. 48 bits for the page are enough for 2^60 bytes. */
static uint64_t page_in_epoch(const struct warm_residency *residency, uint64_t page)
{
    return page << 16 | residency->epoch;
}

/* Asks the kernel about up to BLOCK_PAGES pages. False: some are absent, or it cannot tell. */
static bool pages_are_there(const struct lookup *lookup, uint64_t page, size_t n)
{
    unsigned char states[BLOCK_PAGES];
    if (n > BLOCK_PAGES || page >= lookup->map_pages || n > lookup->map_pages - page ||
        mincore(lookup->map + page * lookup->page_bytes, n * lookup->page_bytes, states) != 0) {
        return false;
    }
    for (size_t i = 0; i < n; i++) {
        if ((states[i] & 1) == 0) {
            lookup->residency->missing = n == 1 ? lookup->map + page * lookup->page_bytes : NULL;
            return false;
        }
    }
    return true;
}

/* Whether the whole block was in memory when this epoch first asked about it. */
static bool block_resident(const struct lookup *lookup, uint64_t page)
{
    uint64_t block = page / BLOCK_PAGES;
    uint64_t *slot = &lookup->residency->blocks[block % WARM_RESIDENCY_BLOCKS];
    uint64_t word = block << 17 | lookup->residency->epoch;
    if ((*slot & ~BLOCK_WHOLE) != word) {
        bool whole = pages_are_there(lookup, block * BLOCK_PAGES, BLOCK_PAGES);
        *slot = word | (whole ? BLOCK_WHOLE : 0);
    }
    return (*slot & BLOCK_WHOLE) != 0;
}

static bool page_resident(const struct lookup *lookup, uint64_t page)
{
    struct warm_residency *residency = lookup->residency;
    uint64_t *slot = &residency->pages[page % WARM_RESIDENCY_PAGES];
    if (*slot == page_in_epoch(residency, page) ||
        (residency->whole_blocks && block_resident(lookup, page))) {
        return true;
    }
    if (!pages_are_there(lookup, page, 1)) {
        return false;
    }
    *slot = page_in_epoch(residency, page);
    return true;
}

/* Whether the value is in memory, too. The leaf is. */
static bool value_resident(const struct lookup *lookup, const unsigned char *page)
{
    const unsigned char *node = lookup_node_find(lookup, page, PAGE_LEAF);
    if (node == NULL || lookup_node_compare(lookup, node) != 0 ||
        (number_get(node, 4, 2) & NODE_ELSEWHERE) == 0) {
        return true;
    }
    const unsigned char *data = node + NODE_HEADER_BYTES + number_get(node, 6, 2);
    if (data + sizeof(uint64_t) > page + lookup->page_bytes) {
        return false;
    }
    size_t n =
        (PAGE_HEADER_BYTES + number_get(node, 0, 4) + lookup->page_bytes - 1) / lookup->page_bytes;
    /* A value of more than BLOCK_PAGES pages counts as absent: a reader thread copies it anyway. */
    return pages_are_there(lookup, number_get(data, 0, 8),
                           lookup->residency->without_values ? 1 : n);
}

static bool row_resident(struct warm_read *read, struct warm_residency *residency,
                         const char *tree_name, const void *key, size_t key_len)
{
    struct lookup lookup = {.residency = residency, .key = key, .key_len = key_len};
    struct tree tree;
    residency->missing = NULL;
    residency->is_leaf_missing = false;
    /* mincore counts in pages of this size. */
    if (!lookup_tree_find(read, tree_name, &lookup, &tree) ||
        lookup.page_bytes != (size_t)getpagesize()) {
        return false;
    }
    if (tree.root == NO_PAGE) {
        return true;
    }
    uint64_t page = tree.root;
    for (unsigned depth = 1; depth <= LOOKUP_DEPTH_MAX; depth++) {
        if (!page_resident(&lookup, page)) {
            residency->is_leaf_missing = depth == tree.depth;
            return false;
        }
        const unsigned char *bytes = lookup.map + page * lookup.page_bytes;
        if (depth == tree.depth) {
            return value_resident(&lookup, bytes);
        }
        const unsigned char *node = lookup_node_find(&lookup, bytes, PAGE_BRANCH);
        if (node == NULL) {
            return false;
        }
        page = number_get(node, 0, 6);
    }
    return false;
}

/* Reads each link once it is known to be in memory. */
static bool long_key_resident(struct warm_read *read, struct warm_residency *residency,
                              enum tiers_space space, MDB_val key)
{
    const struct warm_long_keys keys = warm_read_long_keys(read, space);
    struct warm_long_row row;
    warm_long_row_first(space, &key, &row);
    while (row_resident(read, residency, WARM_META_TREE, row.bytes, row.len)) {
        if (!warm_long_is_link(row.len) || warm_long_row_next(&keys, &key, &row) != 0) {
            return true;
        }
    }
    return false;
}

bool warm_resident(struct warm_read *read, struct warm_residency *residency, enum tiers_space space,
                   const void *key, size_t key_len)
{
    const char *tree_name = space == TIERS_SPACE_USER ? WARM_USER_TREE : WARM_SYSTEM_TREE;
    return warm_key_is_long(key_len)
               ? long_key_resident(read, residency, space, warm_val(key, key_len))
               : row_resident(read, residency, tree_name, key, key_len);
}

void warm_unmap(struct warm_read *read, const void *value, size_t value_len)
{
    const struct warm *warm = warm_read_warm(read);
    struct lookup lookup = {0};
    struct tree tree;
    if (!lookup_tree_find(read, WARM_USER_TREE, &lookup, &tree)) {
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
