/* See outline.h. */
#include "client/cli/formats/outline.h"

#include "base/array.h"
#include "base/json/writer.h"
#include "base/key.h"
#include "client/cli/formats/shape.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

/* A file may expand to EXPANSION_BYTES plus EXPANSION_FACTOR times its size. */
#define EXPANSION_BYTES  (32 << 20)
#define EXPANSION_FACTOR 64
#define NODE_BYTES       32 /* Counted for each node, so that empty ones are not free */

struct outline outline_begin(struct cursor *cursor)
{
    const uint64_t bytes_max = EXPANSION_BYTES + EXPANSION_FACTOR * (uint64_t)strlen(cursor->at);

    return (struct outline){
        .cursor = cursor, .bytes_max = bytes_max, .members_left = bytes_max / NODE_BYTES};
}

void outline_free(struct outline *outline)
{
    while (outline->newest != NULL) {
        struct outline_node *node = outline->newest;
        outline->newest = node->older;
        free(node->members);
        free(node);
    }
}

struct outline_node *outline_node_new(struct outline *outline, enum outline_kind kind,
                                      const char *text, size_t n)
{
    struct outline_node *node = calloc(1, sizeof(*node) + n + 1);

    if (node == NULL) {
        syntax_fail_memory(outline->cursor->error);
        return NULL;
    }
    *node = (struct outline_node){.kind = kind,
                                  .line = outline->cursor->line,
                                  .expanded_bytes = NODE_BYTES + n,
                                  .expanded_settings = 1,
                                  .older = outline->newest,
                                  .text_len = n};
    memcpy(node->text, n > 0 ? text : "", n);
    outline->newest = node;
    return node;
}

bool outline_check_depth(const struct outline *outline, size_t depth)
{
    return depth <= OUTLINE_DEPTH_MAX ||
           syntax_fail(outline->cursor->error, outline->cursor->line,
                       "more than %d levels are nested", OUTLINE_DEPTH_MAX);
}

bool outline_add(struct outline *outline, struct outline_node *parent, struct outline_member member)
{
    const struct outline_node *value = member.value;

    parent->expanded_bytes += value->expanded_bytes;
    if (member.name != NULL) {
        parent->expanded_bytes += (member.name->text_len + 1) * value->expanded_settings;
        parent->expanded_settings += value->expanded_settings;
    }
    if (parent->expanded_bytes > outline->bytes_max || outline->members_left-- == 0) {
        return syntax_fail(outline->cursor->error, outline->cursor->line,
                           "aliases or nested names expand beyond the limit of %zu MiB",
                           (size_t)(outline->bytes_max >> 20));
    }
    if (!array_reserve(&parent->members, &parent->capacity, parent->n_members + 1)) {
        return syntax_fail_memory(outline->cursor->error);
    }
    parent->members[parent->n_members++] = member;
    parent->height = value->height < parent->height ? parent->height : value->height + 1;
    return outline_check_depth(outline, parent->height);
}

static int by_name(const struct outline_member *a, const struct outline_member *b)
{
    return key_compare(a->name->text, a->name->text_len, b->name->text, b->name->text_len);
}

static int by_name_and_precedence(const void *left, const void *right)
{
    const struct outline_member *a = *(struct outline_member *const *)left;
    const struct outline_member *b = *(struct outline_member *const *)right;
    const int order = by_name(a, b), origin = a->is_inherited - b->is_inherited;

    return order != 0 ? order : origin != 0 ? origin : (a > b) - (a < b);
}

