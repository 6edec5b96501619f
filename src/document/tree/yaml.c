/* Parses YAML into a tree (see parse_tree.h), using libyaml's events. Supports anchors, aliases and
 * merge keys. Scalars keep their text, and are not converted to numbers or booleans. */
#include "document/tree/parse_tree.h"
#include "document/tree/ruby_code.h"

#include <search.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <yaml.h>

#define STANDARD_TAGS "tag:yaml.org,2002:"

struct anchor {
    const char *name;
    /* NULL while the node is being parsed, so that an alias cannot create a cycle. */
    const struct parse_tree_node *node;
};

struct reader {
    struct parse_tree *parse_tree;
    /* The cursor stays at the start of the text, but its `line` is updated to that of the current
     * event. */
    struct syntax_cursor *cursor;
    yaml_parser_t parser;
    yaml_event_t event;
    struct ruby_code_scan code;
    bool is_in_flow; /* The current event lies inside [] or {} */
    void *anchors;   /* The root of a tsearch() tree of struct anchor */
};

static bool event_next(struct reader *reader)
{
    yaml_event_delete(&reader->event);
    if (!yaml_parser_parse(&reader->parser, &reader->event)) {
        return syntax_fail_yaml(reader->cursor->error, &reader->parser, reader->cursor->at);
    }
    reader->cursor->line = reader->event.start_mark.line + 1;
    return !reader->parse_tree->is_file ||
           ruby_code_check(&reader->code, &reader->event, reader->cursor->error);
}

static int by_name(const void *left, const void *right)
{
    return strcmp(((const struct anchor *)left)->name, ((const struct anchor *)right)->name);
}

/* Registers an anchor, whose node the caller sets later. If the name is already defined, the new
 * definition replaces the old one for all later aliases. Returns NULL if out of memory. */
static struct anchor *anchor_define(struct reader *reader, const char *name)
{
    const size_t size = strlen(name) + 1;
    struct anchor *anchor = malloc(sizeof(*anchor) + size), **found = NULL;

    if (anchor != NULL) {
        anchor->name = memcpy(anchor + 1, name, size);
        found = tsearch(anchor, &reader->anchors, by_name);
    }
    if (found == NULL || *found != anchor) {
        free(anchor);
    }
    if (found == NULL) {
        syntax_fail_memory(reader->cursor->error);
        return NULL;
    }
    (*found)->node = NULL;
    return *found;
}

static const struct parse_tree_node *alias_read(const struct reader *reader)
{
    const struct anchor wanted = {.name = (const char *)reader->event.data.alias.anchor};
    struct anchor *const *found = tfind(&wanted, &reader->anchors, by_name);

    if (found == NULL || (*found)->node == NULL) {
        syntax_fail(reader->cursor->error, reader->cursor->line, "%s",
                    found == NULL
                        ? "this alias has no anchor before it; quote a value that begins with *"
                        : "this alias refers to a value that contains it");
        return NULL;
    }
    return (*found)->node;
}

/* Accepts only YAML's standard type tags. Other tags, such as !include or !vault, ask for
 * processing, so dropping them would change the file's meaning. */
static bool tag_check(const struct reader *reader, const char *tag)
{
    static const char *const known[] = {"str",       "int", "float", "bool", "null",
                                        "timestamp", "seq", "map",   "merge"};
    const size_t n = strlen(STANDARD_TAGS);

    for (size_t i = 0; i < sizeof(known) / sizeof(*known); i++) {
        if (strncmp(tag, STANDARD_TAGS, n) == 0 && strcmp(tag + n, known[i]) == 0) {
            return true;
        }
    }
    return syntax_fail(
        reader->cursor->error, reader->cursor->line,
        "this tag is not supported in a file that is split into keys. To keep the tag, store the "
        "file as one value; quote a value that begins with ! only if it is plain text");
}

static bool is_marked_as_string(const yaml_event_t *scalar)
{
    const char *tag = (const char *)scalar->data.scalar.tag;

    return tag != NULL ? strcmp(tag, YAML_STR_TAG) == 0
                       : scalar->data.scalar.style != YAML_PLAIN_SCALAR_STYLE;
}

