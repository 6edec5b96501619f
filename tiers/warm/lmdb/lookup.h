/* Repeats the steps of LMDB's search for a key, for code that must know which page comes next
 * before it touches that page. */
#ifndef TIERS_WARM_LMDB_LOOKUP_H
#define TIERS_WARM_LMDB_LOOKUP_H

#include "warm/lmdb/layout.h"
#include "warm/table.h"
#include "warm/warm.h"

/* The largest depth of a tree that LMDB supports. */
#define LOOKUP_DEPTH_MAX 32

struct lookup {
    /* Remembers which pages are in memory, for lookup_page_resident. */
    struct warm_residency *residency;
    unsigned char *map; /* Start of LMDB's file in memory */
    uint64_t map_pages;
    size_t page_bytes;
    const unsigned char *key;
    size_t key_len;
};

/* Returns the number of nodes in a page, or 0 if the page is malformed or does not have these
 * flags. */
static inline size_t lookup_nodes(const struct lookup *lookup, const unsigned char *page,
                                  unsigned flags)
{
    const size_t lower = layout_number_get(page, LAYOUT_PAGE_LOWER_AT, 2);
    return layout_number_get(page, LAYOUT_PAGE_FLAGS_AT, 2) == flags &&
                   lower >= LAYOUT_PAGE_HEADER_BYTES && lower <= lookup->page_bytes
               ? (lower - LAYOUT_PAGE_HEADER_BYTES) / 2
               : 0;
}

/* Returns node `i` of a page, or NULL if its header or key would reach beyond the page. */
static inline const unsigned char *lookup_node(const struct lookup *lookup,
                                               const unsigned char *page, size_t i)
{
    size_t at = layout_number_get(page, LAYOUT_PAGE_HEADER_BYTES + 2 * i, 2);
    if (at > lookup->page_bytes - LAYOUT_NODE_HEADER_BYTES ||
        layout_number_get(page + at, 6, 2) > lookup->page_bytes - LAYOUT_NODE_HEADER_BYTES - at) {
        return NULL;
    }
    return page + at;
}

/* Whether the page is in memory. Defined in warm/lmdb/resident.c. */
bool lookup_page_resident(const struct lookup *lookup, uint64_t page);
/* Finds the tree `name` in the snapshot, and sets `map`, `map_pages` and `page_bytes` of `lookup`.
 * Returns false if the tree is missing or its row is malformed. */
bool lookup_tree_find(const struct warm_view *view, const char *name, struct lookup *lookup,
                      struct layout_tree *ret_tree);
/* Returns the child page of a branch that covers lookup->key, or LAYOUT_NO_PAGE if the branch is
 * malformed. */
uint64_t lookup_child_find(const struct lookup *lookup, const unsigned char *page);

#endif
