/* Builds a tree from libyaml's events, with one root for each document. Scalars get their types by
 * the core schema of YAML 1.2. An application-specific tag, such as !Ref, is accepted, and makes
 * its scalar a string. */
#include "base/number.h"
#include "document/flat/syntax.h"
#include "document/tree/tree.h"

#include <search.h>
#include <stdio.h>
#include <stdlib.h>
#include <yaml.h>

/* A mapping key counts against TREE_NODES_MAX as one extra node per NAME_NODE_BYTES of its length.
 * Aliases and merge keys can repeat a long key in a few bytes of input, but each repetition costs
 * time when the keys are sorted. */
#define NAME_NODE_BYTES  256
#define RADIX_DIGITS_MAX 256 /* The most digits that a hexadecimal or octal number may have */

struct value {
    struct tree_node node;
    const char *written; /* A scalar's original text, for use as a mapping key; otherwise NULL */
    size_t written_len;
};

struct anchor {
    const char *name;
    bool is_complete; /* False while the value is being parsed, so that it cannot contain itself */
    struct value value;
};

struct reader {
    struct tree *tree;
    const char *text;
    yaml_parser_t parser;
    yaml_event_t event;
    void *anchors; /* The current document's anchors, in a tsearch() tree by name */
    /* The position in the text up to which tabs_search() has scanned. */
    const char *seen;
    size_t seen_line, seen_column;
};

static bool fail_at(const struct reader *reader, const struct tree_node *node, const char *message)
{
    return tree_fail(reader->tree, node->line, node->column, "%s", message);
}

static void warn_at(const struct reader *reader, size_t line, size_t column, const char *message)
{
    tree_fail(reader->tree, line + 1, column + 1, "%s", message);
    reader->tree->tell(reader->tree->fault);
}

/* Scans the text up to `until`, and warns about tabs outside comments, unless `are_harmless` is
 * set. */
static void tabs_search(struct reader *reader, const yaml_mark_t *until, bool are_harmless)
{
    bool is_comment = false;

    for (char last = ' '; *reader->seen != '\0' && (reader->seen_line < until->line ||
                                                    (reader->seen_line == until->line &&
                                                     reader->seen_column < until->column));
         last = *reader->seen++) {
        const char c = *reader->seen;
        is_comment = c != '\n' && (is_comment || (c == '#' && (unsigned char)last <= ' '));
        if (c == '\t' && last != '\t' && !is_comment && !are_harmless) {
            warn_at(reader, reader->seen_line, reader->seen_column,
                    "PyYAML and SnakeYAML refuse a tab here; use blanks");
        }
        reader->seen_line += c == '\n';
        reader->seen_column =
            c == '\n' ? 0 : reader->seen_column + ((reader->seen[1] & 0xc0) != 0x80);
    }
}

/* Warns about tabs and tags up to the current event that are valid YAML 1.2, but that common
 * parsers reject. */
static void warn_about_event(struct reader *reader)
{
    const yaml_event_t *event = &reader->event;

    if (event->type == YAML_STREAM_END_EVENT) {
        tabs_search(reader, &event->end_mark, false);
    } else if (event->type == YAML_SCALAR_EVENT) {
        tabs_search(reader, &event->start_mark, false);
        if (event->data.scalar.tag != NULL && *event->data.scalar.tag == '!') {
            warn_at(reader, event->start_mark.line, event->start_mark.column,
                    "! begins a tag, which most parsers refuse or drop; quote a value that "
                    "begins with !");
        }
        tabs_search(reader, &event->end_mark, event->data.scalar.style != YAML_PLAIN_SCALAR_STYLE);
    }
}

static bool event_next(struct reader *reader)
{
    struct settings_format_error error = {0};

    yaml_event_delete(&reader->event);
    if (yaml_parser_parse(&reader->parser, &reader->event)) {
        if (reader->tree->tell != NULL) {
            warn_about_event(reader);
        }
        return true;
    }
    syntax_fail_yaml(&error, &reader->parser, reader->text);
    return tree_fail_syntax(reader->tree, &error, 0);
}

/* Returns whether the text is one of `words`. Each word in that list, including the last, is
 * followed by a space. */
static bool is_among(const char *text, size_t n, const char *words)
{
    for (const char *end; (end = strchr(words, ' ')) != NULL; words = end + 1) {
        if ((size_t)(end - words) == n && memcmp(words, text, n) == 0) {
            return true;
        }
    }
    return false;
}

