/* Builds objects and lists from the flat names and string values of a configuration file. See
 * nesting.h.
 *
 * nesting_group() converts one level of an object:
 * 1. Split each name into a head and a rest, as the schema suggests: "db.port" into "db" and
 *    ".port".
 * 2. Sort the members by their heads.
 * 3. Join the members that share a head into one object, or into an array if each rest begins with
 *    an index such as [0].
 *
 * It fails if memory runs out, or at the limits for steps and depth.
 *
 * schema.h defines "clause" and "walk". A walk counts its work in steps.
 */
#include "document/schema/nesting.h"

#include "document/schema/shorthand.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#define HEAD_BYTES_MAX 256

/* A member whose name is split in two. For "db.port", `head` has the name "db", and `rest` has the
 * name ".port" and the value. */
struct piece {
    struct tree_node head, rest;
};

static void head_take(struct piece *piece, size_t n)
{
    piece->head = (struct tree_node){.name = piece->rest.name, .name_len = (uint32_t)n};
    piece->rest.name += n;
    piece->rest.name_len -= (uint32_t)n;
}

/* Returns the length of an index such as "[0]" at the start of the node's name, or 0 if there is
 * none. */
static size_t index_length(const struct tree_node *node)
{
    size_t n = 1;

    while (n < node->name_len && isdigit((unsigned char)node->name[n])) {
        n++;
    }
    return n > 1 && n < node->name_len && *node->name == '[' && node->name[n] == ']' ? n + 1 : 0;
}

/* Returns the kind of node that the head stands for: a string for "a", an array for "a[0]", an
 * object for "a.b". If one head occurs with several kinds, they become separate members, and each
 * is validated. */
static int kind_of(const struct piece *piece)
{
    return piece->rest.name_len == 0        ? TREE_STRING
           : index_length(&piece->rest) > 0 ? TREE_ARRAY
                                            : TREE_OBJECT;
}

/* Orders pieces by head, and then by kind. Shorter names come first, so indexes sort numerically:
 * [2] before [10]. */
static int by_head(const void *left, const void *right)
{
    const struct piece *a = left, *b = right;
    const int order = tree_name_order(&a->head, &b->head);

    return order != 0 ? order : kind_of(a) - kind_of(b);
}

static int by_name(const void *left, const void *right)
{
    return tree_name_order(left, right);
}

static void *arena_take(struct walk *walk, struct tree *arena, size_t n, size_t size)
{
    void *taken = NULL;

    if (walk_spend(walk, 1 + n / 4)) {
        taken = tree_take(arena, n * size);
    }
    if (arena->is_out_of_memory) {
        walk_stop_memory(walk);
    }
    return taken;
}

static bool object_fill(struct walk *walk, struct tree *arena, const struct piece *pieces,
                        struct tree_node *object)
{
    struct tree_node *members = arena_take(walk, arena, object->n, sizeof(*members));

    if (members == NULL) {
        return false;
    }
    for (size_t i = 0; i < object->n; i++) {
        const bool has_dot = shorthand_parts_at(&pieces[i].rest, 0);
        members[i] = pieces[i].rest;
        members[i].name += has_dot;
        members[i].name_len -= has_dot;
    }
    qsort(members, object->n, sizeof(*members), by_name);
    object->members = members;
    return true;
}

/* Groups the pieces by head and kind, and makes each group one member of `parent`. On entry
 * parent->n is the number of pieces; afterwards it is the number of members. */
static bool heads_join(struct walk *walk, struct tree *arena, struct piece *pieces,
                       struct tree_node *parent, size_t depth)
{
    const size_t n = parent->n;
    struct tree_node *members = arena_take(walk, arena, n, sizeof(*members));
    bool ok = members != NULL && (depth < TREE_DEPTH_MAX || walk_stop(walk, TREE_TOO_DEEP));

    qsort(pieces, n, sizeof(*pieces), by_head);
    parent->members = members;
    parent->n = 0;
    for (size_t i = 0, end; ok && i < n; i = end) {
        struct tree_node *member = &members[parent->n++];
        const int kind = kind_of(&pieces[i]);
        for (end = i + 1;
             end < n && kind != TREE_STRING && by_head(&pieces[i], &pieces[end]) == 0;) {
            end++;
        }
        *member = kind == TREE_STRING ? pieces[i].rest
                                      : (struct tree_node){.kind = (uint8_t)kind,
                                                           .n = (uint32_t)(end - i),
                                                           .is_part = parent->is_part};
        member->name = pieces[i].head.name;
        member->name_len = pieces[i].head.name_len;
        for (size_t k = i; kind == TREE_ARRAY && k < end; k++) {
            head_take(&pieces[k], index_length(&pieces[k].rest));
        }
        if (kind == TREE_ARRAY) {
            ok = heads_join(walk, arena, pieces + i, member, depth + 1);
        } else if (kind == TREE_OBJECT) {
            ok = object_fill(walk, arena, pieces + i, member);
        }
    }
    return ok;
}

