/* The steps of LMDB's look-up of a key, for those who must know its pages before they are read. */
#ifndef TIERS_WARM_LOOKUP_H
#define TIERS_WARM_LOOKUP_H

#include "warm/layout.h"
#include "warm/table.h"
#include "warm/warm.h"

/* LMDB's own limit. */
#define LOOKUP_DEPTH_MAX 32

struct lookup {
    struct warm_residency *residency; /* For lookup_page_resident */
    unsigned char *map;               /* Start of LMDB's file in memory */
    uint64_t map_pages;
    size_t page_bytes;
    const unsigned char *key;
    size_t key_len;
};

/* The number of a page's nodes. 0: it has an unexpected form. */
static inline size_t lookup_nodes(const struct lookup *lookup, const unsigned char *page,
                                  unsigned flags)
{
    const size_t lower = number_get(page, PAGE_LOWER_AT, 2);
    return number_get(page, PAGE_FLAGS_AT, 2) == flags && lower >= PAGE_HEADER_BYTES &&
                   lower <= lookup->page_bytes
               ? (lower - PAGE_HEADER_BYTES) / 2
               : 0;
}

/* Returns a node; NULL: it does not lie inside the page. */
static inline const unsigned char *lookup_node(const struct lookup *lookup,
                                               const unsigned char *page, size_t i)
{
    size_t at = number_get(page, PAGE_HEADER_BYTES + 2 * i, 2);
    if (at > lookup->page_bytes - NODE_HEADER_BYTES ||
        number_get(page + at, 6, 2) > lookup->page_bytes - NODE_HEADER_BYTES - at) {
        return NULL;
    }
    return page + at;
}

/* In resident.c. Whether the page is in memory. */
bool lookup_page_resident(const struct lookup *lookup, uint64_t page);
/* Finds a tree of the snapshot, and fills in what the look-up knows of the map. */
bool lookup_tree_find(const struct warm_view *view, const char *name, struct lookup *lookup,
                      struct tree *ret_tree);
/* The page of a branch's child that has the key. NO_PAGE: the branch has an unexpected form. */
uint64_t lookup_child_find(const struct lookup *lookup, const unsigned char *page);

#endif