static bool is_decimal(const char *text, size_t n)
{
    const char *at = text + (*text == '-' || *text == '+');
    size_t n_digits = strspn(at, SYNTAX_DIGITS);

    if (is_among(at, n - (size_t)(at - text), ".inf .Inf .INF ") ||
        is_among(text, n, ".nan .NaN .NAN ")) {
        return true;
    }
    at += n_digits;
    if (*at == '.') {
        const size_t n_more = strspn(at + 1, SYNTAX_DIGITS);
        n_digits += n_more;
        at += 1 + n_more;
    }
    if (n_digits > 0 && (*at == 'e' || *at == 'E')) {
        at += 1 + (at[1] == '-' || at[1] == '+');
        n_digits = strspn(at, SYNTAX_DIGITS);
        at += n_digits;
    }
    return n_digits > 0 && at == text + n;
}

/* Returns 16 for a hexadecimal number such as 0x1F, 8 for an octal number such as 0o17, and
 * otherwise 0. */
static unsigned radix_of(const char *text, size_t n)
{
    if (n < 3 || text[0] != '0') {
        return 0;
    }
    if (text[1] == 'x' && strspn(text + 2, SYNTAX_DIGITS "abcdefABCDEF") == n - 2) {
        return 16;
    }
    return text[1] == 'o' && strspn(text + 2, "01234567") == n - 2 ? 8 : 0;
}

/* Replaces the node's hexadecimal or octal text by decimal digits, which may have leading zeros. */
static bool radix_convert(const struct reader *reader, struct tree_node *node, unsigned radix)
{
    const size_t n = (size_t)node->n * 5 / 4;

    if (node->n - 2 > RADIX_DIGITS_MAX) {
        return fail_at(reader, node, "this number has more than 256 digits; quote it");
    }
    char *digits = tree_take(reader->tree, n);
    if (digits == NULL) {
        return false;
    }
    memset(digits, '0', n);
    for (size_t i = 2; i < node->n; i++) {
        unsigned carry = (unsigned)number_of_hex_digit(node->text[i]);
        for (size_t k = n; k-- > 0; carry /= 10) {
            carry += (unsigned)(digits[k] - '0') * radix;
            digits[k] = (char)('0' + carry % 10);
        }
    }
    node->text = digits;
    node->n = (uint32_t)n;
    return true;
}

static enum tree_kind plain_kind(const char *text, size_t n)
{
    if (n == 0 || (n <= 4 && is_among(text, n, "~ null Null NULL "))) {
        return TREE_NULL;
    }
    if (n <= 5 && is_among(text, n, "true True TRUE false False FALSE ")) {
        return TREE_BOOLEAN;
    }
    return *text <= '9' && (is_decimal(text, n) || radix_of(text, n) != 0) ? TREE_NUMBER
                                                                           : TREE_STRING;
}

/* Returns the kind of node that a standard tag such as !!int demands. Returns `otherwise` for any
 * other tag, or for NULL. */
static enum tree_kind tag_kind(const char *tag, enum tree_kind otherwise)
{
    static const struct {
        const char *tag;
        enum tree_kind kind;
    } tags[] = {
        {YAML_NULL_TAG, TREE_NULL},    {YAML_BOOL_TAG, TREE_BOOLEAN}, {YAML_INT_TAG, TREE_NUMBER},
        {YAML_FLOAT_TAG, TREE_NUMBER}, {YAML_STR_TAG, TREE_STRING},   {YAML_SEQ_TAG, TREE_ARRAY},
        {YAML_MAP_TAG, TREE_OBJECT},
    };

    for (size_t i = 0; tag != NULL && i < sizeof(tags) / sizeof(*tags); i++) {
        if (strcmp(tag, tags[i].tag) == 0) {
            return tags[i].kind;
        }
    }
    return otherwise;
}

static bool debris_check(const struct reader *reader, const struct tree_node *node)
{
    struct settings_format_error error = {0};

    return syntax_check_yaml_scalar(node->text, node->line, &error) ||
           tree_fail_syntax(reader->tree, &error, node->column);
}

static bool scalar_read(const struct reader *reader, struct value *value)
{
    const char *tag = (const char *)reader->event.data.scalar.tag;
    const bool is_plain = tag == NULL && reader->event.data.scalar.style == YAML_PLAIN_SCALAR_STYLE;
    const size_t n = reader->event.data.scalar.length;
    const char *text = tree_copy(reader->tree, (const char *)reader->event.data.scalar.value, n);
    struct tree_node *node = &value->node;

    if (text == NULL) {
        return false;
    }
    value->written = node->text = text;
    value->written_len = node->n = (uint32_t)n;
    node->n_nodes = 1;
    node->kind =
        is_plain || tag_kind(tag, TREE_STRING) != TREE_STRING ? plain_kind(text, n) : TREE_STRING;
    if (node->kind == TREE_STRING) {
        return !is_plain || debris_check(reader, node);
    }
    if (node->kind != TREE_NUMBER) {
        node->n = *text == 't' || *text == 'T';
        return true;
    }
    const unsigned radix = radix_of(text, n);
    return radix == 0 || radix_convert(reader, node, radix);
}

