/* A sorted set, as a copy-on-write AVL tree. Its items are catalog items, or other values from
 * catalog_shared_new(). To copy a tree, take a reference to its root.
 *
 * A change copies the shared nodes on its path, so other holders of the tree never see it. Each
 * thread may read, change and release its own reference without a lock. NULL is the empty tree.
 */
#ifndef TIERKV_STATE_CATALOG_TREE_H
#define TIERKV_STATE_CATALOG_TREE_H

#include "state/catalog/item.h"

#define CATALOG_TREE_HEIGHT_MAX 48 /* Enough for 2^32 items */

struct catalog_tree;

/* Keys are sorted by `number`, `texts` and `session`. A key to search for may end early, with a NULL
 * text or session 0. It then matches all keys that begin with it. */
struct catalog_key {
    uint64_t number;
    const char *texts[3];
    uint64_t session;
};

typedef struct catalog_key (*catalog_key_of)(const void *item);

struct catalog_tree *catalog_tree_retain(struct catalog_tree *tree);
void catalog_tree_release(struct catalog_tree *tree);

/* Adds an item, or replaces the item with the same key. The tree takes its
 * own reference. Returns false if memory runs out; the tree may then only be released. */
bool catalog_tree_put(struct catalog_tree **tree, catalog_key_of key_of, const void *item);
/* Removes the item with the same key as `item`, if there is one. Returns false if memory runs out;
 * the tree may then only be released. */
bool catalog_tree_remove(struct catalog_tree **tree, catalog_key_of key_of, const void *item);

size_t catalog_tree_size(const struct catalog_tree *tree);
/* Returns the item at a position in the sort order, which must be below the size of the tree. */
const void *catalog_tree_at(const struct catalog_tree *tree, size_t position);
/* Returns the number of items that match `key` or come before it. */
size_t catalog_tree_count_upto(const struct catalog_tree *tree, catalog_key_of key_of,
                               struct catalog_key key);

/* Callback for a key whose catalog items differ between two trees. One of them is NULL if its tree lacks
 * the key. Returns false to end the comparison. */
typedef bool catalog_tree_difference(void *context, const struct catalog_item *before,
                                     const struct catalog_item *after);
/* Calls `visit` for each difference, in sort order. Skips the parts that the trees share. Returns
 * false if `visit` ended the comparison. */
bool catalog_tree_differences(const struct catalog_tree *before, const struct catalog_tree *after,
                              catalog_key_of key_of, catalog_tree_difference *visit, void *context);

/* Walks over the catalog items that match a key, in their order. The tree must not change meanwhile. */
struct catalog_cursor {
    catalog_key_of key_of;
    struct catalog_key key;
    size_t n;
    const struct catalog_tree *ahead[CATALOG_TREE_HEIGHT_MAX];
};

void catalog_tree_seek(const struct catalog_tree *tree, catalog_key_of key_of,
                       struct catalog_key key, struct catalog_cursor *ret_cursor);
/* Returns the cursor's next item, or NULL at the end. */
const struct catalog_item *catalog_next(struct catalog_cursor *cursor);

#endif