static enum parse_tree_kind plain_kind(const char *text, size_t n)
{
    if (parse_tree_word(text, n) != NULL) {
        return PARSE_TREE_WORD;
    }
    return parse_tree_literal_length(text) == n ? PARSE_TREE_LITERAL : PARSE_TREE_STRING;
}

static enum quoting quoting_of(yaml_scalar_style_t style)
{
    if (style == YAML_LITERAL_SCALAR_STYLE || style == YAML_FOLDED_SCALAR_STYLE) {
        return QUOTING_BLOCK;
    }
    return style == YAML_SINGLE_QUOTED_SCALAR_STYLE ? QUOTING_SINGLE : QUOTING_DEFAULT;
}

static const struct parse_tree_node *scalar_read(const struct reader *reader)
{
    const char *text = (const char *)reader->event.data.scalar.value;
    const size_t n = reader->event.data.scalar.length;
    struct parse_tree_node *node;

    if (is_marked_as_string(&reader->event)) {
        node = parse_tree_node_new(reader->parse_tree, PARSE_TREE_STRING, text, n);
        if (node != NULL && quoting_has_placeholder(text, n)) {
            node->quoting = quoting_of(reader->event.data.scalar.style);
        }
        return node;
    }
    const char *tag = (const char *)reader->event.data.scalar.tag;
    if (!syntax_check_yaml_scalar(text, reader->cursor->line, reader->cursor->error)) {
        return NULL;
    }
    node = parse_tree_node_new(reader->parse_tree, plain_kind(text, n), text, n);
    if (node != NULL) {
        node->is_bare = true;
        if (reader->is_in_flow && quoting_has_placeholder(text, n)) {
            node->quoting = QUOTING_FLOW;
        }
        node->lacks_tag = tag != NULL && strcmp(tag, YAML_FLOAT_TAG) == 0 &&
                          strspn(text, "+-" SYNTAX_DIGITS) == n;
    }
    return node;
}

/* Applies a merge key (<<): adds the members of `value`, a mapping or a list of mappings, to
 * `object`. */
static bool merge(const struct reader *reader, struct parse_tree_node *object,
                  const struct parse_tree_node *value)
{
    const bool is_list = value->kind == PARSE_TREE_ARRAY;

    for (size_t i = 0; i < (is_list ? value->n_members : 1); i++) {
        const struct parse_tree_node *source = is_list ? value->members[i].value : value;
        if (source->kind != PARSE_TREE_OBJECT) {
            return syntax_fail(reader->cursor->error, reader->cursor->line,
                               "the merge key << takes a mapping or a list of mappings");
        }
        for (size_t k = 0; k < source->n_members; k++) {
            struct parse_tree_member member = source->members[k];
            member.is_inherited = true;
            if (!parse_tree_add(reader->parse_tree, object, member)) {
                return false;
            }
        }
    }
    return true;
}

static const struct parse_tree_node *node_read(struct reader *reader, size_t depth);

static bool members_read(struct reader *reader, struct parse_tree_node *parent, size_t depth)
{
    const yaml_event_t *event = &reader->event;
    size_t merges = 0;

    while (event_next(reader)) {
        if (event->type == YAML_MAPPING_END_EVENT || event->type == YAML_SEQUENCE_END_EVENT) {
            return parse_tree_close(reader->parse_tree, parent);
        }
        const size_t line = reader->cursor->line;
        struct parse_tree_member member = {0};
        bool is_merge = false;
        if (parent->kind == PARSE_TREE_OBJECT) {
            is_merge = event->type == YAML_SCALAR_EVENT && !is_marked_as_string(event) &&
                       strcmp((const char *)event->data.scalar.value, "<<") == 0;
            if ((member.name = node_read(reader, depth + 1)) == NULL || !event_next(reader)) {
                return false;
            }
            if (member.name->kind == PARSE_TREE_ARRAY || member.name->kind == PARSE_TREE_OBJECT) {
                return syntax_fail(
                    reader->cursor->error, line,
                    "a name cannot be a list or mapping; quote a value that begins with {{");
            }
        }
        if (is_merge && ++merges > 1) { /* Parsers disagree on which merge key wins */
            return syntax_fail(reader->cursor->error, line,
                               "duplicate merge key; write <<: [*first, *second]");
        }
        member.value = node_read(reader, depth + 1);
        if (member.value == NULL) {
            return false;
        }
        if (is_merge) {
            if (!merge(reader, parent, member.value)) {
                return false;
            }
        } else if (!parse_tree_add(reader->parse_tree, parent, member)) {
            return false;
        }
    }
    return false;
}