static int by_name(const void *left, const void *right)
{
    return strcmp(((const struct anchor *)left)->name, ((const struct anchor *)right)->name);
}

/* Registers an anchor whose value is still to be parsed. If the name exists already, later aliases
 * refer to the new definition. Returns NULL if out of memory. */
static struct anchor *anchor_define(struct reader *reader, const char *name)
{
    struct anchor *anchor = malloc(sizeof(*anchor)), **found = NULL;

    if (anchor != NULL && (anchor->name = tree_copy(reader->tree, name, strlen(name))) != NULL) {
        found = tsearch(anchor, &reader->anchors, by_name);
    }
    if (found == NULL || *found != anchor) {
        free(anchor);
    }
    if (found == NULL) {
        tree_fail_memory(reader->tree);
        return NULL;
    }
    (*found)->is_complete = false;
    return *found;
}

static bool alias_read(const struct reader *reader, size_t depth, struct value *value)
{
    const struct anchor wanted = {.name = (const char *)reader->event.data.alias.anchor};
    struct anchor *const *found = tfind(&wanted, &reader->anchors, by_name);
    const struct tree_node place = value->node;

    if (found == NULL || !(*found)->is_complete) {
        return fail_at(reader, &place,
                       found == NULL
                           ? "this alias has no anchor before it; quote a value that begins with *"
                           : "this alias refers to a value that contains it");
    }
    *value = (*found)->value;
    value->node.line = place.line;
    value->node.column = place.column;
    return depth + value->node.height <= TREE_DEPTH_MAX || fail_at(reader, &place, TREE_TOO_DEEP);
}

/* Applies a merge key (<<): pushes the members of a mapping, or of a list of mappings, as inherited
 * members. */
static bool merge(const struct reader *reader, const struct tree_node *value)
{
    const bool is_list = value->kind == TREE_ARRAY;

    for (size_t i = 0; i < (is_list ? value->n : 1); i++) {
        const struct tree_node *source = is_list ? &value->members[i] : value;
        if (source->kind != TREE_OBJECT) {
            return fail_at(reader, value, "the merge key << takes a mapping or a list of mappings");
        }
        for (size_t k = 0; k < source->n; k++) {
            struct tree_node member = source->members[k];
            member.is_inherited = true;
            if (!tree_count(reader->tree, 1 + member.name_len / NAME_NODE_BYTES) ||
                !tree_push(reader->tree, &member)) {
                return false;
            }
        }
    }
    return true;
}

static bool value_read(struct reader *reader, size_t depth, struct value *ret_value);

/* Reads a value, and counts it against TREE_NODES_MAX. An alias counts with its whole subtree. Any
 * other value counts as one node, because its members were counted when they were read. */
static bool member_read(struct reader *reader, size_t depth, struct value *ret_value)
{
    const bool is_alias = reader->event.type == YAML_ALIAS_EVENT;

    return value_read(reader, depth, ret_value) &&
           tree_count(reader->tree, is_alias ? ret_value->node.n_nodes : 1);
}

static bool pair_read(struct reader *reader, size_t depth, bool *has_merged)
{
    const yaml_event_t *event = &reader->event;
    const bool is_merge = event->type == YAML_SCALAR_EVENT && event->data.scalar.plain_implicit &&
                          strcmp((const char *)event->data.scalar.value, "<<") == 0;
    struct value name, value;

    if (!value_read(reader, depth, &name)) {
        return false;
    }
    if (name.written == NULL) {
        return fail_at(reader, &name.node,
                       "a name cannot be a list or mapping; quote a value that begins with {{");
    }
    if (is_merge && *has_merged) {
        /* Reject a second merge key, because parsers disagree on which one wins. */
        return fail_at(reader, &name.node, "duplicate merge key; write <<: [*first, *second]");
    }
    if (!tree_count(reader->tree, name.written_len / NAME_NODE_BYTES) || !event_next(reader) ||
        !member_read(reader, depth, &value)) {
        return false;
    }
    *has_merged |= is_merge;
    value.node.name = name.written;
    value.node.name_len = (uint32_t)name.written_len;
    value.node.line = name.node.line;
    value.node.column = name.node.column;
    if (is_merge) {
        return merge(reader, &value.node);
    }
    return tree_push(reader->tree, &value.node);
}

