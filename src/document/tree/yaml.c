/* Builds a tree from libyaml's events, with one root for each document. Supports anchors, aliases
 * and merge keys. A bare scalar gets its kind by the core schema of YAML 1.2. tree.h defines "bare",
 * "weight" and the purposes. */
#include "base/number.h"
#include "document/flat/syntax.h"
#include "document/tree/quoting.h"
#include "document/tree/ruby_code.h"
#include "document/tree/scalar.h"

#include <assert.h>
#include <search.h>
#include <stdlib.h>
#include <yaml.h>

/* In TREE_CHECK, a mapping key weighs one value per NAME_NODE_BYTES of its length. Aliases and merge
 * keys can repeat a long key in a few bytes of input, but each repetition costs time when the keys
 * are sorted. */
#define NAME_NODE_BYTES  256
#define RADIX_DIGITS_MAX 256 /* The most digits that a hexadecimal or octal number may have */
#define STANDARD_TAGS    "tag:yaml.org,2002:"

struct anchor {
    const char *name;
    bool is_complete; /* False while the value is being parsed, so that it cannot contain itself */
    struct tree_node node;
};

/* A standard tag, and the kind of value that it demands. TREE_KINDS stands for any kind. */
struct tag {
    const char *name;
    enum tree_kind kind;
};

struct reader {
    struct tree *tree;
    const char *text;
    yaml_parser_t parser;
    yaml_event_t event;
    struct settings_format_error error; /* The error of a helper, for tree_fail_syntax() */
    struct ruby_code_scan code;
    bool is_in_flow; /* The current event lies inside [] or {} */
    void *anchors;   /* A tsearch() tree of struct anchor, by name */
    /* The position in the text up to which tabs_search() has scanned. */
    const char *seen;
    size_t seen_line, seen_column;
};

