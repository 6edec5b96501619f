/* Sorts rules by their prefixes, and searches them with base/prefix_tree.h. See rule_index.h. */
#include "client/cli/rules/rule_index.h"

#include "client/library/row.h"

#include <stdlib.h>

struct entry {
    const char *prefix;
    size_t number;
};

struct rule_index {
    json_t *rules;
    struct prefix_tree tree;
    struct entry entries[];
};

static int by_prefix_and_number(const void *left, const void *right)
{
    const struct entry *a = left, *b = right;
    const int order = strcmp(a->prefix, b->prefix);
    return order != 0 ? order : (a->number > b->number) - (a->number < b->number);
}

static const char *prefix_get(const void *entries, size_t i, size_t *ret_len)
{
    const char *prefix = ((const struct entry *)entries)[i].prefix;
    *ret_len = strlen(prefix);
    return prefix;
}

struct rule_index *rule_index_new(json_t *rules)
{
    const size_t n = json_array_size(rules);
    struct rule_index *index = calloc(1, sizeof(*index) + n * sizeof(*index->entries));
    if (index == NULL) {
        return NULL;
    }
    for (size_t i = 0; i < n; i++) {
        index->entries[i] = (struct entry){row_text(json_array_get(rules, i), "prefix"), i};
    }
    qsort(index->entries, n, sizeof(*index->entries), by_prefix_and_number);
    if (!prefix_tree_build(index->entries, n, prefix_get, &index->tree)) {
        free(index);
        return NULL;
    }
    index->rules = json_incref(rules);
    return index;
}

void rule_index_free(struct rule_index *index)
{
    if (index == NULL) {
        return;
    }
    prefix_tree_free(&index->tree);
    json_decref(index->rules);
    free(index);
}

struct rule_index_search rule_index_search(const struct rule_index *index, const void *key,
                                           size_t key_len)
{
    return (struct rule_index_search){.index = index, .key = key, .key_len = key_len};
}

bool rule_index_next(struct rule_index_search *search)
{
    const struct rule_index *index = search->index;
    if (index == NULL) {
        return false;
    }
    if (search->at == search->end) {
        const struct prefix_tree_node *node =
            prefix_tree_next(&index->tree, search->node, search->key, search->key_len);
        if (node == NULL) {
            return false;
        }
        search->node = node;
        search->at = node->first;
        search->end = node->first + node->n;
    }
    search->number = index->entries[search->at++].number;
    search->rule = json_array_get(index->rules, search->number);
    return true;
}
