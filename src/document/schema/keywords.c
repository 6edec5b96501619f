/* The table of JSON Schema keywords, and the check that each keyword of a schema has a valid value.
 * See keywords.h. */
#include "document/schema/keywords.h"

#include "document/schema/numeral.h"

#include <string.h>

#define KEYWORD_ROW(constant, name, takes, kinds)                                                  \
    {name, sizeof(name) - 1, KEYWORD_TAKES_##takes, kinds},
const struct keyword_row keywords[] = {KEYWORDS(KEYWORD_ROW)};

const char *const keyword_type_names[] = {"null",  "boolean", "number", "string",
                                          "array", "object",  "integer"};

static const char *const expected_values[] = {
    [KEYWORD_TAKES_BOOLEAN] = "true or false",
    [KEYWORD_TAKES_NUMBER] = "a number",
    [KEYWORD_TAKES_POSITIVE] = "a number above 0",
    [KEYWORD_TAKES_COUNT] = "an integer from 0 on",
    [KEYWORD_TAKES_STRING] = "a string",
    [KEYWORD_TAKES_ARRAY] = "an array",
    [KEYWORD_TAKES_NAMES] = "an array of strings",
    [KEYWORD_TAKES_TYPES] =
        "null, boolean, number, integer, string, array or object, or an array of some",
    [KEYWORD_TAKES_SCHEMA] = "a schema: an object, true or false",
    [KEYWORD_TAKES_SCHEMAS] = "an array of one or more schemas",
    [KEYWORD_TAKES_ITEMS] = "a schema, or an array of one or more schemas",
    [KEYWORD_TAKES_SCHEMA_MAP] = "an object of schemas",
    [KEYWORD_TAKES_DEPENDENCIES] = "an object of schemas or of arrays of strings",
};

const struct tree_node *keyword_find(const struct tree_node *schema, enum keyword keyword)
{
    return tree_find(schema, keywords[keyword].name, keywords[keyword].name_len);
}

enum keyword keyword_named(const char *name, size_t n)
{
    enum keyword keyword = 0;

    while (keyword < KEYWORD_UNKNOWN &&
           (keywords[keyword].name_len != n || memcmp(keywords[keyword].name, name, n) != 0)) {
        keyword++;
    }
    return keyword;
}

static unsigned type_named(const struct tree_node *name)
{
    for (size_t i = 0; i < sizeof(keyword_type_names) / sizeof(*keyword_type_names); i++) {
        if (name->kind == TREE_STRING && name->n == strlen(keyword_type_names[i]) &&
            memcmp(name->text, keyword_type_names[i], name->n) == 0) {
            return 1U << i;
        }
    }
    return 0;
}

unsigned keyword_types(const struct tree_node *value)
{
    unsigned types = type_named(value);

    for (size_t i = 0; value->kind == TREE_ARRAY && i < value->n; i++) {
        const unsigned type = type_named(&value->members[i]);
        if ((type & ~types) == 0) {
            return 0;
        }
        types |= type;
    }
    return types;
}

static bool is_schema(const struct tree_node *value)
{
    return value->kind == TREE_OBJECT || value->kind == TREE_BOOLEAN;
}

static bool number_fits(enum keyword_takes takes, const struct tree_node *value)
{
    const struct numeral number = numeral_of(value);

    return takes == KEYWORD_TAKES_COUNT ? number.sign >= 0 && numeral_is_integer(&number)
                                        : number.sign > 0;
}

/* Returns whether a keyword's value has the type and range that `takes` demands. Does not check
 * nested schemas or property names. */
static bool has_expected_type(enum keyword_takes takes, const struct tree_node *value)
{
    switch (takes) {
    case KEYWORD_TAKES_BOOLEAN:
        return value->kind == TREE_BOOLEAN;
    case KEYWORD_TAKES_NUMBER:
        return value->kind == TREE_NUMBER;
    case KEYWORD_TAKES_POSITIVE:
    case KEYWORD_TAKES_COUNT:
        return value->kind == TREE_NUMBER && number_fits(takes, value);
    case KEYWORD_TAKES_STRING:
        return value->kind == TREE_STRING;
    case KEYWORD_TAKES_ARRAY:
    case KEYWORD_TAKES_NAMES:
        return value->kind == TREE_ARRAY;
    case KEYWORD_TAKES_TYPES:
        return keyword_types(value) != 0;
    case KEYWORD_TAKES_SCHEMA:
        return is_schema(value);
    case KEYWORD_TAKES_SCHEMAS:
    case KEYWORD_TAKES_ITEMS:
        return value->kind == TREE_ARRAY ? value->n > 0
                                         : takes == KEYWORD_TAKES_ITEMS && is_schema(value);
    case KEYWORD_TAKES_SCHEMA_MAP:
    case KEYWORD_TAKES_DEPENDENCIES:
        return value->kind == TREE_OBJECT;
    default:
        return true;
    }
}

static bool names_check(struct walk *walk, const struct walk_spot *names)
{
    for (size_t i = 0; i < names->node->n; i++) {
        const struct walk_spot name = walk_spot_member(names, i);
        if (!walk_spend(walk, 1) || name.node->kind != TREE_STRING) {
            return walk_fail(walk, &name, "the name of a property must be a string");
        }
    }
    return walk_check_unique(walk, names);
}

static bool keyword_check(struct walk *walk, const struct keyword_row *row,
                          const struct walk_spot *spot)
{
    const struct tree_node *value = spot->node;

    if (!walk_spend(walk, value->kind == TREE_NUMBER ? value->n / WALK_STEP_BYTES : 0) ||
        !has_expected_type(row->takes, value)) {
        return walk_fail(walk, spot, "the keyword %s takes %s", row->name,
                         expected_values[row->takes]);
    }
    if (row->takes == KEYWORD_TAKES_NAMES) {
        return names_check(walk, spot);
    }
    if (row->takes == KEYWORD_TAKES_SCHEMA ||
        (row->takes == KEYWORD_TAKES_ITEMS && is_schema(value))) {
        return keywords_check(walk, spot);
    }
    for (size_t i = 0;
         row->takes > KEYWORD_TAKES_SCHEMA && row->takes < KEYWORD_TAKES_LATER && i < value->n;
         i++) {
        const struct walk_spot member = walk_spot_member(spot, i);
        if (row->takes == KEYWORD_TAKES_DEPENDENCIES && member.node->kind == TREE_ARRAY) {
            if (!names_check(walk, &member)) {
                return false;
            }
        } else if (!keywords_check(walk, &member)) {
            return false;
        }
    }
    return true;
}

bool keywords_check(struct walk *walk, const struct walk_spot *schema)
{
    if (!walk_spend(walk, 1) || !is_schema(schema->node)) {
        return walk_fail(walk, schema, "a schema must be an object, true or false");
    }
    for (size_t i = 0; schema->node->kind == TREE_OBJECT && i < schema->node->n; i++) {
        const struct walk_spot member = walk_spot_member(schema, i);
        const enum keyword keyword = keyword_named(member.node->name, member.node->name_len);
        if (!walk_spend(walk, 1) ||
            (keyword != KEYWORD_UNKNOWN && !keyword_check(walk, &keywords[keyword], &member))) {
            return false;
        }
    }
    return true;
}
