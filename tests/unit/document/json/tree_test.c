/* Which JSON texts may become a tree. */
#include "document/json/tree.h"
#include "lib/test.h"

#include <stdlib.h>
#include <string.h>

/* Of the text: before, the part n times, after. */
static bool fits(const char *before, const char *part, size_t n, const char *after)
{
    char *text = malloc(strlen(before) + n * strlen(part) + strlen(after) + 1);
    assert_non_null(text);
    char *end = stpcpy(text, before);
    for (size_t i = 0; i < n; i++) {
        end = stpcpy(end, part);
    }
    const bool result = json_tree_fits(text, (size_t)(stpcpy(end, after) - text));
    free(text);
    return result;
}

TEST(values_and_containers_are_limited)
{
    assert_true(fits("[", "0,", JSON_TREE_VALUES_MAX - 1, "0]"));
    assert_false(fits("[", "0,", JSON_TREE_VALUES_MAX, "0]"));
    assert_true(fits(" [", "{},", JSON_TREE_CONTAINERS_MAX - 1, "0]"));
    assert_false(fits(" [", "{},", JSON_TREE_CONTAINERS_MAX, "0]"));
    assert_false(fits("{\"a\":[", "[],", JSON_TREE_CONTAINERS_MAX, "cut off"));
}

TEST(strings_hide_nothing_and_count_once)
{
    assert_true(fits("[\"", "\\\"{,", JSON_TREE_VALUES_MAX, "\"]"));
    assert_true(fits("[\"", "{", JSON_TREE_VALUES_MAX, "\\"));
    assert_false(fits("[\"]\\\\\",", "0,", JSON_TREE_VALUES_MAX, "0]"));
    assert_false(fits("[\"\\\"]\",", "0,", JSON_TREE_VALUES_MAX, "0]"));
}

TEST(only_the_first_value_of_a_stream_counts)
{
    assert_true(fits("", "{\"ID\":1}\n", JSON_TREE_VALUES_MAX, ""));
    assert_true(json_tree_fits(NULL, 0));
}
