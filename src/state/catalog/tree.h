/* A sorted set of catalog items, as a copy-on-write AVL tree. To copy a tree, take a reference to
 * its root.
 *
 * A change copies the shared nodes on its path, so other holders of the tree never see it. Each
 * thread may read, change and release its own reference without a lock. NULL is the empty tree.
 */
#ifndef TIERKV_STATE_CATALOG_TREE_H
#define TIERKV_STATE_CATALOG_TREE_H

#include "state/catalog/item.h"

#define NAMING_TREE_HEIGHT_MAX 48 /* Enough for 2^32 items */

struct naming_tree;

/* Keys are sorted by `lease`, `texts` and `session`. A key to search for may end early, with a NULL
 * text or session 0. It then matches all keys that begin with it. */
struct naming_key {
    uint64_t lease;
    const char *texts[3];
    uint64_t session;
};

typedef struct naming_key (*naming_key_of)(const struct naming_item *item);

struct naming_tree *naming_tree_retain(struct naming_tree *tree);
void naming_tree_release(struct naming_tree *tree);

/* Adds an item from naming_item_copy(), or replaces the item with the same key. The tree takes its
 * own reference. Returns false if memory runs out; the tree may then only be released. */
bool naming_tree_put(struct naming_tree **tree, naming_key_of key_of,
                     const struct naming_item *item);
/* Removes the item with the same key as `item`, if there is one. Returns false if memory runs out;
 * the tree may then only be released. */
bool naming_tree_remove(struct naming_tree **tree, naming_key_of key_of,
                        const struct naming_item *item);

size_t naming_tree_size(const struct naming_tree *tree);
/* Returns the item at a position in the sort order, which must be below the size of the tree. */
const struct naming_item *naming_tree_at(const struct naming_tree *tree, size_t position);
/* Returns the number of items that match `key` or come before it. */
size_t naming_tree_count_upto(const struct naming_tree *tree, naming_key_of key_of,
                              struct naming_key key);

/* Callback for a key whose items differ between two trees. One of them is NULL if its tree lacks
 * the key. Returns false to end the comparison. */
typedef bool naming_tree_difference(void *context, const struct naming_item *before,
                                    const struct naming_item *after);
/* Calls `visit` for each difference, in sort order. Skips the parts that the trees share. Returns
 * false if `visit` ended the comparison. */
bool naming_tree_differences(const struct naming_tree *before, const struct naming_tree *after,
                             naming_key_of key_of, naming_tree_difference *visit, void *context);

/* Walks over the items that match a key, in their order. The tree must not change meanwhile. */
struct naming_cursor {
    naming_key_of key_of;
    struct naming_key key;
    size_t n;
    const struct naming_tree *ahead[NAMING_TREE_HEIGHT_MAX];
};

void naming_tree_seek(const struct naming_tree *tree, naming_key_of key_of, struct naming_key key,
                      struct naming_cursor *ret_cursor);
/* Returns the cursor's next item, or NULL at the end. */
const struct naming_item *naming_next(struct naming_cursor *cursor);

#endif
