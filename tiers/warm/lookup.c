/* See lookup.h. */
#include "warm/lookup.h"

#include "warm/private.h"

#include <string.h>

/* Returns a node; NULL: it does not lie inside the page. */
static const unsigned char *node_at(const struct lookup *lookup, const unsigned char *page,
                                    size_t i)
{
    size_t at = number_get(page, PAGE_HEADER_BYTES + 2 * i, 2);
    if (at > lookup->page_bytes - NODE_HEADER_BYTES ||
        number_get(page + at, 6, 2) > lookup->page_bytes - NODE_HEADER_BYTES - at) {
        return NULL;
    }
    return page + at;
}

int lookup_node_compare(const struct lookup *lookup, const unsigned char *node)
{
    size_t len = number_get(node, 6, 2);
    int order = memcmp(lookup->key, node + NODE_HEADER_BYTES,
                       lookup->key_len < len ? lookup->key_len : len);
    return order != 0 ? order : (lookup->key_len > len) - (lookup->key_len < len);
}

const unsigned char *lookup_node_find(const struct lookup *lookup, const unsigned char *page,
                                      unsigned kind)
{
    size_t lower = number_get(page, PAGE_LOWER_AT, 2);
    if (number_get(page, PAGE_FLAGS_AT, 2) != kind || lower < PAGE_HEADER_BYTES ||
        lower > lookup->page_bytes) {
        return NULL;
    }
    size_t low = 0;
    size_t high = (lower - PAGE_HEADER_BYTES) / 2;
    const unsigned char *found = NULL;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        const unsigned char *node = node_at(lookup, page, middle);
        if (node == NULL) {
            return NULL;
        }
        if ((kind == PAGE_BRANCH && middle == 0) || lookup_node_compare(lookup, node) >= 0) {
            found = node;
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return found;
}

/* The row of a tree lies in a page that contains its own number. From
 * that follows where the map begins. */
bool lookup_tree_find(struct warm_read *read, const char *name, struct lookup *lookup,
                      struct tree *ret_tree)
{
    const struct warm *warm = warm_read_warm(read);
    MDB_val row;
    lookup->page_bytes = warm->page_bytes;
    lookup->map_pages = warm->map_bytes / warm->page_bytes;
    if (!warm_read_tree_row(read, name, &row) || row.mv_size != TREE_BYTES) {
        return false;
    }
    unsigned char *bytes = row.mv_data;
    unsigned char *page = bytes - (uintptr_t)bytes % lookup->page_bytes;
    uint64_t number = number_get(page, 0, 8);
    if (number_get(page, PAGE_FLAGS_AT, 2) != PAGE_LEAF || number >= lookup->map_pages) {
        return false;
    }
    lookup->map = page - number * lookup->page_bytes;
    *ret_tree = tree_get(bytes);
    return true;
}
