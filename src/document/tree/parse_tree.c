/* Builds the parse tree of a JSON or YAML text, converts nodes to JSON text, and flattens a tree
 * into settings: {"a": {"b": 1}} becomes the setting a/b with the value 1. A setting's *shape* bits
 * record how its name and value were quoted and nested, so that an export can restore that. */
#include "document/tree/parse_tree.h"

#include "base/array.h"
#include "base/key.h"
#include "document/flat/format_flags.h"
#include "document/json/writer.h"
#include "document/tree/bare_text.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

/* With all aliases and nested names expanded, a file may take at most EXPANSION_BYTES plus
 * EXPANSION_FACTOR times its size. */
#define EXPANSION_BYTES  (32 << 20)
#define EXPANSION_FACTOR 64
#define NODE_BYTES       32 /* Added to each node's size, so that empty nodes count towards the limit */

#define YAML_NAME_BYTES_MAX 1024
/* With more slashes, the bits that describe a name may reach SETTING_BARE_NAMES. */
#define BARE_NAMES_SLASHES_MAX 9

struct parse_tree parse_tree_begin(struct syntax_cursor *cursor)
{
    const uint64_t bytes_max = EXPANSION_BYTES + EXPANSION_FACTOR * (uint64_t)strlen(cursor->at);

    return (struct parse_tree){
        .cursor = cursor, .bytes_max = bytes_max, .members_left = bytes_max / NODE_BYTES};
}

void parse_tree_free(struct parse_tree *parse_tree)
{
    parse_tree_drop(parse_tree, NULL);
}

void parse_tree_drop(struct parse_tree *parse_tree, const struct parse_tree_node *kept)
{
    while (parse_tree->newest != kept) {
        struct parse_tree_node *node = parse_tree->newest;
        parse_tree->newest = node->older;
        free(node->members);
        free(node);
    }
}

struct parse_tree_node *parse_tree_node_new(struct parse_tree *parse_tree,
                                            enum parse_tree_kind kind, const char *text, size_t n)
{
    struct parse_tree_node *node = malloc(sizeof(*node) + n + 1);

    if (node == NULL) {
        syntax_fail_memory(parse_tree->cursor->error);
        return NULL;
    }
    *node = (struct parse_tree_node){.kind = kind,
                                     .line = parse_tree->cursor->line,
                                     .expanded_bytes = NODE_BYTES + n,
                                     .expanded_settings = 1,
                                     .older = parse_tree->newest,
                                     .text_len = n};
    memcpy(node->text, n > 0 ? text : "", n);
    node->text[n] = '\0';
    parse_tree->newest = node;
    return node;
}

bool parse_tree_check_depth(const struct parse_tree *parse_tree, size_t depth)
{
    return depth <= PARSE_TREE_DEPTH_MAX ||
           syntax_fail(parse_tree->cursor->error, parse_tree->cursor->line,
                       "more than %d levels are nested", PARSE_TREE_DEPTH_MAX);
}

bool parse_tree_add(struct parse_tree *parse_tree, struct parse_tree_node *parent,
                    struct parse_tree_member member)
{
    const struct parse_tree_node *value = member.value;

    parent->lacks_tag |= value->lacks_tag;
    parent->expanded_bytes += value->expanded_bytes;
    if (member.name != NULL) {
        parent->expanded_bytes += (member.name->text_len + 1) * value->expanded_settings;
        parent->expanded_settings += value->expanded_settings;
    }
    if (parent->expanded_bytes > parse_tree->bytes_max || parse_tree->members_left-- == 0) {
        return syntax_fail(parse_tree->cursor->error, parse_tree->cursor->line,
                           "aliases or nested names expand beyond the limit of %zu MiB",
                           (size_t)(parse_tree->bytes_max >> 20));
    }
    if (!array_reserve(&parent->members, &parent->capacity, parent->n_members + 1)) {
        return syntax_fail_memory(parse_tree->cursor->error);
    }
    parent->members[parent->n_members++] = member;
    parent->height = value->height < parent->height ? parent->height : value->height + 1;
    return parse_tree_check_depth(parse_tree, parent->height);
}

static int by_name(const struct parse_tree_member *a, const struct parse_tree_member *b)
{
    return key_compare(a->name->text, a->name->text_len, b->name->text, b->name->text_len);
}

