/* Builds a tree of prefixes, breadth first. Each node starts with all prefixes of its subtree, and
 * passes the longer ones on to its children. Every node keeps a prefix or forks, so n prefixes need
 * fewer than 2n nodes. */
#include "base/prefix_tree.h"

#include "base/key.h"
#include "base/number.h"

#include <assert.h>
#include <stdlib.h>

/* Appends the children of `node` to the tree, which has *n_nodes nodes and room for `capacity`. */
static void node_split(struct prefix_tree *tree, struct prefix_tree_node *node, const void *list,
                       prefix_tree_getter *get, uint32_t *n_nodes, size_t capacity)
{
    const uint32_t end = node->first + node->n;
    size_t low_len, high_len;
    const char *low = get(list, node->first, &low_len);
    const char *high = get(list, end - 1, &high_len);

    node->bytes = low;
    node->depth = (uint32_t)key_shared(low, high, number_min(low_len, high_len));
    node->first_child = *n_nodes;
    for (uint32_t i = node->first; i < end; i++) {
        size_t prefix_len;
        const char *prefix = get(list, i, &prefix_len);
        if (prefix_len == node->depth) {
            continue;
        }
        const unsigned char label = (unsigned char)prefix[node->depth];
        if (node->n_children == 0 || tree->labels[*n_nodes - 1] != label) {
            assert(*n_nodes < capacity);
            tree->labels[*n_nodes] = label;
            tree->nodes[(*n_nodes)++].first = i;
            node->n_children++;
        }
        tree->nodes[*n_nodes - 1].n++;
        node->n--;
    }
}

bool prefix_tree_build(const void *list, size_t n, prefix_tree_getter *get,
                       struct prefix_tree *ret_tree)
{
    assert(n < UINT32_MAX / 2);
    if (n == 0) {
        *ret_tree = (struct prefix_tree){0};
        return true;
    }
    struct prefix_tree tree = {.nodes = calloc(2 * n, sizeof(*tree.nodes) + 1)};
    if (tree.nodes == NULL) {
        return false;
    }
    tree.labels = (unsigned char *)(tree.nodes + 2 * n);
    tree.nodes[0].n = (uint32_t)n;
    uint32_t n_nodes = 1;
    for (uint32_t i = 0; i < n_nodes; i++) {
        node_split(&tree, &tree.nodes[i], list, get, &n_nodes, 2 * n);
    }
    assert(n_nodes < 2 * n);
    *ret_tree = tree;
    return true;
}

void prefix_tree_free(struct prefix_tree *tree)
{
    free(tree->nodes);
    *tree = (struct prefix_tree){0};
}
