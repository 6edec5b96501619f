/* A copy-on-write AVL tree. Its nodes ("branches") are reference-counted, and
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

struct catalog_tree {
    _Atomic uint32_t references;
    int height;
    size_t size; /* Number of items in this subtree */
    const void *item;
    struct catalog_tree *sides[2];
};

static int key_compare(const struct catalog_key *wanted, struct catalog_key key)
{
    if (wanted->number != key.number) {
        return wanted->number < key.number ? -1 : 1;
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

struct catalog_tree *catalog_tree_retain(struct catalog_tree *tree)
{
    if (tree != NULL) {
        atomic_fetch_add(&tree->references, 1);
    }
    return tree;
}

void catalog_tree_release(struct catalog_tree *tree)
{
    if (tree != NULL && atomic_fetch_sub(&tree->references, 1) == 1) {
        catalog_shared_release(tree->item);
        catalog_tree_release(tree->sides[LEFT]);
        catalog_tree_release(tree->sides[RIGHT]);
        free(tree);
    }
}

static int height_of(const struct catalog_tree *tree)
{
    return tree != NULL ? tree->height : 0;
}

size_t catalog_tree_size(const struct catalog_tree *tree)
{
    return tree != NULL ? tree->size : 0;
}

/* Sets the height and the size of a node from those of its sides. */
static void measures_set(struct catalog_tree *tree)
{
    const int left = height_of(tree->sides[LEFT]), right = height_of(tree->sides[RIGHT]);
    tree->height = 1 + (left > right ? left : right);
    tree->size = catalog_tree_size(tree->sides[LEFT]) + 1 + catalog_tree_size(tree->sides[RIGHT]);
}

static struct catalog_tree *branch_new(const void *item, struct catalog_tree *left,
                                       struct catalog_tree *right)
{
    struct catalog_tree *tree = malloc(sizeof(*tree));
    if (tree != NULL) {
        atomic_init(&tree->references, 1);
        tree->item = catalog_shared_retain(item);
        tree->sides[LEFT] = catalog_tree_retain(left);
        tree->sides[RIGHT] = catalog_tree_retain(right);
        measures_set(tree);
    }
    return tree;
}

/* Makes the node at *link safe to modify, by replacing it with a copy if it is shared. The parent
 * that contains `link` must not be shared. Returns false if memory runs out. */
static bool branch_own(struct catalog_tree **link)
{
    struct catalog_tree *shared = *link;
    assert(shared != NULL);
    if (atomic_load(&shared->references) == 1) {
        return true;
    }
    struct catalog_tree *own = branch_new(shared->item, shared->sides[LEFT], shared->sides[RIGHT]);
    if (own == NULL) {
        return false;
    }
    *link = own;
    catalog_tree_release(shared);
    return true;
}

/* ---- Inserting, removing and rebalancing ---- */

/* Rotates the subtree at *link, so that the child on `side` becomes its root. Returns false if
 * memory runs out. */
static bool branch_rotate(struct catalog_tree **link, int side)
{
    if (!branch_own(link) || !branch_own(&(*link)->sides[side])) {
        return false;
    }
    struct catalog_tree *parent = *link, *child = parent->sides[side];
    parent->sides[side] = child->sides[!side];
    child->sides[!side] = parent;
    measures_set(parent);
    measures_set(child);
    *link = child;
    return true;
}

static bool branch_balance(struct catalog_tree **link)
{
    struct catalog_tree *tree = *link;
    const int side = height_of(tree->sides[RIGHT]) > height_of(tree->sides[LEFT]);
    const struct catalog_tree *higher = tree->sides[side];
    if (higher == NULL || higher->height - height_of(tree->sides[!side]) < 2) {
        measures_set(tree);
        return true;
    }
    const bool is_bent = height_of(higher->sides[!side]) > height_of(higher->sides[side]);
    return (!is_bent || branch_rotate(&tree->sides[side], !side)) && branch_rotate(link, side);
}

static void item_replace(struct catalog_tree *tree, const void *item)
{
    const void *before = tree->item;
    tree->item = catalog_shared_retain(item);
    catalog_shared_release(before);
}

bool catalog_tree_put(struct catalog_tree **tree, catalog_key_of key_of, const void *item)
{
    if (*tree == NULL) {
        *tree = branch_new(item, NULL, NULL);
        return *tree != NULL;
    }
    if (!branch_own(tree)) {
        return false;
    }
    const struct catalog_key key = key_of(item);
    const int order = key_compare(&key, key_of((*tree)->item));
    if (order == 0) {
        item_replace(*tree, item);
        return true;
    }
    return catalog_tree_put(&(*tree)->sides[order > 0], key_of, item) && branch_balance(tree);
}

bool catalog_tree_remove(struct catalog_tree **tree, catalog_key_of key_of, const void *item)
{
    if (*tree == NULL) {
        return true;
    }
    if (!branch_own(tree)) {
        return false;
    }
    struct catalog_tree *top = *tree;
    const struct catalog_key key = key_of(item);
    const int order = key_compare(&key, key_of(top->item));
    if (order != 0) {
        return catalog_tree_remove(&top->sides[order > 0], key_of, item) && branch_balance(tree);
    }
    const struct catalog_tree *next = top->sides[RIGHT];
    if (next == NULL) {
        *tree = catalog_tree_retain(top->sides[LEFT]);
        catalog_tree_release(top);
        return true;
    }
    while (next->sides[LEFT] != NULL) {
        next = next->sides[LEFT];
    }
    item_replace(top, next->item);
    return catalog_tree_remove(&top->sides[RIGHT], key_of, top->item) && branch_balance(tree);
}

/* ---- Positions ---- */

const void *catalog_tree_at(const struct catalog_tree *tree, size_t position)
{
    assert(position < catalog_tree_size(tree));
    for (;;) {
        const size_t n_left = catalog_tree_size(tree->sides[LEFT]);
        if (position == n_left) {
            return tree->item;
        }
        tree = tree->sides[position > n_left];
        position -= position > n_left ? n_left + 1 : 0;
    }
}

size_t catalog_tree_count_upto(const struct catalog_tree *tree, catalog_key_of key_of,
                               struct catalog_key key)
{
    size_t n = 0;
    while (tree != NULL) {
        const bool is_counted = key_compare(&key, key_of(tree->item)) >= 0;
        n += is_counted ? catalog_tree_size(tree->sides[LEFT]) + 1 : 0;
        tree = tree->sides[is_counted];
    }
    return n;
}

/* ---- Comparing two trees ---- */

/* The part of a tree that is still to be compared. First comes all of `subtree`. Then, for each node
 * of `above` from the last to the first, come its item and its right side. */
struct rest {
    const struct catalog_tree *subtree;
    size_t n_above;
    const struct catalog_tree *above[CATALOG_TREE_HEIGHT_MAX];
};

static void rest_descend(struct rest *rest)
{
    assert(rest->n_above < CATALOG_TREE_HEIGHT_MAX);
    rest->above[rest->n_above++] = rest->subtree;
    rest->subtree = rest->subtree->sides[LEFT];
}

/* Returns the next item, or NULL at the end. rest->subtree must be empty. */
static const void *rest_first(const struct rest *rest)
{
    return rest->n_above > 0 ? rest->above[rest->n_above - 1]->item : NULL;
}

static const void *rest_take(struct rest *rest)
{
    const struct catalog_tree *node = rest->above[--rest->n_above];
    rest->subtree = node->sides[RIGHT];
    return node->item;
}

/* Compares the keys of two items. NULL comes last. */
static int item_order(const void *a, const void *b, catalog_key_of key_of)
{
    if (a == b) {
        return 0;
    }
    if (a == NULL || b == NULL) {
        return a == NULL ? 1 : -1;
    }
    const struct catalog_key key = key_of(a);
    return key_compare(&key, key_of(b));
}

bool catalog_tree_differences(const struct catalog_tree *before, const struct catalog_tree *after,
                              catalog_key_of key_of, catalog_tree_difference *visit, void *context)
{
    struct rest old = {.subtree = before}, new = {.subtree = after};
    for (;;) {
        while (old.subtree != new.subtree) {
            rest_descend(catalog_tree_size(old.subtree) > catalog_tree_size(new.subtree) ? &old
                                                                                         : &new);
        }
        old.subtree = new.subtree = NULL;
        if (old.n_above == 0 && new.n_above == 0) {
            return true;
        }
        const int order = item_order(rest_first(&old), rest_first(&new), key_of);
        const void *old_item = NULL, *new_item = NULL;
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
static void cursor_descend(struct catalog_cursor *cursor, const struct catalog_tree *tree)
{
    while (tree != NULL) {
        const int order = key_compare(&cursor->key, cursor->key_of(tree->item));
        if (order == 0) {
            assert(cursor->n < CATALOG_TREE_HEIGHT_MAX);
            cursor->ahead[cursor->n++] = tree;
        }
        tree = tree->sides[order > 0];
    }
}

void catalog_tree_seek(const struct catalog_tree *tree, catalog_key_of key_of,
                       struct catalog_key key, struct catalog_cursor *ret_cursor)
{
    ret_cursor->key_of = key_of;
    ret_cursor->key = key;
    ret_cursor->n = 0;
    cursor_descend(ret_cursor, tree);
}

const struct catalog_item *catalog_next(struct catalog_cursor *cursor)
{
    if (cursor->n == 0) {
        return NULL;
    }
    const struct catalog_tree *tree = cursor->ahead[--cursor->n];
    cursor_descend(cursor, tree->sides[RIGHT]);
    return tree->item;
}