static int by_name_and_precedence(const void *left, const void *right)
{
    const struct parse_tree_member *a = *(struct parse_tree_member *const *)left;
    const struct parse_tree_member *b = *(struct parse_tree_member *const *)right;
    const int order = by_name(a, b), origin = a->is_inherited - b->is_inherited;

    return order != 0 ? order : origin != 0 ? origin : (a > b) - (a < b);
}

bool parse_tree_close(struct parse_tree *parse_tree, struct parse_tree_node *node)
{
    const size_t n = node->n_members;
    bool ok = true;

    if (node->kind != PARSE_TREE_OBJECT || n < 2) {
        return true;
    }
    struct parse_tree_member **sorted = calloc(n, sizeof(*sorted));
    if (sorted == NULL) {
        return syntax_fail_memory(parse_tree->cursor->error);
    }
    for (size_t i = 0; i < n; i++) {
        sorted[i] = &node->members[i];
    }
    qsort(sorted, n, sizeof(*sorted), by_name_and_precedence);
    for (size_t i = 1; ok && i < n; i++) {
        if (by_name(sorted[i - 1], sorted[i]) == 0) {
            const struct parse_tree_node *first = sorted[i - 1]->name, *again = sorted[i]->name;
            ok = sorted[i]->is_inherited ||
                 syntax_fail_duplicate(parse_tree->cursor->error, again->text, first->line,
                                       again->line);
            /* The member with precedence moves to the position where the name first appeared. A
             * NULL value marks the other position for removal. */
            struct parse_tree_member *winner = sorted[i - 1], *loser = sorted[i];
            sorted[i] = winner < loser ? winner : loser;
            *sorted[i] = *winner;
            (winner < loser ? loser : winner)->value = NULL;
        }
    }
    free(sorted);
    node->n_members = 0;
    for (size_t i = 0; i < n; i++) {
        if (node->members[i].value != NULL) {
            node->members[node->n_members++] = node->members[i];
        }
    }
    return ok;
}

size_t parse_tree_literal_length(const char *text)
{
    if (strncmp(text, "true", 4) == 0 || strncmp(text, "null", 4) == 0 ||
        strncmp(text, "false", 5) == 0) {
        return *text == 'f' ? 5 : 4;
    }
    const char *at = text + (*text == '-');
    size_t digits = *at == '0' ? 1 : strspn(at, SYNTAX_DIGITS);
    if (digits > 0 && at[digits] == '.') {
        at += digits + 1;
        digits = strspn(at, SYNTAX_DIGITS);
    }
    if (digits > 0 && (at[digits] == 'e' || at[digits] == 'E')) {
        at += digits + 1;
        at += *at == '+' || *at == '-';
        digits = strspn(at, SYNTAX_DIGITS);
    }
    return digits > 0 ? (size_t)(at - text) + digits : 0;
}

const char *parse_tree_word(const char *text, size_t n)
{
    static const char *const words[] = {"", "~", "Null", "NULL", "True", "TRUE", "False", "FALSE"};

    for (size_t i = 0; i < sizeof(words) / sizeof(*words); i++) {
        if (n == strlen(words[i]) && strcmp(text, words[i]) == 0) {
            return *text == 'T' ? "true" : *text == 'F' ? "false" : "null";
        }
    }
    return NULL;
}

bool parse_tree_needs_mark(const struct parse_tree_node *node)
{
    return node->is_bare && node->text_len > 0 &&
           (format_hint_is_typed(node->text, node->text_len) ||
            bare_text_is_active(node->text, node->text_len));
}

static void string_to_json(const struct parse_tree_node *node, bool marks, struct text *out)
{
    json_put_stringn(out, NULL, node->text, node->text_len);
    const bool has_quoting = !node->is_bare && node->quoting != QUOTING_DEFAULT &&
                             quoting_has_placeholder(node->text, node->text_len);
    if (marks && (has_quoting || parse_tree_needs_mark(node))) {
        text_add(out, "    ", 1 + node->quoting);
    }
}

