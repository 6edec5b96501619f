/* A copy-on-write AVL tree of catalog items. Its nodes ("branches") are reference-counted, and
 * shared between copies of the tree.
 *
 * A put or a removal descends recursively, copies each shared node on its path, and rebalances on
 * the way back. If an allocation fails, this copy of the tree may only be released; other copies
 * are unaffected.
 */
#include "state/catalog/tree.h"

#include <assert.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <strings.h>

enum { LEFT, RIGHT };

struct naming_tree {
    _Atomic uint32_t references;
    int height;
    size_t size; /* Number of items in this subtree */
    const struct naming_item *item;
    struct naming_tree *sides[2];
};

static int key_compare(const struct naming_key *wanted, struct naming_key key)
{
    if (wanted->lease != key.lease) {
        return wanted->lease < key.lease ? -1 : 1;
    }
    for (size_t i = 0; i < 3 && wanted->texts[i] != NULL; i++) {
        const int order = strcasecmp(wanted->texts[i], key.texts[i]);
        if (order != 0) {
            return order;
        }
    }
    return wanted->session == 0 ? 0
                                : (wanted->session > key.session) - (wanted->session < key.session);
}

/* ---- Reference counts and copy-on-write ---- */

struct naming_tree *naming_tree_retain(struct naming_tree *tree)
{
    if (tree != NULL) {
        atomic_fetch_add(&tree->references, 1);
    }
    return tree;
}

void naming_tree_release(struct naming_tree *tree)
{
    if (tree != NULL && atomic_fetch_sub(&tree->references, 1) == 1) {
        naming_item_release(tree->item);
        naming_tree_release(tree->sides[LEFT]);
        naming_tree_release(tree->sides[RIGHT]);
        free(tree);
    }
}

static int height_of(const struct naming_tree *tree)
{
    return tree != NULL ? tree->height : 0;
}

size_t naming_tree_size(const struct naming_tree *tree)
{
    return tree != NULL ? tree->size : 0;
}

/* Sets the height and the size of a node from those of its sides. */
static void measures_set(struct naming_tree *tree)
{
    const int left = height_of(tree->sides[LEFT]), right = height_of(tree->sides[RIGHT]);
    tree->height = 1 + (left > right ? left : right);
    tree->size = naming_tree_size(tree->sides[LEFT]) + 1 + naming_tree_size(tree->sides[RIGHT]);
}

static struct naming_tree *branch_new(const struct naming_item *item, struct naming_tree *left,
                                      struct naming_tree *right)
{
    struct naming_tree *tree = malloc(sizeof(*tree));
    if (tree != NULL) {
        atomic_init(&tree->references, 1);
        tree->item = naming_item_retain(item);
        tree->sides[LEFT] = naming_tree_retain(left);
        tree->sides[RIGHT] = naming_tree_retain(right);
        measures_set(tree);
    }
    return tree;
}

/* Makes the node at *link safe to modify, by replacing it with a copy if it is shared. The parent
 * that contains `link` must not be shared. Returns false if memory runs out. */
static bool branch_own(struct naming_tree **link)
{
    struct naming_tree *shared = *link;
    assert(shared != NULL);
    if (atomic_load(&shared->references) == 1) {
        return true;
    }
    struct naming_tree *own = branch_new(shared->item, shared->sides[LEFT], shared->sides[RIGHT]);
    if (own == NULL) {
        return false;
    }
    *link = own;
    naming_tree_release(shared);
    return true;
}

/* ---- Inserting, removing and rebalancing ---- */

/* Rotates the subtree at *link, so that the child on `side` becomes its root. Returns false if
 * memory runs out. */
static bool branch_rotate(struct naming_tree **link, int side)
{
    if (!branch_own(link) || !branch_own(&(*link)->sides[side])) {
        return false;
    }
    struct naming_tree *parent = *link, *child = parent->sides[side];
    parent->sides[side] = child->sides[!side];
    child->sides[!side] = parent;
    measures_set(parent);
    measures_set(child);
    *link = child;
    return true;
}

static bool branch_balance(struct naming_tree **link)
{
    struct naming_tree *tree = *link;
    const int side = height_of(tree->sides[RIGHT]) > height_of(tree->sides[LEFT]);
    const struct naming_tree *higher = tree->sides[side];
    if (higher == NULL || higher->height - height_of(tree->sides[!side]) < 2) {
        measures_set(tree);
        return true;
    }
    const bool is_bent = height_of(higher->sides[!side]) > height_of(higher->sides[side]);
    return (!is_bent || branch_rotate(&tree->sides[side], !side)) && branch_rotate(link, side);
}

static void item_replace(struct naming_tree *tree, const struct naming_item *item)
{
    const struct naming_item *before = tree->item;
    tree->item = naming_item_retain(item);
    naming_item_release(before);
}

bool naming_tree_put(struct naming_tree **tree, naming_key_of key_of,
                     const struct naming_item *item)
{
    if (*tree == NULL) {
        *tree = branch_new(item, NULL, NULL);
        return *tree != NULL;
    }
    if (!branch_own(tree)) {
        return false;
    }
    const struct naming_key key = key_of(item);
    const int order = key_compare(&key, key_of((*tree)->item));
    if (order == 0) {
        item_replace(*tree, item);
        return true;
    }
    return naming_tree_put(&(*tree)->sides[order > 0], key_of, item) && branch_balance(tree);
}