static const struct parse_tree_node *collection_read(struct reader *reader, size_t depth)
{
    const bool is_mapping = reader->event.type == YAML_MAPPING_START_EVENT;
    struct parse_tree_node *node = parse_tree_node_new(
        reader->parse_tree, is_mapping ? PARSE_TREE_OBJECT : PARSE_TREE_ARRAY, "", 0);
    const bool was_in_flow = reader->is_in_flow;

    reader->is_in_flow = is_mapping
                             ? reader->event.data.mapping_start.style == YAML_FLOW_MAPPING_STYLE
                             : reader->event.data.sequence_start.style == YAML_FLOW_SEQUENCE_STYLE;
    if (node == NULL || !members_read(reader, node, depth)) {
        return NULL;
    }
    reader->is_in_flow = was_in_flow;
    return node;
}

/* Parses the node that begins at the current event, and stops at the node's last event. Returns
 * NULL on an error. */
static const struct parse_tree_node *node_read(struct reader *reader, size_t depth)
{
    if (reader->event.type == YAML_ALIAS_EVENT) {
        return alias_read(reader);
    }
    /* `data.scalar` is also valid for sequences and mappings: their events begin with the same two
     * fields. */
    const char *name = (const char *)reader->event.data.scalar.anchor;
    const char *tag = (const char *)reader->event.data.scalar.tag;
    struct anchor *anchor = NULL;
    if (!parse_tree_check_depth(reader->parse_tree, depth) ||
        (tag != NULL && !tag_check(reader, tag)) ||
        (name != NULL && (anchor = anchor_define(reader, name)) == NULL)) {
        return NULL;
    }
    const struct parse_tree_node *node;
    if (reader->event.type == YAML_SCALAR_EVENT) {
        node = scalar_read(reader);
    } else {
        node = collection_read(reader, depth);
    }
    if (anchor != NULL && anchor->node == NULL) {
        anchor->node = node;
    }
    return node;
}

/* Adds a YAML document to the root. The members of the first document become the root's own
 * members. Each later document becomes one member, named "---2", "---3" and so on. */
static bool document_add(struct parse_tree *parse_tree, struct parse_tree_node *root,
                         const struct parse_tree_node *document, size_t number)
{
    if (number > 1) {
        char text[32];
        const int n = snprintf(text, sizeof(text), "---%zu", number);
        const struct parse_tree_node *name =
            parse_tree_node_new(parse_tree, PARSE_TREE_STRING, text, (size_t)n);
        return name != NULL &&
               parse_tree_add(parse_tree, root,
                              (struct parse_tree_member){.name = name, .value = document});
    }
    for (size_t i = 0; i < document->n_members; i++) {
        const struct parse_tree_node *name = document->members[i].name;
        if (syntax_document(name->text, name->text_len) != 0) {
            return syntax_fail(parse_tree->cursor->error, name->line,
                               "the name %s is reserved for a further document", name->text);
        }
        if (!parse_tree_add(parse_tree, root, document->members[i])) {
            return false;
        }
    }
    return true;
}

/* Parses all documents into one root object. Empty documents, such as after a trailing ---, are
 * skipped. If a document is not a mapping, only that document is returned. Returns NULL on an
 * error. */
