/* The steps of LMDB's look-up of a key, for those who must know its pages before they are read. */
#ifndef TIERS_WARM_LOOKUP_H
#define TIERS_WARM_LOOKUP_H

#include "warm/layout.h"
#include "warm/table.h"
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
bool lookup_tree_find(const struct warm_view *view, const char *name, struct lookup *lookup,
                      struct tree *ret_tree);
/* The page of a branch's child that has the key. NO_PAGE: the branch has an unexpected form. */
uint64_t lookup_child_find(const struct lookup *lookup, const unsigned char *page);

#endif