static bool fail_at(const struct reader *reader, const struct tree_node *node, const char *message)
{
    (void)tree_fail(reader->tree, node->line, node->column, "%s", message);
    return false;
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
    yaml_event_delete(&reader->event);
    if (!yaml_parser_parse(&reader->parser, &reader->event)) {
        syntax_fail_yaml(&reader->error, &reader->parser, reader->text);
        return tree_fail_syntax(reader->tree, &reader->error, 0);
    }
    if (reader->tree->tell != NULL) {
        warn_about_event(reader);
    }
    return reader->tree->purpose != TREE_IMPORT ||
           ruby_code_check(&reader->code, &reader->event, &reader->error) ||
           tree_fail_syntax(reader->tree, &reader->error, 0);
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

/* Returns the standard tag with this name, or NULL. `name` may be NULL. */
static const struct tag *tag_find(const char *name)
{
    static const struct tag tags[] = {
        {YAML_NULL_TAG, TREE_NULL},          {YAML_BOOL_TAG, TREE_BOOLEAN},
        {YAML_INT_TAG, TREE_NUMBER},         {YAML_FLOAT_TAG, TREE_NUMBER},
        {YAML_STR_TAG, TREE_STRING},         {YAML_SEQ_TAG, TREE_ARRAY},
        {YAML_MAP_TAG, TREE_OBJECT},         {YAML_TIMESTAMP_TAG, TREE_KINDS},
        {STANDARD_TAGS "merge", TREE_KINDS},
    };

    for (size_t i = 0; name != NULL && i < sizeof(tags) / sizeof(*tags); i++) {
        if (strcmp(name, tags[i].name) == 0) {
            return &tags[i];
        }
    }
    return NULL;
}

/* Whether the current scalar counts as bare. A tag overrides the quotes. In TREE_CHECK, a tag that
 * demands no kind, such as !Ref, makes a string. */
static bool is_bare(const struct reader *reader, const struct tag *tag)
{
    if (reader->event.data.scalar.tag == NULL) {
        return reader->event.data.scalar.style == YAML_PLAIN_SCALAR_STYLE;
    }
    return tag != NULL && tag->kind != TREE_STRING &&
           (tag->kind != TREE_KINDS || reader->tree->purpose != TREE_CHECK);
}

/* Returns the quoting of the current scalar, which has a placeholder. */
static enum quoting quoting_of(const struct reader *reader, const struct tree_node *node)
{
    const yaml_scalar_style_t style = reader->event.data.scalar.style;

    if (node->is_bare) {
        return reader->is_in_flow ? QUOTING_FLOW : QUOTING_DEFAULT;
    }
    if (style == YAML_LITERAL_SCALAR_STYLE || style == YAML_FOLDED_SCALAR_STYLE) {
        return QUOTING_BLOCK;
    }
    return style == YAML_SINGLE_QUOTED_SCALAR_STYLE ? QUOTING_SINGLE : QUOTING_DEFAULT;
}

/* Reads the current scalar. Its written text also becomes its name, for use as a mapping key. */
static bool scalar_read(struct reader *reader, const struct tag *tag, struct tree_node *node)
{
    struct tree *tree = reader->tree;
    const size_t n = reader->event.data.scalar.length;
    const char *text = tree_copy(tree, (const char *)reader->event.data.scalar.value, n);

    if (text == NULL) {
        return false;
    }
    node->name = node->text = text;
    node->name_len = node->n = (uint32_t)n;
    node->weight = tree_own_weight(tree, n);
    node->is_bare = is_bare(reader, tag);
    node->kind = node->is_bare ? scalar_yaml_kind(text, n) : TREE_STRING;
    if (node->is_bare && node->kind == TREE_STRING &&
        !syntax_check_yaml_scalar(text, node->line, &reader->error)) {
        return tree_fail_syntax(tree, &reader->error, node->column);
    }
    if (tree->purpose == TREE_CHECK) {
        const unsigned radix = node->kind == TREE_NUMBER ? scalar_yaml_radix(text, n) : 0;
        return radix == 0 || radix_convert(reader, node, radix);
    }
    node->quoting = quoting_has_placeholder(text, n) ? quoting_of(reader, node) : QUOTING_DEFAULT;
    node->lacks_tag = tag != NULL && strcmp(tag->name, YAML_FLOAT_TAG) == 0 &&
                      strspn(text, "+-" SYNTAX_DIGITS) == n;
    return true;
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

static bool alias_read(const struct reader *reader, size_t depth, struct tree_node *node)
{
    const struct anchor wanted = {.name = (const char *)reader->event.data.alias.anchor};
    struct anchor *const *found = tfind(&wanted, &reader->anchors, by_name);
    const struct tree_node place = *node;

    if (found == NULL || !(*found)->is_complete) {
        return fail_at(reader, &place,
                       found == NULL
                           ? "this alias has no anchor before it; quote a value that begins with *"
                           : "this alias refers to a value that contains it");
    }
    *node = (*found)->node;
    node->line = place.line;
    node->column = place.column;
    return tree_depth_check(reader->tree, depth + node->height, node);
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
            if (!tree_count(reader->tree, 1 + member.name_len / NAME_NODE_BYTES, value->line) ||
                !tree_push(reader->tree, &member)) {
                return false;
            }
        }
    }
    return true;
}

static bool value_read(struct reader *reader, size_t depth, struct tree_node *ret_node);

/* Reads a value, and adds it to the tree's weight. The members of an array or object were added when
 * they were read, unless it is an alias. */
static bool member_read(struct reader *reader, size_t depth, struct tree_node *ret_node)
{
    const bool is_whole =
        reader->event.type == YAML_ALIAS_EVENT || reader->event.type == YAML_SCALAR_EVENT;

    return value_read(reader, depth, ret_node) &&
           tree_count(reader->tree, is_whole ? ret_node->weight : tree_own_weight(reader->tree, 0),
                      ret_node->line);
}

static bool is_merge_key(const struct reader *reader)
{
    const yaml_event_t *event = &reader->event;

    if (event->type != YAML_SCALAR_EVENT || reader->tree->only_counts ||
        strcmp((const char *)event->data.scalar.value, "<<") != 0) {
        return false;
    }
    if (reader->tree->purpose == TREE_CHECK) {
        return event->data.scalar.plain_implicit;
    }
    return is_bare(reader, tag_find((const char *)event->data.scalar.tag));
}

