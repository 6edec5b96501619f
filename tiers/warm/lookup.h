/* The steps of LMDB's look-up of a key, for those who must know its pages before they are read. */
#ifndef TIERS_WARM_LOOKUP_H
#define TIERS_WARM_LOOKUP_H

#include "warm/layout.h"
#include "warm/warm.h"

/* LMDB's own limit. */
#define LOOKUP_DEPTH_MAX 32

struct lookup {
    struct warm_residency *residency; /* Only for resident.c */
    unsigned char *map;               /* Start of LMDB's file in memory */
    uint64_t map_pages;
    size_t page_bytes;
    const unsigned char *key;
    size_t key_len;
};

/* Finds a tree of the snapshot, and fills in what the look-up knows of the map. */
bool lookup_tree_find(struct warm_read *read, const char *name, struct lookup *lookup,
                      struct tree *ret_tree);
/* The last node whose key is not above the key of the look-up. The first node of a branch is below
 * all keys. NULL: there is none, or the page has an unexpected form. */
const unsigned char *lookup_node_find(const struct lookup *lookup, const unsigned char *page,
                                      unsigned kind);
/* Compares the key with the node's: below, at or above 0. */
int lookup_node_compare(const struct lookup *lookup, const unsigned char *node);

#endif
