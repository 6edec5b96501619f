/* Reads .properties and .env into an object of strings, by the parsers of `tierkv import`. */
#include "base/form/tree.h"
#include "base/json/body_fault.h"
#include "base/syntax/syntax.h"

#include <stdlib.h>

static bool settings_push(struct tree *tree, const struct settings *settings)
{
    struct tree_node root = {.kind = TREE_OBJECT};

    for (size_t i = 0; i < settings->n; i++) {
        const struct setting *setting = &settings->list[i];
        const struct tree_node node = {
            .kind = TREE_STRING,
            .name = tree_copy(tree, setting->name, setting->name_len),
            .name_len = (uint32_t)setting->name_len,
            .text = tree_copy(tree, setting->value, setting->value_len),
            .n = (uint32_t)setting->value_len,
            .line = (uint32_t)setting->line,
            .n_nodes = 1,
        };
        if (node.name == NULL || node.text == NULL || !tree_push(tree, &node)) {
            return false;
        }
    }
    return tree_close(tree, 0, &root) && tree_push(tree, &root);
}

static bool flat_read(struct tree *tree, syntax_reader *read, bool may_be_latin1, const char *bytes,
                      size_t n)
{
    const char *encoding = body_fault_wide_encoding(bytes, n);
    struct settings settings = {.n_max = TREE_NODES_MAX};
    struct format_error error = {0};
    struct text text = {0};

    /* An import converts such a file. A stored one reaches its readers as it is, and they fail. */
    if (encoding != NULL) {
        return tree_fail(tree, 0, 0, TREE_WIDE, encoding);
    }
    const bool ok = syntax_file_decode(bytes, n, may_be_latin1, &text, &error) &&
                            read(&(struct cursor){text.bytes, 1, &error}, &settings)
                        ? settings_push(tree, &settings)
                        : tree_fail_syntax(tree, &error, 0);
    settings_free(&settings);
    free(text.bytes);
    return ok;
}

bool tree_read_properties(struct tree *tree, const char *bytes, size_t n)
{
    return flat_read(tree, syntax_read_properties, true, bytes, n);
}

bool tree_read_env(struct tree *tree, const char *bytes, size_t n)
{
    return flat_read(tree, syntax_read_env, false, bytes, n);
}
