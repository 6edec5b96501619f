/* Finds trees and child pages directly in LMDB's memory map. See warm/lmdb/lookup.h. */
#include "warm/lmdb/lookup.h"

#include "base/key.h"
#include "warm/private.h"

#include <string.h>

static int lookup_node_compare(const struct lookup *lookup, const unsigned char *node)
{
    return key_compare(lookup->key, lookup->key_len, node + LAYOUT_NODE_HEADER_BYTES,
                       layout_number_get(node, 6, 2));
}

/* Does a binary search in the branch. Its first node counts as lower than all keys. */
uint64_t lookup_child_find(const struct lookup *lookup, const unsigned char *page)
{
    size_t low = 0;
    size_t high = lookup_nodes(lookup, page, LAYOUT_PAGE_BRANCH);
    uint64_t found = LAYOUT_NO_PAGE;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        const unsigned char *node = lookup_node(lookup, page, middle);
        if (node == NULL) {
            return LAYOUT_NO_PAGE;
        }
        if (middle == 0 || lookup_node_compare(lookup, node) >= 0) {
            found = layout_number_get(node, 0, 6);
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return found;
}

/* Reads the tree's row from the main tree. The page of that row contains its own page number, which
 * gives the start address of the map. */
bool lookup_tree_find(const struct warm_view *view, const char *name, struct lookup *lookup,
                      struct layout_tree *ret_tree)
{
    const struct warm *warm = view->warm;
    MDB_val key = warm_val(name, strlen(name)), row;
    lookup->page_bytes = warm->page_bytes;
    lookup->map_pages = warm->map_bytes / warm->page_bytes;
    if (mdb_get(view->txn, warm->main, &key, &row) != 0 || row.mv_size != LAYOUT_TREE_BYTES) {
        return false;
    }
    unsigned char *bytes = row.mv_data;
    unsigned char *page = bytes - (uintptr_t)bytes % lookup->page_bytes;
    uint64_t number = layout_number_get(page, 0, 8);
    if (layout_number_get(page, LAYOUT_PAGE_FLAGS_AT, 2) != LAYOUT_PAGE_LEAF ||
        number >= lookup->map_pages) {
        return false;
    }
    lookup->map = page - number * lookup->page_bytes;
    *ret_tree = layout_tree_get(bytes);
    return true;
}
