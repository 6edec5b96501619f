/* A sorted set of catalog items, as a copy-on-write AVL tree. To copy a tree, take a reference to
 * its root.
 *
 * A change copies the shared nodes on its path, so other holders of the tree never see it. Each
 * thread may read, change and release its own reference without a lock. NULL is the empty tree.
 */
#ifndef TIERKV_STATE_NAMING_TREE_H
#define TIERKV_STATE_NAMING_TREE_H

#include "state/naming/item.h"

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
