/* Parses JSON into a tree, and writes a tree as JSON. tree.h defines the purposes and "mark".
 *
 * The parser accepts comments and trailing commas, as editors do in their settings files. For
 * TREE_CHECK, document/json first checks the strict grammar, and explains any error. The parser then
 * trusts the *checked* text, and copies only strings with escapes.
 *
 * We do not use jansson here: it is several times slower, rounds long numbers, and its error
 * messages quote the text.
 */
#include "base/utf8.h"
#include "document/flat/format_flags.h"
#include "document/flat/unicode.h"
#include "document/json/body_value.h"
#include "document/json/writer.h"
#include "document/tree/bare_text.h"
#include "document/tree/quoting.h"
#include "document/tree/scalar.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct reader {
    struct tree *tree;
    struct syntax_cursor cursor;
    const char *begin, *end;
    bool is_checked;
};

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

/* Moves to the next token, and returns its first character. */
static inline char token_peek(struct reader *reader)
{
    if (!reader->is_checked) {
        space_skip(&reader->cursor);
        return *reader->cursor.at;
    }
    const char *at = reader->cursor.at;
    while ((unsigned char)*at <= ' ') {
        at++;
    }
    reader->cursor.at = at;
    return *at;
}

static inline bool token_take(struct reader *reader, char token)
{
    const bool is_next = token_peek(reader) == token;
    reader->cursor.at += is_next;
    return is_next;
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
    return syntax_take(cursor, "\"") || expected(cursor, "a closing quote in this line");
}

/* Gives the node a copy of the text. */
static bool text_keep(struct tree *tree, const struct text *text, struct tree_node *node)
{
    if (text->failed) {
        return tree_fail_memory(tree);
    }
    node->text = tree_copy(tree, text->bytes, text->n);
    node->n = (uint32_t)text->n;
    return node->text != NULL;
}

/* Not inlined, to keep the path for checked text short. */
__attribute__((noinline)) static bool unchecked_string_read(struct reader *reader,
                                                            struct tree_node *node)
{
    struct text text = {0};
    const bool ok = characters_read(&reader->cursor, &text) && text_keep(reader->tree, &text, node);
    const char *next = reader->cursor.at;
    const size_t n = reader->tree->purpose == TREE_EXPORT ? strspn(next, " ") : 0;

    if (n > 0 && n <= 1 + QUOTING_FLOW && strspn(next + n, ":,]}") > 0) {
        node->quoting = (uint8_t)(n - 1);
        node->is_bare = node->quoting == QUOTING_DEFAULT || node->quoting == QUOTING_FLOW;
    }
    free(text.bytes);
    return ok;
}

/* Parses the string at the cursor. */
static inline bool string_read(struct reader *reader, struct tree_node *node)
{
    const char *begin = ++reader->cursor.at, *at = begin;
    bool has_escapes = false;

    if (!reader->is_checked) {
        return unchecked_string_read(reader, node);
    }
    for (; *at != '"'; at++) {
        if (*at == '\\') {
            has_escapes = true;
            at++;
        }
    }
    reader->cursor.at = at + 1;
    node->text = begin;
    node->n = (uint32_t)(at - begin);
    if (has_escapes) {
        char *text = tree_take(reader->tree, node->n);
        if (text == NULL) {
            return false;
        }
        node->n = (uint32_t)body_string_decode((struct body_range){begin - 1, at + 1}, text);
        node->text = text;
    }
    return true;
}

/* Parses a number, true, false or null. */
static bool word_read(struct reader *reader, struct tree_node *node)
{
    const char *begin = reader->cursor.at, *at = begin;

    while (at != reader->end &&
           (*at > '/' ? *at != ']' && *at != '}' : *at > ' ' && *at != ',' && *at != '/')) {
        at++;
    }
    const size_t n = (size_t)(at - begin);
    if (!reader->is_checked && !scalar_is_json(begin, n)) {
        return expected(&reader->cursor,
                        "a JSON value, such as 1.5, true or a string in double quotes");
    }
    reader->cursor.at = at;
    node->kind = *begin == 'n' ? TREE_NULL : *begin > '9' ? TREE_BOOLEAN : TREE_NUMBER;
    node->text = reader->is_checked ? begin : tree_copy(reader->tree, begin, n);
    node->n = (uint32_t)n;
    return node->text != NULL;
}

