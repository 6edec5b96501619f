/* Finds the prefixes of a list with which a key begins, however long the list is.
 *
 * The prefixes form a Patricia tree. A search reads one byte of the key at each fork, and compares
 * the key only with the prefixes on its path. A tree never changes, so any thread may search it.
 */
#ifndef TIERKV_BASE_PREFIX_TREE_H
#define TIERKV_BASE_PREFIX_TREE_H

#include <stdint.h>
#include <string.h>

/* All prefixes at and below a node share their first `depth` bytes. */
struct prefix_tree_node {
    const char *bytes; /* One of these prefixes */
    uint32_t depth;
    uint32_t first, n;                /* The slice of the list whose prefixes end at this node */
    uint32_t first_child, n_children; /* A slice of the tree's nodes and labels */
};

struct prefix_tree {
    struct prefix_tree_node *nodes; /* NULL for an empty list */
    unsigned char *labels;          /* For each node, the byte of the key that leads to it */
};

/* Returns the prefix with the index `i`, and sets *ret_len to its length. */
typedef const char *prefix_tree_getter(const void *list, size_t i, size_t *ret_len);

/* Builds the tree of `n` prefixes, which are sorted bytewise and may repeat. The tree borrows their
 * bytes. Returns false if out of memory. */
bool prefix_tree_build(const void *list, size_t n, prefix_tree_getter *get,
                       struct prefix_tree *ret_tree);
void prefix_tree_free(struct prefix_tree *tree);

static inline const struct prefix_tree_node *prefix_tree_child(const struct prefix_tree *tree,
                                                               const struct prefix_tree_node *node,
                                                               const void *key, size_t key_len)
{
    if (node->depth == key_len) {
        return NULL;
    }
    const unsigned char *label =
        memchr(tree->labels + node->first_child, ((const unsigned char *)key)[node->depth],
               node->n_children);
    return label != NULL ? &tree->nodes[label - tree->labels] : NULL;
}

/* Returns the node of the next longer prefix of the key, or NULL if there is none. `previous` is
 * the last result for this key, or NULL at first. */
static inline const struct prefix_tree_node *
prefix_tree_next(const struct prefix_tree *tree, const struct prefix_tree_node *previous,
                 const void *key, size_t key_len)
{
    const struct prefix_tree_node *node = tree->nodes;
    if (previous != NULL) {
        node = prefix_tree_child(tree, previous, key, key_len);
    }
    while (node != NULL && node->depth <= key_len) {
        if (node->n > 0) {
            return node->depth == 0 || memcmp(key, node->bytes, node->depth) == 0 ? node : NULL;
        }
        node = prefix_tree_child(tree, node, key, key_len);
    }
    return NULL;
}

#endif
