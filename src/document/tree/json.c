/* Parses JSON configuration files. Unlike the server's strict parser for request bodies, this
 * parser records the line number of every name, and accepts comments and trailing commas, as
 * editors do in their settings files. */
#include "document/flat/unicode.h"
#include "document/tree/parse_tree.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static bool expected(const struct syntax_cursor *cursor, const char *what)
{
    char message[160];

    snprintf(message, sizeof(message), "expected %s%s", what,
             *cursor->at == '\0'                 ? ", but the file ends"
             : strncmp(cursor->at, "/*", 2) == 0 ? ", but a comment is never closed"
                                                 : "");
    return syntax_fail_at(cursor, message);
}

static void space_skip(struct syntax_cursor *cursor)
{
    while (*cursor->at == '/' || (unsigned char)*cursor->at <= ' ') {
        syntax_skip(cursor, " \t\n");
        const char *close = strncmp(cursor->at, "/*", 2) == 0 ? strstr(cursor->at + 2, "*/") : NULL;
        if (close != NULL) {
            syntax_advance(cursor, (size_t)(close + 2 - cursor->at));
        } else if (syntax_take(cursor, "//")) {
            syntax_until(cursor, "\n", NULL);
        } else {
            return;
        }
    }
}

static bool token_take(struct syntax_cursor *cursor, const char *token)
{
    space_skip(cursor);
    return *cursor->at == *token && syntax_take(cursor, token);
}

static bool characters_read(struct syntax_cursor *cursor, struct text *out)
{
    static const char letters[] = "\"\\/bfnrt", meanings[] = "\"\\/\b\f\n\r\t", stops[] = "\"\\\n";

    for (syntax_until(cursor, stops, out); syntax_take(cursor, "\\");
         syntax_until(cursor, stops, out)) {
        const char *letter = memchr(letters, *cursor->at, sizeof(letters) - 1);
        if (letter != NULL) {
            text_add(out, &meanings[letter - letters], 1);
            cursor->at++;
        } else if (!syntax_take(cursor, "u")) {
            return syntax_fail_at(cursor, "unknown escape; write a backslash as \\\\");
        } else if (!unicode_unescape(cursor, out)) {
            return false;
        }
    }
    if (out->failed) {
        return syntax_fail_memory(cursor->error);
    }
    return syntax_take(cursor, "\"") || expected(cursor, "a closing quote in this line");
}

/* Parses a string. The cursor must be just after the opening quote. */
static const struct parse_tree_node *string_read(struct parse_tree *parse_tree)
{
    struct text text = {0};
    struct parse_tree_node *node = NULL;

    if (characters_read(parse_tree->cursor, &text)) {
        node = parse_tree_node_new(parse_tree, PARSE_TREE_STRING, text.bytes, text.n);
    }
    if (node != NULL && !parse_tree->is_file) {
        const char *next = parse_tree->cursor->at;
        const size_t n = strspn(next, " ");
        if (n > 0 && n <= 1 + QUOTING_FLOW && strspn(next + n, ":,]}") > 0) {
            node->quoting = (enum quoting)(n - 1);
            node->is_bare = node->quoting == QUOTING_DEFAULT || node->quoting == QUOTING_FLOW;
        }
    }
    free(text.bytes);
    return node;
}

static const struct parse_tree_node *value_read(struct parse_tree *parse_tree, size_t depth);

static bool members_read(struct parse_tree *parse_tree, struct parse_tree_node *parent,
                         size_t depth)
{
    struct syntax_cursor *cursor = parse_tree->cursor;
    const bool is_object = parent->kind == PARSE_TREE_OBJECT;
    const char *close = is_object ? "}" : "]";

    while (!token_take(cursor, close)) {
        const size_t n_values = parse_tree->n_values;
        struct parse_tree_member member = {0};
        if (is_object) {
            if (!syntax_take(cursor, "\"")) {
                return expected(cursor, "a name in double quotes");
            }
            if ((member.name = string_read(parse_tree)) == NULL) {
                return false;
            }
            if (!token_take(cursor, ":")) {
                return expected(cursor, "a colon after the name");
            }
        }
        member.value = value_read(parse_tree, depth + 1);
        if (member.value == NULL) {
            return false;
        }
        if (parse_tree->only_counts) {
            parse_tree_drop(parse_tree, parent);
        } else if (!parse_tree_add(parse_tree, parent, member)) {
            return false;
        }
        /* Check the limit on names while parsing, so that the rest of an oversized file takes no
         * memory. A member counts unless its own members have. */
        if (parse_tree->is_file && parse_tree->n_values == n_values &&
            ++parse_tree->n_values > SETTINGS_NAMES_MAX) {
            return syntax_fail_names(cursor->error, cursor->line, SETTINGS_NAMES_MAX);
        }
        if (!token_take(cursor, ",") && *cursor->at != *close) {
            return expected(cursor, is_object ? "a comma or }" : "a comma or ]");
        }
    }
    return parse_tree_close(parse_tree, parent);
}