static bool collection_read(struct reader *reader, size_t depth, struct tree_node *node)
{
    const size_t first = reader->tree->n_open;
    bool has_merged = false;

    if (depth == TREE_DEPTH_MAX) {
        return fail_at(reader, node, TREE_TOO_DEEP);
    }
    node->kind = reader->event.type == YAML_MAPPING_START_EVENT ? TREE_OBJECT : TREE_ARRAY;
    while (event_next(reader)) {
        struct value item;
        if (reader->event.type == YAML_MAPPING_END_EVENT ||
            reader->event.type == YAML_SEQUENCE_END_EVENT) {
            return tree_close(reader->tree, first, node);
        }
        if (node->kind == TREE_OBJECT) {
            if (!pair_read(reader, depth + 1, &has_merged)) {
                return false;
            }
        } else if (!member_read(reader, depth + 1, &item) || !tree_push(reader->tree, &item.node)) {
            return false;
        }
    }
    return false;
}

/* Reads the value that begins at the current event. Afterwards the current event is the last event
 * of that value. */
static bool value_read(struct reader *reader, size_t depth, struct value *ret_value)
{
    const yaml_event_t *event = &reader->event;
    struct tree_node *node = &ret_value->node;
    struct anchor *anchor = NULL;

    *ret_value = (struct value){.node = {.line = (uint32_t)event->start_mark.line + 1,
                                         .column = (uint32_t)event->start_mark.column + 1}};
    if (event->type == YAML_ALIAS_EVENT) {
        return alias_read(reader, depth, ret_value);
    }
    /* `data.scalar` also works for sequences and mappings: all three structs of the union begin
     * with `anchor` and `tag`. */
    const char *name = (const char *)event->data.scalar.anchor;
    const enum tree_kind wanted = tag_kind((const char *)event->data.scalar.tag, TREE_KINDS);
    if (name != NULL) {
        anchor = anchor_define(reader, name);
        if (anchor == NULL) {
            return false;
        }
    }
    if (event->type == YAML_SCALAR_EVENT) {
        if (!scalar_read(reader, ret_value)) {
            return false;
        }
    } else if (!collection_read(reader, depth, node)) {
        return false;
    }
    if (anchor != NULL && !anchor->is_complete) {
        anchor->value = *ret_value;
        anchor->is_complete = true;
    }
    return wanted == TREE_KINDS || wanted == node->kind ||
           fail_at(reader, node, "this value does not have the type that its tag names");
}

/* Reads all documents of the stream. Skips empty documents, as after a final "---". If no document
 * remains, the result is a single null. */
static bool stream_read(struct reader *reader)
{
    struct tree *tree = reader->tree;

    while (event_next(reader)) {
        struct value root;
        if (reader->event.type == YAML_STREAM_END_EVENT) {
            return tree->n_open > 0 || tree_push(tree, &(struct tree_node){.kind = TREE_NULL});
        }
        if (reader->event.type != YAML_DOCUMENT_START_EVENT) {
            continue;
        }
        tdestroy(reader->anchors, free);
        reader->anchors = NULL;
        if (!event_next(reader) || !member_read(reader, 0, &root) ||
            ((root.node.kind != TREE_NULL || root.written_len > 0) &&
             !tree_push(tree, &root.node))) {
            break;
        }
    }
    return false;
}

static bool text_read(struct tree *tree, const char *text)
{
    struct reader reader = {.tree = tree, .text = text, .seen = text};

    if (!yaml_parser_initialize(&reader.parser)) {
        return tree_fail_memory(tree);
    }
    yaml_parser_set_input_string(&reader.parser, (const unsigned char *)text, strlen(text));
    const bool ok = stream_read(&reader);
    tdestroy(reader.anchors, free);
    yaml_event_delete(&reader.event);
    yaml_parser_delete(&reader.parser);
    return ok;
}

bool tree_read_yaml(struct tree *tree, const char *bytes, size_t n)
{
    struct settings_format_error error = {0};
    struct text text = {0};
    bool ok;

    if (syntax_file_decode(bytes, n, false, &text, &error) &&
        syntax_check_yaml_directives(text.bytes, &error)) {
        ok = text_read(tree, text.bytes);
    } else {
        ok = tree_fail_syntax(tree, &error, 0);
    }
    free(text.bytes);
    return ok;
}