/* Reads a mapping key with its value. */
static bool pair_read(struct reader *reader, size_t depth, struct tree_node *ret_member)
{
    const bool is_check = reader->tree->purpose == TREE_CHECK;
    struct tree_node key;

    if (!value_read(reader, depth, &key)) {
        return false;
    }
    if (key.kind >= TREE_ARRAY) {
        return fail_at(reader, &key,
                       "a name cannot be a list or mapping; quote a value that begins with {{");
    }
    const uint64_t weight = is_check ? key.name_len / NAME_NODE_BYTES : key.name_len;
    if (!tree_count(reader->tree, weight, key.line) || !event_next(reader) ||
        !member_read(reader, depth, ret_member)) {
        return false;
    }
    ret_member->name = key.name;
    ret_member->name_len = key.name_len;
    ret_member->has_bare_name = key.is_bare;
    ret_member->name_quoting = key.quoting;
    ret_member->line = key.line;
    ret_member->column = key.column;
    /* A check sorts the names below an alias only once, but an import writes them each time. */
    ret_member->weight += is_check ? 0 : weight;
    return true;
}

/* Reads the member of `parent` that begins at the current event, and adds it to the tree. */
static bool member_add(struct reader *reader, const struct tree_node *parent, size_t depth,
                       bool *has_merged)
{
    const struct tree_point before = tree_point(reader->tree);
    struct tree_node member;

    if (parent->kind == TREE_ARRAY) {
        return member_read(reader, depth, &member) &&
               tree_add(reader->tree, parent, &member, &before);
    }
    const bool is_merge = is_merge_key(reader);
    if (!pair_read(reader, depth, &member)) {
        return false;
    }
    if (!is_merge) {
        return tree_add(reader->tree, parent, &member, &before);
    }
    if (*has_merged) { /* Parsers disagree on which merge key wins */
        return fail_at(reader, &member, "duplicate merge key; write <<: [*first, *second]");
    }
    *has_merged = true;
    return merge(reader, &member);
}

static bool collection_read(struct reader *reader, size_t depth, struct tree_node *node)
{
    const yaml_event_t *event = &reader->event;
    const size_t first = reader->tree->n_open;
    const bool was_in_flow = reader->is_in_flow;
    bool has_merged = false;

    assert(event->type == YAML_MAPPING_START_EVENT || event->type == YAML_SEQUENCE_START_EVENT);
    if (!tree_depth_check(reader->tree, depth + 1, node)) {
        return false;
    }
    node->kind = event->type == YAML_MAPPING_START_EVENT ? TREE_OBJECT : TREE_ARRAY;
    reader->is_in_flow = node->kind == TREE_OBJECT
                             ? event->data.mapping_start.style == YAML_FLOW_MAPPING_STYLE
                             : event->data.sequence_start.style == YAML_FLOW_SEQUENCE_STYLE;
    while (event_next(reader)) {
        if (event->type == YAML_MAPPING_END_EVENT || event->type == YAML_SEQUENCE_END_EVENT) {
            reader->is_in_flow = was_in_flow;
            return tree_close(reader->tree, first, node);
        }
        if (!member_add(reader, node, depth + 1, &has_merged)) {
            break;
        }
    }
    return false;
}

/* Reads the value that begins at the current event. Afterwards the current event is the last event
 * of that value. A tree that only counts has no anchors, and takes each alias for null. */