/* Parses an array into a single node that holds its JSON text. The cursor must be just after the
 * opening bracket. Each item is turned into text at once, because a tree node takes far more
 * memory. */
static const struct parse_tree_node *packed_read(struct parse_tree *parse_tree, size_t depth)
{
    struct syntax_cursor *cursor = parse_tree->cursor;
    const struct parse_tree_node *kept = parse_tree->newest;
    const size_t line = cursor->line, n_values = parse_tree->n_values;
    struct text text = {0};
    struct parse_tree_node *node = NULL;

    text_add(&text, "[", 1);
    while (!token_take(cursor, "]")) {
        const struct parse_tree_node *item = value_read(parse_tree, depth + 1);
        if (item != NULL && !parse_tree->only_counts) {
            parse_tree_to_json(item, false, &text);
        }
        parse_tree_drop(parse_tree, kept);
        parse_tree->n_values = n_values;
        if (item == NULL) {
            goto done;
        }
        if (!token_take(cursor, ",") && *cursor->at != ']') {
            expected(cursor, "a comma or ]");
            goto done;
        }
    }
    text_add(&text, "]", 1);
    if (text.failed) {
        syntax_fail_memory(cursor->error);
        goto done;
    }
    node = parse_tree_node_new(parse_tree, PARSE_TREE_PACKED, text.bytes, text.n);
    if (node != NULL) {
        node->line = line;
    }
done:
    free(text.bytes);
    return node;
}

static const struct parse_tree_node *value_read(struct parse_tree *parse_tree, size_t depth)
{
    struct syntax_cursor *cursor = parse_tree->cursor;

    if (!parse_tree_check_depth(parse_tree, depth)) {
        return NULL;
    }
    if (token_take(cursor, "\"")) {
        return string_read(parse_tree);
    }
    const char *begin = cursor->at;
    if (parse_tree->is_file && token_take(cursor, "[")) {
        return packed_read(parse_tree, depth);
    }
    if (token_take(cursor, "{") || token_take(cursor, "[")) {
        struct parse_tree_node *node = parse_tree_node_new(
            parse_tree, *begin == '{' ? PARSE_TREE_OBJECT : PARSE_TREE_ARRAY, "", 0);
        return node != NULL && members_read(parse_tree, node, depth) ? node : NULL;
    }
    const size_t n = parse_tree_literal_length(begin);
    if (n == 0 || n != strcspn(begin, ",]}/ \t\n")) {
        expected(cursor, "a JSON value, such as 1.5, true or a string in double quotes");
        return NULL;
    }
    cursor->at += n;
    return parse_tree_node_new(parse_tree, PARSE_TREE_LITERAL, begin, n);
}

const struct parse_tree_node *parse_tree_from_json(struct parse_tree *parse_tree)
{
    struct syntax_cursor *cursor = parse_tree->cursor;

    space_skip(cursor);
    const struct parse_tree_node *root;
    if (*cursor->at == '\0') {
        root = parse_tree_node_new(parse_tree, PARSE_TREE_OBJECT, "", 0);
    } else {
        root = value_read(parse_tree, 0);
    }
    space_skip(cursor);
    if (root != NULL && *cursor->at != '\0') {
        expected(cursor, "the end of the file after one JSON value");
        return NULL;
    }
    return root;
}

bool document_read_json(struct syntax_cursor *cursor, struct settings *settings)
{
    return parse_tree_read(parse_tree_from_json, cursor, settings);
}
