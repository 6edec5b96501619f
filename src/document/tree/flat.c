/* Parses .properties and .env files into a tree, with the same parsers as `tierkv import`. A
 * "setting" is one name with its value. A .properties file may hold several documents, as in Spring
 * Boot. Each document becomes one object whose members are strings. */
#include "document/flat/syntax.h"
#include "document/tree/scalar.h"

#include <stdlib.h>
#include <string.h>

/* Adds the document that begins at setting number *i to the tree, and advances *i past its
 * settings. */
static bool document_push(struct tree *tree, const struct settings *settings, size_t *i)
{
    const bool is_empty = *i == settings->n;
    const size_t first = tree->n_open;
    const size_t document = is_empty ? 0 : syntax_document_of(&settings->list[*i]);
    struct tree_node root = {.kind = TREE_OBJECT,
                             .line = is_empty ? 1 : (uint32_t)settings->list[*i].line};

    for (; *i < settings->n && syntax_document_of(&settings->list[*i]) == document; ++*i) {
        const struct setting *setting = &settings->list[*i];
        const size_t skip = syntax_document_folder_len(setting);
        const struct tree_node node = {
            .kind = TREE_STRING,
            .also = scalar_flat_kind(setting->value, setting->value_len),
            .is_text = tree->syntax == DOCUMENT_ENV && !settings_format_has_references(setting),
            .name = tree_copy(tree, setting->name + skip, setting->name_len - skip),
            .name_len = (uint32_t)(setting->name_len - skip),
            .text = tree_copy(tree, setting->value, setting->value_len),
            .n = (uint32_t)setting->value_len,
            .line = (uint32_t)setting->line,
        };
        if (node.name == NULL || node.text == NULL || !tree_push(tree, &node)) {
            return false;
        }
    }
    return tree_close(tree, first, &root) && tree_push(tree, &root);
}

static bool settings_push(struct tree *tree, const struct settings *settings)
{
    size_t i = 0;
    bool ok;

    do {
        ok = document_push(tree, settings, &i);
    } while (ok && i < settings->n);
    return ok;
}

static bool flat_read(struct tree *tree, syntax_reader *read, bool may_be_latin1, const char *bytes,
                      size_t n)
{
    struct settings settings = {.n_max = TREE_NODES_MAX};
    struct settings_format_error error = {0};
    struct text text = {0};
    bool ok;

    if (syntax_file_decode(bytes, n, may_be_latin1, &text, &error) &&
        syntax_text_read(read, &text, &settings, &error)) {
        ok = settings_push(tree, &settings);
    } else {
        ok = tree_fail_syntax(tree, &error, 0);
    }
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
