/* Parses strict JSON into a tree, in two passes. First document/json checks the grammar and explains
 * any error. Then this file builds the tree from the checked text. Strings without escapes are not
 * copied.
 *
 * We do not use jansson here: it is several times slower, rounds long numbers, and its error
 * messages quote the text.
 */
#include "base/plain_text.h"
#include "base/utf8.h"
#include "document/json/body_value.h"
#include "document/tree/tree.h"

#include <string.h>

struct reader {
    struct tree *tree;
    const char *begin, *at, *end;
    char *room; /* The buffer for decoding strings that have escapes */
};

static bool fail_at(const struct reader *reader, size_t offset, const char *message)
{
    const struct plain_text_place place =
        plain_text_place(reader->begin, (size_t)(reader->end - reader->begin), offset);

    return tree_fail(reader->tree, place.line, place.column, "%s", message);
}

static bool grammar_fail(const struct reader *reader, size_t offset, enum body_fault fault)
{
    const size_t n = (size_t)(reader->end - reader->begin);
    char message[BODY_FAULT_MESSAGE_BYTES];

    if (fault == BODY_FAULT_DEPTH && offset < n) {
        return tree_fail(reader->tree, 0, 0, TREE_TOO_DEEP);
    }
    body_fault_describe(reader->begin + offset, n - offset, fault, message);
    plain_text_character_hide(message);
    return fail_at(reader, offset, message);
}

/* Skips white space, commas and colons. The grammar was checked already, so the separators carry no
 * information. */
static void gap_skip(struct reader *reader)
{
    const char *at = reader->at;

    while ((unsigned char)*at <= ' ' || *at == ',' || *at == ':') {
        at++;
    }
    reader->at = at;
}

static uint32_t string_read(struct reader *reader, const char **ret_text)
{
    const char *begin = reader->at, *at = begin + 1;
    bool has_escapes = false;

    for (; *at != '"'; at++) {
        if (*at == '\\') {
            has_escapes = true;
            at++;
        }
    }
    reader->at = at + 1;
    if (!has_escapes) {
        *ret_text = begin + 1;
        return (uint32_t)(at - begin - 1);
    }
    const size_t n = body_string_decode((struct body_range){begin, reader->at}, reader->room);
    *ret_text = reader->room;
    reader->room += n;
    return (uint32_t)n;
}

static void word_read(struct reader *reader, struct tree_node *node)
{
    const char *begin = reader->at, *at = begin;

    while (at<reader->end && * at> ' ' && *at != ',' && *at != ']' && *at != '}') {
        at++;
    }
    reader->at = at;
    node->kind = *begin == 'n' ? TREE_NULL : *begin > '9' ? TREE_BOOLEAN : TREE_NUMBER;
    node->text = begin;
    node->n = node->kind == TREE_NUMBER ? (uint32_t)(at - begin) : *begin == 't';
}

static bool value_read(struct reader *reader, bool has_name, size_t depth);

static bool members_read(struct reader *reader, struct tree_node *node, size_t depth)
{
    const size_t first = reader->tree->n_open;

    if (depth == TREE_DEPTH_MAX) {
        return fail_at(reader, (size_t)(reader->at - reader->begin), TREE_TOO_DEEP);
    }
    node->kind = *reader->at++ == '{' ? TREE_OBJECT : TREE_ARRAY;
    for (gap_skip(reader); *reader->at != '}' && *reader->at != ']'; gap_skip(reader)) {
        if (!value_read(reader, node->kind == TREE_OBJECT, depth + 1)) {
            return false;
        }
    }
    reader->at++;
    if (tree_close(reader->tree, first, node)) {
        return true;
    }
    const struct document_fault fault = *reader->tree->fault;
    return !reader->tree->is_out_of_memory && fail_at(reader, fault.column, fault.message);
}

static bool value_read(struct reader *reader, bool has_name, size_t depth)
{
    struct tree_node node = {.column = (uint32_t)(reader->at - reader->begin), .n_nodes = 1};

    if (!tree_count(reader->tree, 1)) {
        return false;
    }
    if (has_name) {
        node.name_len = string_read(reader, &node.name);
        gap_skip(reader);
    }
    if (*reader->at == '"') {
        node.kind = TREE_STRING;
        node.n = string_read(reader, &node.text);
    } else if (*reader->at != '{' && *reader->at != '[') {
        word_read(reader, &node);
    } else if (!members_read(reader, &node, depth)) {
        return false;
    }
    return tree_push(reader->tree, &node);
}

bool tree_read_json(struct tree *tree, const char *bytes, size_t n)
{
    const size_t mark = utf8_mark_bytes(bytes, n);
    struct reader reader = {tree, bytes + mark, bytes + mark, bytes + n, NULL};
    enum body_fault fault;
    struct plain_text_place place;
    size_t offset;

    if (!plain_text_check(bytes, n, &place)) {
        return tree_fail(tree, place.line, place.column, PLAIN_TEXT_NOT_UTF8);
    }
    while (reader.at < reader.end && strchr(" \t\r\n", *reader.at) != NULL) {
        reader.at++;
    }
    if (reader.at == reader.end) {
        return fail_at(&reader, 0, "the document is empty");
    }
    reader.room = tree_take(tree, n - mark);
    if (reader.room == NULL) {
        return false;
    }
    if (!body_value_check((struct body_range){reader.begin, reader.end}, reader.room, &offset,
                          &fault)) {
        return grammar_fail(&reader, offset, fault);
    }
    return value_read(&reader, false, 0);
}