static bool wants_members(struct walk *, const struct schema_clause *clause,
                          const struct tree_node *)
{
    return schema_clause_is_about_members(clause) || clause->keyword == KEYWORD_ITEMS ||
           clause->keyword == KEYWORD_REQUIRED ||
           (clause->keyword == KEYWORD_TYPE &&
            (clause->types & (KEYWORD_KIND(ARRAY) | KEYWORD_KIND(OBJECT))) != 0);
}

/* Returns the length of the head of the member's name: the prefix that the schema describes as an
 * object or array. Tries properties, patternProperties and additionalProperties, in this order.
 * Returns the whole length if the name is not to be split. */
static size_t head_length(struct walk *walk, const struct schema *schema,
                          const struct tree_node *member)
{
    const struct schema_clause *named = schema_clause_find(schema, KEYWORD_PROPERTIES);
    const struct schema_clause *matched = schema_clause_find(schema, KEYWORD_PATTERN_PROPERTIES);
    const struct schema_clause *other = schema_clause_find(schema, KEYWORD_ADDITIONAL_PROPERTIES);
    const size_t all = member->name_len;
    size_t first = all;

    if (named != NULL && tree_find(named->value, member->name, all) != NULL) {
        return all;
    }
    for (size_t n = all < HEAD_BYTES_MAX ? all : HEAD_BYTES_MAX; n-- > 1;) {
        if (!shorthand_parts_at(member, n) && member->name[n] != '[') {
            continue;
        }
        const struct tree_node *known =
            named != NULL && walk_spend(walk, 1) ? tree_find(named->value, member->name, n) : NULL;
        const struct schema *inner =
            known != NULL ? named->schemas[known - named->value->members] : NULL;
        if (inner != NULL &&
            (inner->clauses == NULL || shorthand_describes(walk, inner, wants_members, NULL))) {
            return n;
        }
        first = known == NULL ? n : all;
    }
    for (size_t i = 0; first < all && matched != NULL && i < matched->n_schemas; i++) {
        const bool nests = shorthand_describes(walk, matched->schemas[i], wants_members, NULL);
        if (pattern_matches(matched->patterns[i], walk, member->name, nests ? first : all)) {
            return nests ? first : all;
        }
    }
    return first < all && other != NULL &&
                   shorthand_describes(walk, other->schemas[0], wants_members, NULL)
               ? first
               : all;
}

bool nesting_group(struct walk *walk, const struct schema *schema, struct tree *arena,
                   struct tree_node *object)
{
    struct piece *pieces = arena_take(walk, arena, object->n, sizeof(*pieces));

    for (size_t i = 0; pieces != NULL && i < object->n; i++) {
        pieces[i].rest = object->members[i];
        head_take(&pieces[i], head_length(walk, schema, &object->members[i]));
        if (walk->is_stopped) {
            return false;
        }
    }
    return pieces != NULL && heads_join(walk, arena, pieces, object, 0);
}

/* Splits a text at its commas into the string elements of `list`, and trims spaces around each
 * element. */
static bool list_split(struct walk *walk, struct tree *arena, const char *at, const char *end,
                       struct tree_node *list)
{
    list->n = at < end;
    for (const char *c = at; c < end; c++) {
        list->n += *c == ',';
    }
    struct tree_node *items = arena_take(walk, arena, list->n, sizeof(*items));

    for (size_t i = 0; items != NULL && i < list->n; i++) {
        const char *comma = memchr(at, ',', (size_t)(end - at)),
                   *last = comma != NULL ? comma : end;
        for (; at < last && *at == ' '; at++) {
        }
        for (; at < last && last[-1] == ' '; last--) {
        }
        items[i] = (struct tree_node){.kind = TREE_STRING,
                                      .text = at,
                                      .n = (uint32_t)(last - at),
                                      .also = scalar_flat_kind(at, (size_t)(last - at))};
        at = comma != NULL ? comma + 1 : end;
    }
    list->members = items;
    return items != NULL;
}

bool nesting_split(struct walk *walk, const struct schema *schema, struct tree *arena,
                   struct tree_node *string)
{
    const struct schema_clause *type = schema_clause_find(schema, KEYWORD_TYPE);
    const unsigned own = KEYWORD_KIND(STRING) |
                         (string->also == TREE_NUMBER ? KEYWORD_KIND(NUMBER) | KEYWORD_KIND_INTEGER
                          : string->also == TREE_BOOLEAN ? KEYWORD_KIND(BOOLEAN)
                                                         : 0);
    const char *text = string->text;
    const size_t n = string->n;

    if (type == NULL || (type->types & own) != 0 ||
        (type->types & (KEYWORD_KIND(ARRAY) | (n == 0 ? KEYWORD_KIND(NULL) : 0))) == 0 ||
        !walk_spend(walk, n / WALK_STEP_BYTES)) {
        return false;
    }
    string->also = 0;
    string->kind = n == 0 && (type->types & KEYWORD_KIND(NULL)) != 0 ? TREE_NULL : TREE_ARRAY;
    /* Try JSON first, because `tierkv import` stores a list as a JSON array. */
    if (n > 0 && *text == '[' && tree_read_json(arena, text, n)) {
        string->members = arena->open[0].members;
        string->n = arena->open[0].n;
        return true;
    }
    return list_split(walk, arena, text, text + n, string);
}