bool outline_close(struct outline *outline, struct outline_node *node)
{
    const size_t n = node->n_members;
    bool ok = true;

    if (node->kind != OUTLINE_OBJECT || n < 2) {
        return true;
    }
    struct outline_member **sorted = calloc(n, sizeof(*sorted));
    if (sorted == NULL) {
        return syntax_fail_memory(outline->cursor->error);
    }
    for (size_t i = 0; i < n; i++) {
        sorted[i] = &node->members[i];
    }
    qsort(sorted, n, sizeof(*sorted), by_name_and_precedence);
    for (size_t i = 1; ok && i < n; i++) {
        if (by_name(sorted[i - 1], sorted[i]) == 0) {
            const struct outline_node *first = sorted[i - 1]->name, *again = sorted[i]->name;
            sorted[i]->value = NULL;
            ok = sorted[i]->is_inherited ||
                 syntax_fail_duplicate(outline->cursor->error, again->text, first->line,
                                       again->line);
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

size_t outline_literal_length(const char *text)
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

const char *outline_word(const char *text, size_t n)
{
    static const char *const words[] = {"", "~", "Null", "NULL", "True", "TRUE", "False", "FALSE"};

    for (size_t i = 0; i < sizeof(words) / sizeof(*words); i++) {
        if (n == strlen(words[i]) && strcmp(text, words[i]) == 0) {
            return *text == 'T' ? "true" : *text == 'F' ? "false" : "null";
        }
    }
    return NULL;
}

void outline_to_json(const struct outline_node *node, struct text *out)
{
    if (node->kind == OUTLINE_STRING) {
        json_put_stringn(out, NULL, node->text, node->text_len);
    } else if (node->kind == OUTLINE_LITERAL) {
        json_put_raw(out, NULL, node->text, node->text_len);
    } else if (node->kind == OUTLINE_WORD) {
        const char *literal = outline_word(node->text, node->text_len);
        assert(literal != NULL);
        json_put_raw(out, NULL, literal, strlen(literal));
    } else {
        json_put_raw(out, NULL, node->kind == OUTLINE_ARRAY ? "[" : "{", 1);
        for (size_t i = 0; i < node->n_members; i++) {
            const struct outline_member *member = &node->members[i];
            if (member->name != NULL) {
                json_put_stringn(out, NULL, member->name->text, member->name->text_len);
                text_add(out, ":", 1);
            }
            outline_to_json(member->value, out);
        }
        text_add(out, node->kind == OUTLINE_ARRAY ? "]" : "}", 1);
    }
}

/* `path` holds the names above the object, each with its slash. `above` has a bit for each slash of the
 * path, the last one lowest: set if it is a part of a name. */
static bool flatten(const struct outline_node *object, struct text *path, uint32_t above,
                    struct settings *settings, struct format_error *error)
{
    const size_t path_len = path->n;
    struct text text = {0};
    bool ok = true;

    for (size_t i = 0; ok && i < object->n_members; i++) {
        const struct outline_node *name = object->members[i].name,
                                  *value = object->members[i].value;
        path->n = path_len;
        if (name->text_len > 0) {
            text_add(path, name->text, name->text_len);
        }
        uint32_t slashes = above;
        for (size_t k = 0; k < name->text_len; k++) {
            slashes = name->text[k] == '/' ? slashes << 1 | 1 : slashes;
        }
        if (value->kind == OUTLINE_OBJECT && value->n_members > 0) {
            text_add(path, "/", 1);
            ok = flatten(value, path, slashes << 1, settings, error);
            continue;
        }
        text.n = 0;
        if (value->kind == OUTLINE_ARRAY || value->kind == OUTLINE_OBJECT) {
            outline_to_json(value, &text);
        } else if (value->text_len > 0) {
            text_add(&text, value->text, value->text_len);
        }
        ok = syntax_add(settings, path, &text, name->line, error);
        if (ok) {
            settings->list[settings->n - 1].shape = slashes * SHAPE_SLASH | outline_shape(value);
        }
    }
    free(text.bytes);
    return ok;
}

bool outline_read(outline_parser *parse, struct cursor *cursor, struct settings *settings)
{
    struct outline outline = outline_begin(cursor);
    const struct outline_node *root = parse(&outline);
    struct text path = {0};
    bool ok = false;

    if (root != NULL && root->kind == OUTLINE_OBJECT) {
        ok = flatten(root, &path, 0, settings, cursor->error);
    } else if (root != NULL) {
        syntax_fail(cursor->error, root->line,
                    "expected names with values at the top level, but found %s",
                    root->kind == OUTLINE_ARRAY ? "an array"
                    : root->is_bare && strchr(root->text, ':') != NULL
                        ? "a single value; a colon needs a space after it"
                        : "a single value");
    }
    free(path.bytes);
    outline_free(&outline);
    return ok;
}