static bool value_read(struct reader *reader, bool has_name, size_t depth,
                       struct tree_node *ret_node);

/* Parses the members of the array or object at the cursor. Unless `packed` is NULL, appends each of
 * them to it as JSON. */
static bool members_read(struct reader *reader, const struct tree_node *parent, size_t depth,
                         struct text *packed)
{
    const bool is_object = parent->kind == TREE_OBJECT;
    const char close = is_object ? '}' : ']';

    reader->cursor.at++;
    while (!token_take(reader, close)) {
        const struct tree_point before = tree_point(reader->tree);
        struct tree_node member;
        if (!value_read(reader, is_object, depth + 1, &member)) {
            return false;
        }
        if (packed != NULL) {
            tree_to_json(&member, false, packed);
        }
        if (!tree_add(reader->tree, parent, &member, &before)) {
            return false;
        }
        if (!token_take(reader, ',') && *reader->cursor.at != close) {
            return expected(&reader->cursor, is_object ? "a comma or }" : "a comma or ]");
        }
    }
    return true;
}

/* Parses an array into a single node that holds its JSON text. Each item is turned into text at
 * once, because a node takes far more memory. Not inlined, to keep its buffer out of the stack frames of
 * the recursion. */
__attribute__((noinline)) static bool packed_read(struct reader *reader, struct tree_node *node,
                                                  size_t depth)
{
    struct text text = {0};

    node->kind = TREE_PACKED;
    text_add(&text, "[", 1);
    bool ok = members_read(reader, node, depth, reader->tree->only_counts ? NULL : &text);
    text_add(&text, "]", 1);
    ok = ok && text_keep(reader->tree, &text, node);
    free(text.bytes);
    return ok;
}

static bool collection_read(struct reader *reader, struct tree_node *node, size_t depth)
{
    struct tree *tree = reader->tree;
    const size_t first = tree->n_open;

    node->kind = *reader->cursor.at == '{' ? TREE_OBJECT : TREE_ARRAY;
    if (!tree_depth_check(tree, depth + 1, node)) {
        return false;
    }
    if (node->kind == TREE_ARRAY && tree->purpose == TREE_IMPORT) {
        return packed_read(reader, node, depth);
    }
    return members_read(reader, node, depth, NULL) && tree_close(tree, first, node);
}

/* Parses a member's name with its colon. The string arrives as the member's value, and moves to its
 * name. */
static bool name_read(struct reader *reader, struct tree_node *member)
{
    if (*reader->cursor.at != '"') {
        return expected(&reader->cursor, "a name in double quotes");
    }
    if (!string_read(reader, member)) {
        return false;
    }
    member->name = member->text;
    member->name_len = member->n;
    if (!reader->is_checked) {
        member->has_bare_name = member->is_bare;
        member->name_quoting = member->quoting;
        member->is_bare = false;
        member->quoting = QUOTING_DEFAULT;
    }
    return token_take(reader, ':') || expected(&reader->cursor, "a colon after the name");
}

/* Parses the value or member at the cursor. */
static bool value_read(struct reader *reader, bool has_name, size_t depth,
                       struct tree_node *ret_node)
{
    *ret_node = (struct tree_node){.kind = TREE_STRING,
                                   .line = (uint32_t)reader->cursor.line,
                                   .column = (uint32_t)(reader->cursor.at - reader->begin)};
    if (!tree_count(reader->tree, 1, ret_node->line) ||
        (has_name && !name_read(reader, ret_node))) {
        return false;
    }
    switch (token_peek(reader)) {
    case '"':
        return string_read(reader, ret_node);
    case '{':
    case '[':
        return collection_read(reader, ret_node, depth);
    default:
        return word_read(reader, ret_node);
    }
}

static bool unchecked_read(struct tree *tree, const char *text, size_t n)
{
    struct settings_format_error ignored;
    struct reader reader = {
        tree, {text, 1, tree->error != NULL ? tree->error : &ignored}, text, text + n, false};
    struct tree_node root;

    tree->text_bytes = n;
    if (token_peek(&reader) == '\0') {
        return true;
    }
    if (!value_read(&reader, false, 0, &root) || !tree_push(tree, &root)) {
        return false;
    }
    return token_peek(&reader) == '\0' ||
           expected(&reader.cursor, "the end of the file after one JSON value");
}