void parse_tree_to_json(const struct parse_tree_node *node, bool marks, struct text *out)
{
    if (node->kind == PARSE_TREE_STRING) {
        string_to_json(node, marks, out);
    } else if (node->kind == PARSE_TREE_LITERAL || node->kind == PARSE_TREE_PACKED) {
        json_put_raw(out, NULL, node->text, node->text_len);
    } else if (node->kind == PARSE_TREE_WORD) {
        const char *literal = parse_tree_word(node->text, node->text_len);
        assert(literal != NULL);
        json_put_raw(out, NULL, literal, strlen(literal));
    } else {
        json_put_raw(out, NULL, node->kind == PARSE_TREE_ARRAY ? "[" : "{", 1);
        for (size_t i = 0; i < node->n_members; i++) {
            const struct parse_tree_member *member = &node->members[i];
            if (i > 0) {
                text_add(out, ",", 1);
            }
            if (member->name != NULL) {
                string_to_json(member->name, marks, out);
                text_add(out, ":", 1);
            }
            parse_tree_to_json(member->value, marks, out);
        }
        text_add(out, node->kind == PARSE_TREE_ARRAY ? "]" : "}", 1);
    }
}

/* Shifts `bit` into the low end of `bits`. Once set, the highest bit stays set, so that the caller
 * can detect an overflow. */
static uint64_t bit_append(uint64_t bits, bool bit)
{
    return bits << 1 | (bits & UINT64_C(1) << 63) | bit;
}

/* Appends the shape bits for one member name to `bits`. Each slash inside the name adds a 1. Each
 * part between slashes that looks like a number or boolean adds a bit that says whether the part
 * was unquoted. */
static uint64_t name_bits_append(uint64_t bits, const struct parse_tree_node *name)
{
    const char *end = name->text + name->text_len;

    for (const char *part = name->text;;) {
        const char *slash = memchr(part, '/', (size_t)(end - part));
        const size_t n = (size_t)((slash != NULL ? slash : end) - part);
        if (n > 0 && format_hint_is_typed(part, n)) {
            bits = bit_append(bits, name->is_bare && n == name->text_len);
        }
        if (slash == NULL) {
            return bits;
        }
        bits = bit_append(bits, true);
        part = slash + 1;
    }
}

/* Returns the shape bits for an array that is stored as JSON text. With 0, an export copies that
 * text into YAML unchanged. With SETTING_BARE, the export parses the text and writes it anew. This
 * is needed if the array may contain strings that were unquoted, characters that YAML must escape,
 * Ruby code, or very long names. */
static uint32_t array_shape(const struct setting *array)
{
    return array->value_len > YAML_NAME_BYTES_MAX || strstr(array->value, "\" ") != NULL ||
                   strstr(array->value, "<%") != NULL ||
                   strpbrk(array->value, "\x7f\xc2\xe2\xef") != NULL
               ? SETTING_BARE
               : 0;
}

static size_t slashes_count(const struct setting *setting)
{
    size_t n = 0;

    for (size_t i = 0; i < setting->name_len; i++) {
        n += setting->name[i] == '/';
    }
    return n;
}

/* Beside SETTING_BARE_NAMES and SETTING_SINGLE_NAMES, for a name that needs double quotes. It is
 * not stored. */
#define DOUBLE_NAMES 1u

/* Returns the bit for the name's quoting, or 0 if its meaning does not depend on that. */
static uint32_t name_quoting(const struct parse_tree_node *name)
{
    if (name->is_bare) {
        return bare_text_is_active_name(name->text, name->text_len) ? SETTING_BARE_NAMES : 0;
    }
    if (!bare_text_has_name_placeholder(name->text, name->text_len)) {
        return 0;
    }
    return name->quoting == QUOTING_SINGLE ? SETTING_SINGLE_NAMES : DOUBLE_NAMES;
}

static uint32_t value_quoting(const struct parse_tree_node *value)
{
    if (value->quoting == QUOTING_BLOCK) {
        return SETTING_BLOCK;
    }
    return value->quoting == QUOTING_SINGLE ? SETTING_SINGLE : 0;
}

/* Returns the reason why an export would change the setting's meaning, or else NULL. The setting's flags record the slashes and types of the nested names that lead to it.
 * `has_all_bits` is false if they had no room for the outer names. `names` is as in flatten(). */