bool naming_tree_remove(struct naming_tree **tree, naming_key_of key_of,
                        const struct naming_item *item)
{
    if (*tree == NULL) {
        return true;
    }
    if (!branch_own(tree)) {
        return false;
    }
    struct naming_tree *top = *tree;
    const struct naming_key key = key_of(item);
    const int order = key_compare(&key, key_of(top->item));
    if (order != 0) {
        return naming_tree_remove(&top->sides[order > 0], key_of, item) && branch_balance(tree);
    }
    const struct naming_tree *next = top->sides[RIGHT];
    if (next == NULL) {
        *tree = naming_tree_retain(top->sides[LEFT]);
        naming_tree_release(top);
        return true;
    }
    while (next->sides[LEFT] != NULL) {
        next = next->sides[LEFT];
    }
    item_replace(top, next->item);
    return naming_tree_remove(&top->sides[RIGHT], key_of, top->item) && branch_balance(tree);
}

/* ---- Positions ---- */

const struct naming_item *naming_tree_at(const struct naming_tree *tree, size_t position)
{
    assert(position < naming_tree_size(tree));
    for (;;) {
        const size_t n_left = naming_tree_size(tree->sides[LEFT]);
        if (position == n_left) {
            return tree->item;
        }
        tree = tree->sides[position > n_left];
        position -= position > n_left ? n_left + 1 : 0;
    }
}

size_t naming_tree_count_upto(const struct naming_tree *tree, naming_key_of key_of,
                              struct naming_key key)
{
    size_t n = 0;
    while (tree != NULL) {
        const bool is_counted = key_compare(&key, key_of(tree->item)) >= 0;
        n += is_counted ? naming_tree_size(tree->sides[LEFT]) + 1 : 0;
        tree = tree->sides[is_counted];
    }
    return n;
}

/* ---- Comparing two trees ---- */

/* The part of a tree that is still to be compared. First comes all of `subtree`. Then, for each node
 * of `above` from the last to the first, come its item and its right side. */
struct rest {
    const struct naming_tree *subtree;
    size_t n_above;
    const struct naming_tree *above[NAMING_TREE_HEIGHT_MAX];
};

static void rest_descend(struct rest *rest)
{
    assert(rest->n_above < NAMING_TREE_HEIGHT_MAX);
    rest->above[rest->n_above++] = rest->subtree;
    rest->subtree = rest->subtree->sides[LEFT];
}

/* Returns the next item, or NULL at the end. rest->subtree must be empty. */
static const struct naming_item *rest_first(const struct rest *rest)
{
    return rest->n_above > 0 ? rest->above[rest->n_above - 1]->item : NULL;
}

static const struct naming_item *rest_take(struct rest *rest)
{
    const struct naming_tree *node = rest->above[--rest->n_above];
    rest->subtree = node->sides[RIGHT];
    return node->item;
}

/* Compares the keys of two items. NULL comes last. */
static int item_order(const struct naming_item *a, const struct naming_item *b,
                      naming_key_of key_of)
{
    if (a == b) {
        return 0;
    }
    if (a == NULL || b == NULL) {
        return a == NULL ? 1 : -1;
    }
    const struct naming_key key = key_of(a);
    return key_compare(&key, key_of(b));
}

bool naming_tree_differences(const struct naming_tree *before, const struct naming_tree *after,
                             naming_key_of key_of, naming_tree_difference *visit, void *context)
{
    struct rest old = {.subtree = before}, new = {.subtree = after};
    for (;;) {
        while (old.subtree != new.subtree) {
            rest_descend(naming_tree_size(old.subtree) > naming_tree_size(new.subtree) ? &old
                                                                                       : &new);
        }
        old.subtree = new.subtree = NULL;
        if (old.n_above == 0 && new.n_above == 0) {
            return true;
        }
        const int order = item_order(rest_first(&old), rest_first(&new), key_of);
        const struct naming_item *old_item = NULL, *new_item = NULL;
        if (order <= 0) {
            old_item = rest_take(&old);
        }
        if (order >= 0) {
            new_item = rest_take(&new);
        }
        if (old_item != new_item && !visit(context, old_item, new_item)) {
            return false;
        }
    }
}

/* ---- Cursors ---- */

/* Descends to the first matching item of a subtree, and pushes each matching node on the way onto
 * the cursor's stack. */
static void cursor_descend(struct naming_cursor *cursor, const struct naming_tree *tree)
{
    while (tree != NULL) {
        const int order = key_compare(&cursor->key, cursor->key_of(tree->item));
        if (order == 0) {
            assert(cursor->n < NAMING_TREE_HEIGHT_MAX);
            cursor->ahead[cursor->n++] = tree;
        }
        tree = tree->sides[order > 0];
    }
}

void naming_tree_seek(const struct naming_tree *tree, naming_key_of key_of, struct naming_key key,
                      struct naming_cursor *ret_cursor)
{
    ret_cursor->key_of = key_of;
    ret_cursor->key = key;
    ret_cursor->n = 0;
    cursor_descend(ret_cursor, tree);
}

const struct naming_item *naming_next(struct naming_cursor *cursor)
{
    if (cursor->n == 0) {
        return NULL;
    }
    const struct naming_tree *tree = cursor->ahead[--cursor->n];
    cursor_descend(cursor, tree->sides[RIGHT]);
    return tree->item;
}