static bool value_read(struct reader *reader, size_t depth, struct tree_node *ret_node)
{
    const struct tree *tree = reader->tree;
    const yaml_event_t *event = &reader->event;
    struct anchor *anchor = NULL;

    *ret_node = (struct tree_node){.line = (uint32_t)event->start_mark.line + 1,
                                   .column = (uint32_t)event->start_mark.column + 1};
    if (event->type == YAML_ALIAS_EVENT) {
        return tree->only_counts || alias_read(reader, depth, ret_node);
    }
    /* `data.scalar` also works for sequences and mappings: all three structs of the union begin
     * with `anchor` and `tag`. */
    const char *name = (const char *)event->data.scalar.anchor;
    const struct tag *tag = tag_find((const char *)event->data.scalar.tag);
    /* Other tags, such as !include or !vault, ask for processing, so dropping them would change the
     * file's meaning. */
    if (tree->purpose != TREE_CHECK && event->data.scalar.tag != NULL && tag == NULL) {
        return fail_at(reader, ret_node,
                       "this tag is not supported in a file that is split into keys. To keep the "
                       "tag, store the file as one value; quote a value that begins with ! only if "
                       "it is plain text");
    }
    if (name != NULL && !tree->only_counts) {
        anchor = anchor_define(reader, name);
        if (anchor == NULL) {
            return false;
        }
    }
    if (event->type == YAML_SCALAR_EVENT) {
        if (!scalar_read(reader, tag, ret_node)) {
            return false;
        }
    } else if (!collection_read(reader, depth, ret_node)) {
        return false;
    }
    if (anchor != NULL && !anchor->is_complete) {
        anchor->node = *ret_node;
        anchor->is_complete = true;
    }
    return tree->purpose != TREE_CHECK || tag == NULL || tag->kind == TREE_KINDS ||
           tag->kind == ret_node->kind ||
           fail_at(reader, ret_node, "this value does not have the type that its tag names");
}

/* Reads all documents of the stream. Skips empty documents, as after a final "---". If no document
 * remains, the result is a single null without text. In TREE_CHECK, an anchor ends with its document.
 * The other purposes stop after a document that is no mapping, because it cannot be split. */
static bool stream_read(struct reader *reader)
{
    struct tree *tree = reader->tree;

    while (event_next(reader)) {
        struct tree_node root;
        if (reader->event.type == YAML_STREAM_END_EVENT) {
            return tree->n_open > 0 ||
                   tree_push(tree, &(struct tree_node){.kind = TREE_NULL, .text = ""});
        }
        if (reader->event.type != YAML_DOCUMENT_START_EVENT) {
            continue;
        }
        if (tree->purpose == TREE_CHECK) {
            tdestroy(reader->anchors, free);
            reader->anchors = NULL;
        }
        if (!event_next(reader) || !member_read(reader, 0, &root)) {
            break;
        }
        const bool is_skipped = tree->only_counts || (root.kind == TREE_NULL && root.n == 0);
        if (!is_skipped && !tree_push(tree, &root)) {
            break;
        }
        if (!is_skipped && tree->purpose != TREE_CHECK && root.kind != TREE_OBJECT) {
            return true;
        }
    }
    return false;
}

static bool text_read(struct tree *tree, const char *text)
{
    struct reader reader = {.tree = tree, .text = text, .seen = text};

    if (!syntax_check_yaml_directives(text, &reader.error)) {
        return tree_fail_syntax(tree, &reader.error, 0);
    }
    if (!yaml_parser_initialize(&reader.parser)) {
        return tree_fail_memory(tree);
    }
    if (tree->purpose == TREE_IMPORT) {
        reader.code = ruby_code_scan_begin(text);
    }
    tree->text_bytes = strlen(text);
    yaml_parser_set_input_string(&reader.parser, (const unsigned char *)text, tree->text_bytes);
    const bool ok = stream_read(&reader);
    tdestroy(reader.anchors, free);
    yaml_event_delete(&reader.event);
    yaml_parser_delete(&reader.parser);
    return ok;
}

bool tree_read_yaml(struct tree *tree, const char *bytes, size_t n)
{
    struct settings_format_error error;
    struct text text = {0};
    bool ok;

    if (tree->purpose != TREE_CHECK) {
        return text_read(tree, bytes);
    }
    if (syntax_file_decode(bytes, n, false, &text, &error)) {
        ok = text_read(tree, text.bytes);
    } else {
        ok = tree_fail_syntax(tree, &error, 0);
    }
    free(text.bytes);
    return ok;
}
