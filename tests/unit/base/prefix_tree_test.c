/* The tree of prefixes finds what a search of the whole list finds, and visits nothing else. */
#include "lib/test.h"

#include "base/prefix_tree.h"

static const char *get(const void *list, size_t i, size_t *ret_len)
{
    const char *prefix = ((const char *const *)list)[i];
    *ret_len = strlen(prefix);
    return prefix;
}

TEST(each_key_gets_exactly_its_prefixes)
{
    static const char *const list[] = {"", "a", "a/", "a/", "a/bc", "a/bd", "b/x/1", "b/y/1"};
    static const char *const keys[] = {"", "a", "a/b", "a/bcd", "ab", "b/x/1", "b-x/1", "c"};
    const size_t n = sizeof(list) / sizeof(*list);
    for (size_t skipped = 0; skipped <= n; skipped++) {
        struct prefix_tree tree;
        assert_true(prefix_tree_build(list + skipped, n - skipped, get, &tree));
        for (size_t k = 0; k < sizeof(keys) / sizeof(*keys); k++) {
            unsigned found = 0, expected = 0;
            const struct prefix_tree_node *node = NULL;
            while ((node = prefix_tree_next(&tree, node, keys[k], strlen(keys[k]))) != NULL) {
                found |= ((1u << node->n) - 1) << (skipped + node->first);
            }
            for (size_t i = skipped; i < n; i++) {
                expected |= strncmp(keys[k], list[i], strlen(list[i])) == 0 ? 1u << i : 0;
            }
            assert_int_equal(found, expected);
        }
        prefix_tree_free(&tree);
    }
}