static bool fail_at(const struct reader *reader, size_t offset, const char *message)
{
    const struct plain_text_place place =
        plain_text_place(reader->begin, (size_t)(reader->end - reader->begin), offset);

    return tree_fail(reader->tree, place.line, place.column, "%s", message);
}

/* Checks the strict grammar. */
static bool grammar_check(const struct reader *reader)
{
    const size_t n = (size_t)(reader->end - reader->begin);
    char message[BODY_FAULT_MESSAGE_BYTES];
    enum body_fault fault;
    size_t offset;
    char *buffer = tree_take(reader->tree, n);

    if (buffer == NULL) {
        return false;
    }
    if (body_value_check((struct body_range){reader->begin, reader->end}, buffer, &offset,
                         &fault)) {
        return true;
    }
    size_t n_blanks = 0;
    while (n_blanks < n && strchr(" \t\r\n", reader->begin[n_blanks]) != NULL) {
        n_blanks++;
    }
    if (n_blanks == n) {
        return fail_at(reader, 0, "the document is empty");
    }
    if (fault == BODY_FAULT_DEPTH && offset < n) {
        return tree_fail(reader->tree, 0, 0, TREE_TOO_DEEP);
    }
    body_fault_describe(reader->begin + offset, n - offset, fault, message);
    plain_text_character_hide(message);
    return fail_at(reader, offset, message);
}

static bool checked_read(struct tree *tree, const char *bytes, size_t n)
{
    const char *begin = bytes + utf8_mark_bytes(bytes, n);
    struct reader reader = {tree, {begin, 1, NULL}, begin, bytes + n, true};
    struct plain_text_place place;
    struct tree_node root;

    if (!plain_text_check(bytes, n, &place)) {
        return tree_fail(tree, place.line, place.column, PLAIN_TEXT_NOT_UTF8);
    }
    if (!grammar_check(&reader)) {
        return false;
    }
    (void)token_peek(&reader);
    if (value_read(&reader, false, 0, &root)) {
        return tree_push(tree, &root);
    }
    /* An error at a node has the node's byte offset as its column. */
    const struct document_fault fault = *tree->fault;
    return fault.line != 0 && fail_at(&reader, fault.column, fault.message);
}

bool tree_read_json(struct tree *tree, const char *bytes, size_t n)
{
    if (tree->purpose == TREE_CHECK) {
        return checked_read(tree, bytes, n);
    }
    return unchecked_read(tree, bytes, n);
}

bool tree_needs_mark(const struct tree_node *node)
{
    return node->is_bare && node->n > 0 &&
           (format_hint_is_typed(node->text, node->n) || bare_text_is_active(node->text, node->n));
}

static void string_write(const struct tree_node *node, bool marks, struct text *out)
{
    json_put_stringn(out, NULL, node->text, node->n);
    const bool has_quoting = !node->is_bare && node->quoting != QUOTING_DEFAULT &&
                             quoting_has_placeholder(node->text, node->n);
    if (marks && (has_quoting || tree_needs_mark(node))) {
        text_add(out, "    ", 1 + node->quoting);
    }
}

static void collection_write(const struct tree_node *node, bool marks, struct text *out)
{
    json_put_raw(out, NULL, node->kind == TREE_ARRAY ? "[" : "{", 1);
    for (size_t i = 0; i < node->n; i++) {
        if (i > 0) {
            text_add(out, ",", 1);
        }
        if (node->kind == TREE_OBJECT) {
            const struct tree_node name = tree_name(&node->members[i]);
            string_write(&name, marks, out);
            text_add(out, ":", 1);
        }
        tree_to_json(&node->members[i], marks, out);
    }
    text_add(out, node->kind == TREE_ARRAY ? "]" : "}", 1);
}

void tree_to_json(const struct tree_node *node, bool marks, struct text *out)
{
    const char *word = node->kind <= TREE_BOOLEAN ? scalar_yaml_word(node->text, node->n) : NULL;

    if (node->kind == TREE_ARRAY || node->kind == TREE_OBJECT) {
        collection_write(node, marks, out);
    } else if (word != NULL) {
        json_put_raw(out, NULL, word, strlen(word));
    } else if (node->kind == TREE_STRING ||
               (node->is_bare && !scalar_is_json(node->text, node->n))) {
        string_write(node, marks, out);
    } else {
        json_put_raw(out, NULL, node->text, node->n);
    }
}