static const char *loss_find(const struct setting *setting, const struct parse_tree_node *value,
                             bool has_all_bits, uint32_t names)
{
    if (value->lacks_tag) {
        return "would lose the tag !!float; write the number with a point";
    }
    if (!has_all_bits) {
        return "is nested too deeply to keep the slashes and types of its outer names; store the "
               "file as one value: tierkv put KEY < FILE";
    }
    if (((names & SETTING_SINGLE_NAMES) != 0 || value_quoting(value) != 0) &&
        !parse_tree_has_room_for_quoting(setting)) {
        return "is nested too deeply to keep the quotes of a placeholder; store the file as one "
               "value: tierkv put KEY < FILE";
    }
    if ((names & (names - 1)) != 0) {
        return "has placeholders in names that are quoted differently; quote them alike, or store "
               "the file as one value: tierkv put KEY < FILE";
    }
    if (parse_tree_loses_level(setting)) {
        return "has [ and ] in different names, which an export would join; store the file as one "
               "value: tierkv put KEY < FILE";
    }
    return NULL;
}

/* Adds a setting for each value below `object`, recursively. An array or an empty object is one
 * value, stored as JSON text. `path` holds the names that lead to the object, each followed by a
 * slash. `above` holds the result of name_bits_append() for these names, and `names_above`
 * their bits of name_quoting(). */
static bool flatten(const struct parse_tree_node *object, struct text *path, uint64_t above,
                    uint32_t names_above, struct settings *settings,
                    struct settings_format_error *error)
{
    const uint64_t bits_end = (1u << FORMAT_FLAGS_BITS) / SETTING_NAME;
    const size_t path_len = path->n;
    struct text text = {0};
    bool ok = true;

    for (size_t i = 0; ok && i < object->n_members; i++) {
        const struct parse_tree_node *name = object->members[i].name,
                                     *value = object->members[i].value;
        path->n = path_len;
        if (name->text_len > 0) {
            text_add(path, name->text, name->text_len);
        }
        const uint64_t bits = name_bits_append(above, name);
        const uint32_t names = names_above | name_quoting(name);
        if (value->kind == PARSE_TREE_OBJECT && value->n_members > 0) {
            text_add(path, "/", 1);
            ok = flatten(value, path, bit_append(bits, false), names, settings, error);
            continue;
        }
        text.n = 0;
        if (value->kind == PARSE_TREE_ARRAY || value->kind == PARSE_TREE_OBJECT) {
            parse_tree_to_json(value, true, &text);
        } else if (value->text_len > 0) {
            text_add(&text, value->text, value->text_len);
        }
        ok = syntax_add(settings, path, &text, name->line, error);
        if (ok) {
            struct setting *setting = &settings->list[settings->n - 1];
            const bool is_array =
                value->kind == PARSE_TREE_ARRAY || value->kind == PARSE_TREE_PACKED;
            setting->shape = (uint32_t)(bits % bits_end) * SETTING_NAME |
                             (is_array ? array_shape(setting) : parse_tree_shape(value));
            setting->shape |= (names & ~DOUBLE_NAMES) | value_quoting(value);
            const bool is_active = (names & SETTING_BARE_NAMES) != 0;
            const bool has_all_bits =
                bits < bits_end && (!is_active || slashes_count(setting) <= BARE_NAMES_SLASHES_MAX);
            const char *loss = loss_find(setting, value, has_all_bits, names);
            if (loss != NULL) {
                ok = syntax_fail(error, name->line, "%.300s %s", setting->name, loss);
            }
        }
    }
    free(text.bytes);
    return ok;
}

bool parse_tree_read(parse_tree_parser *parse, struct syntax_cursor *cursor,
                     struct settings *settings)
{
    struct parse_tree parse_tree = parse_tree_begin(cursor);
    parse_tree.is_file = true;
    parse_tree.only_counts = settings->only_counts;
    const struct parse_tree_node *root = parse(&parse_tree);
    struct text path = {0};
    bool ok = false;

    if (root != NULL && root->kind == PARSE_TREE_OBJECT) {
        ok = flatten(root, &path, 0, 0, settings, cursor->error);
    } else if (root != NULL) {
        syntax_fail(cursor->error, root->line,
                    "expected names with values at the top level, but found %s",
                    root->kind == PARSE_TREE_ARRAY || root->kind == PARSE_TREE_PACKED ? "an array"
                    : root->is_bare && strchr(root->text, ':') != NULL
                        ? "a single value; a colon needs a space after it"
                        : "a single value");
    }
    free(path.bytes);
    parse_tree_free(&parse_tree);
    return ok;
}