static const struct parse_tree_node *stream_read(struct reader *reader)
{
    struct parse_tree_node *root =
        parse_tree_node_new(reader->parse_tree, PARSE_TREE_OBJECT, "", 0);
    size_t n_documents = 0;

    while (root != NULL && event_next(reader)) {
        if (reader->event.type == YAML_STREAM_END_EVENT) {
            return root;
        }
        if (reader->event.type != YAML_DOCUMENT_START_EVENT) {
            continue;
        }
        if (!event_next(reader)) {
            break;
        }
        const struct parse_tree_node *node = node_read(reader, 0);
        if (node == NULL) {
            break;
        }
        if (node->kind == PARSE_TREE_WORD && node->text_len == 0) {
            continue;
        }
        if (node->kind != PARSE_TREE_OBJECT) {
            return node;
        }
        if (node->n_members > 0 && !document_add(reader->parse_tree, root, node, ++n_documents)) {
            break;
        }
    }
    return NULL;
}

/* Counts the names of the node that begins at the current event, and stops at its last event. A list
 * or an alias counts as one value. Returns false on an error, and at one name too many. */
static bool node_count(struct reader *reader, size_t depth)
{
    struct parse_tree *parse_tree = reader->parse_tree;
    const yaml_event_t *event = &reader->event;
    const bool is_mapping = event->type == YAML_MAPPING_START_EVENT;
    const size_t n_outside = parse_tree->n_values;

    if (!is_mapping && event->type != YAML_SEQUENCE_START_EVENT) {
        return true;
    }
    while (parse_tree_check_depth(parse_tree, depth) && event_next(reader)) {
        if (event->type == YAML_MAPPING_END_EVENT || event->type == YAML_SEQUENCE_END_EVENT) {
            return true;
        }
        if (is_mapping && (!node_count(reader, depth + 1) || !event_next(reader))) {
            return false;
        }
        const size_t n_before = parse_tree->n_values;
        if (!node_count(reader, depth + 1)) {
            return false;
        }
        if (!is_mapping) {
            parse_tree->n_values = n_outside;
        } else if (parse_tree->n_values == n_before &&
                   ++parse_tree->n_values > SETTINGS_NAMES_MAX) {
            return syntax_fail_names(reader->cursor->error, reader->cursor->line,
                                     SETTINGS_NAMES_MAX);
        }
    }
    return false;
}

/* Counts the names of all documents. Returns an empty object, or NULL on an error. */
static const struct parse_tree_node *stream_count(struct reader *reader)
{
    while (event_next(reader) && node_count(reader, 0)) {
        if (reader->event.type == YAML_STREAM_END_EVENT) {
            return parse_tree_node_new(reader->parse_tree, PARSE_TREE_OBJECT, "", 0);
        }
    }
    return NULL;
}

const struct parse_tree_node *parse_tree_from_yaml(struct parse_tree *parse_tree)
{
    struct reader reader = {.parse_tree = parse_tree, .cursor = parse_tree->cursor};
    const char *text = reader.cursor->at;

    if (!syntax_check_yaml_directives(text, reader.cursor->error)) {
        return NULL;
    }
    if (!yaml_parser_initialize(&reader.parser)) {
        syntax_fail_memory(reader.cursor->error);
        return NULL;
    }
    reader.code = ruby_code_scan_begin(text);
    yaml_parser_set_input_string(&reader.parser, (const unsigned char *)text, strlen(text));
    const struct parse_tree_node *root;
    if (parse_tree->only_counts) {
        root = stream_count(&reader);
    } else {
        root = stream_read(&reader);
    }
    tdestroy(reader.anchors, free);
    yaml_event_delete(&reader.event);
    yaml_parser_delete(&reader.parser);
    return root;
}

bool document_read_yaml(struct syntax_cursor *cursor, struct settings *settings)
{
    const char *text = cursor->at;
    char *message = cursor->error->message;

    if (parse_tree_read(parse_tree_from_yaml, cursor, settings)) {
        return true;
    }
    /* Many files with Ruby code are valid YAML only after the code has run. */
    if (ruby_code_has_any(text, strlen(text), "%") && strstr(message, "as one value") == NULL) {
        const size_t n = strlen(message);
        snprintf(message + n, sizeof(cursor->error->message) - n,
                 "; if Ruby code is the cause, store the file as one value: tierkv put KEY < FILE");
    }
    return false;
}
