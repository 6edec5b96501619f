/* Validates a parsed document against a compiled JSON Schema. See schema.h.
 *
 * schema_fits() applies each keyword of a schema to a value, and recurses into subschemas. A value
 * "fits" if it is valid. The first violation ends the validation, except in a *trial*, such as one
 * branch of anyOf. Validation also fails at the limits for steps and depth in walk.h. Error
 * messages show what the schema demands, but reveal only the type of the value.
 *
 * Configuration files in formats other than JSON get some freedom:
 * - A string of .properties or .env may count as a number or a boolean, and in .properties as a
 *   list. Each such reinterpretation is counted as a *guess*.
 * - A placeholder such as ${PORT:8080} is judged by its default.
 * - A dotted name such as server.port may stand for nested objects.
 * - An *overlay*, which is a document that Spring merges into another, may lack required
 *   properties.
 *
 * schema.h defines "clause", "spot" and "walk". A walk counts its work in steps.
 */
#include "document/schema/nesting.h"
#include "document/schema/shorthand.h"
#include "document/schema/violation.h"

#include <stdio.h>
#include <string.h>

/* Expands to the two arguments of "%.*s", and limits the text to VIOLATION_SHOWN_BYTES_MAX bytes. */
#define SHOWN(text, n)                                                                             \
    (int)((n) < VIOLATION_SHOWN_BYTES_MAX ? (n) : VIOLATION_SHOWN_BYTES_MAX), (text)

/* The amount that a placeholder adds to walk->guesses, by which oneOf prefers the branch with the
 * fewest guesses. It exceeds the number of values in any document, so one placeholder outweighs all
 * ordinary guesses. */
#define PLACEHOLDER_GUESSES (UINT64_C(1) << 32)

/* Returns whether the walk may go on after the violation that it has just reported. */
static bool forgives(struct walk *walk)
{
    return walk->n_trials == 0 && !walk->is_stopped &&
           document_known_accepts(walk->tree->known, walk->tree->fault);
}

/* Like schema_fits(), but as a trial: a violation is not reported as an error. */
static bool tries(struct walk *walk, const struct schema *schema, const struct walk_spot *spot)
{
    walk->n_trials++;
    const bool result = schema_fits(walk, schema, spot);
    walk->n_trials--;
    return result;
}

/* Like tries(), but takes the value as it is written: placeholders are plain strings, and an
 * overlay counts as complete. Conditions such as `if` and `not` need this. */
static bool holds_strictly(struct walk *walk, const struct schema *schema,
                           const struct walk_spot *spot)
{
    const bool is_overlay = walk->is_overlay, is_strict = walk->is_strict;

    walk->is_overlay = false;
    walk->is_strict = true;
    const bool result = tries(walk, schema, spot);
    walk->is_overlay = is_overlay;
    walk->is_strict = is_strict;
    return result;
}

/* Returns whether the object or array at `spot` may be incomplete, so that missing members are no
 * error. There are two cases:
 * - The node was built from one part of a name such as db/port or db.port, so its other members are
 *   unknown.
 * - The node is an object in an overlay, and is not inside an array. Spring merges an overlay's
 *   objects, but replaces whole arrays. */
static bool is_partial(const struct walk *walk, const struct walk_spot *spot)
{
    if (spot->node->is_part) {
        return true;
    }
    while (walk->is_overlay && spot != NULL && spot->node->kind == TREE_OBJECT) {
        spot = spot->parent;
    }
    return spot == NULL;
}

static bool type_fits(struct walk *walk, unsigned types, const struct walk_spot *spot)
{
    const struct tree_node *node = spot->node;

    if ((types >> node->kind & 1) != 0) {
        return true;
    }
    if (node->kind == TREE_NUMBER && (types & KEYWORD_KIND_INTEGER) != 0 &&
        walk_spend(walk, node->n / WALK_STEP_BYTES)) {
        const struct numeral number = numeral_of(node);
        if (numeral_is_integer(&number)) {
            return true;
        }
    }
    return violation_of_type(walk, types, spot);
}

static bool enum_fits(struct walk *walk, const struct schema_clause *clause,
                      const struct walk_spot *spot)
{
    for (size_t low = 0, high = clause->value->n; low < high;) {
        const size_t middle = (low + high) / 2;
        const int order = walk_order(walk, spot->node, clause->sorted[middle]);
        if (order == 0) {
            return true;
        }
        low = order > 0 ? middle + 1 : low;
        high = order < 0 ? middle : high;
    }
    return violation_of_constant(walk, clause, spot, "must be one of the values of enum");
}

static bool number_fits(struct walk *walk, const struct schema_clause *clause,
                        const struct walk_spot *spot)
{
    const struct numeral number = numeral_of(spot->node);
    const int order = numeral_order(&number, clause->number);
    const char *wish;
    bool holds;

    switch (clause->keyword) {
    case KEYWORD_MINIMUM:
        wish = "at least";
        holds = order >= 0;
        break;
    case KEYWORD_MAXIMUM:
        wish = "at most";
        holds = order <= 0;
        break;
    case KEYWORD_EXCLUSIVE_MINIMUM:
        wish = "greater than";
        holds = order > 0;
        break;
    case KEYWORD_EXCLUSIVE_MAXIMUM:
        wish = "less than";
        holds = order < 0;
        break;
    default:
        wish = "a multiple of";
        holds = numeral_is_multiple(&number, clause->number);
    }
    return (walk_spend(walk, spot->node->n / WALK_STEP_BYTES) && holds && !number.is_nan) ||
           walk_fail(walk, spot, "must be %s %.*s", wish,
                     SHOWN(clause->value->text, clause->value->n));
}

static bool count_fits(struct walk *walk, const struct schema_clause *clause,
                       const struct walk_spot *spot, bool is_minimum)
{
    const struct tree_node *node = spot->node;
    size_t count = node->n;

    if (node->kind == TREE_STRING && walk_spend(walk, node->n / WALK_STEP_BYTES)) {
        for (size_t i = 0; i < node->n; i++) {
            count -= ((unsigned char)node->text[i] & 0xc0) == 0x80;
        }
    }
    return (is_minimum ? count >= clause->count : count <= clause->count) ||
           walk_fail(walk, spot, "has too %s %s: %s is %.*s", is_minimum ? "few" : "many",
                     node->kind == TREE_STRING  ? "characters"
                     : node->kind == TREE_ARRAY ? "elements"
                                                : "properties",
                     keywords[clause->keyword].name, SHOWN(clause->value->text, clause->value->n));
}

/* Checks `items` or `additionalItems`. If `items` is an array of schemas (a tuple), it covers the
 * first elements, and `additionalItems` covers the rest. */
static bool items_fit(struct walk *walk, const struct schema *schema,
                      const struct schema_clause *clause, const struct walk_spot *array)
{
    const struct schema_clause *items = schema_clause_find(schema, KEYWORD_ITEMS);
    const bool is_tuple = items != NULL && items->value->kind == TREE_ARRAY;
    size_t i = 0, end = array->node->n;

    if (is_tuple && array->node->is_part) {
        return true;
    }
    if (clause != items) {
        i = is_tuple ? items->n_schemas : end;
    } else if (is_tuple && items->n_schemas < end) {
        end = items->n_schemas;
    }
    for (; i < end; i++) {
        const struct walk_spot item = walk_spot_member(array, i);
        if (!schema_fits(walk, clause->schemas[clause == items && is_tuple ? i : 0], &item)) {
            return false;
        }
    }
    return true;
}

static bool contains(struct walk *walk, const struct schema *wanted, const struct walk_spot *array)
{
    for (size_t i = 0; i < array->node->n && !walk->is_stopped; i++) {
        const struct walk_spot item = walk_spot_member(array, i);
        if (tries(walk, wanted, &item)) {
            return true;
        }
    }
    return walk_fail(walk, array, "must have an element that fits the schema of contains");
}

static const struct tree_node *member_find(struct walk *walk, const struct tree_node *object,
                                           const char *name, size_t n)
{
    return walk_spend(walk, 1 + n / WALK_STEP_BYTES) ? tree_find(object, name, n) : NULL;
}

static bool has_dotted_names(const struct walk *walk)
{
    return tree_may_be_of_spring(walk->tree) && (!walk->is_strict || walk->is_dotted);
}

/* Returns whether the object has a member whose name is `name` followed by a separator or an index,
 * such as server.port or server[0] for `server`. */
static bool has_section(struct walk *walk, const struct tree_node *object,
                        const struct tree_node *name)
{
    const size_t n = has_dotted_names(walk) ? object->n : 0;

    for (size_t i = 0; i < n; i++) {
        const struct tree_node *member = &object->members[i];
        if ((shorthand_parts_at(member, name->n) ||
             (name->n < member->name_len && member->name[name->n] == '[')) &&
            memcmp(member->name, name->text, name->n) == 0) {
            return walk_spend(walk, i / WALK_STEP_BYTES);
        }
    }
    (void)walk_spend(walk, n / WALK_STEP_BYTES);
    return false;
}

/* Checks that the object has all properties in the array `names`, for `required` and
 * `dependencies`. An incomplete object always passes. */
static bool has_names(struct walk *walk, const struct tree_node *names,
                      const struct walk_spot *object)
{
    if (is_partial(walk, object)) {
        return true;
    }
    for (size_t i = 0; i < names->n; i++) {
        const struct tree_node *name = &names->members[i];
        if (member_find(walk, object->node, name->text, name->n) != NULL) {
            continue;
        }
        const bool is_flat = tree_is_flat(walk->tree);
        const bool is_dotted =
            (is_flat || walk->n_trials == 0) && has_section(walk, object->node, name);
        if (!is_dotted || !is_flat) {
            walk_fail(walk, object, "the required property \"%.*s\" is missing%s",
                      SHOWN(name->text, name->n),
                      is_dotted ? "; in YAML a dotted name does not count, so nest it" : "");
            if (!forgives(walk)) {
                return false;
            }
        }
        walk->guesses++;
    }
    return true;
}

static bool names_fit(struct walk *walk, const struct schema *schema,
                      const struct walk_spot *object)
{
    for (size_t i = 0; i < object->node->n; i++) {
        const struct walk_spot member = walk_spot_member(object, i);
        const struct tree_node name = tree_name(member.node);
        if (!tries(walk, schema, &(struct walk_spot){&name, NULL})) {
            return walk_fail(walk, &member, "the name must fit the schema of propertyNames");
        }
    }
    return true;
}

/* Checks a dotted name such as server.port as the member `port` of an object `server`. Not inlined,
 * to keep its copies of nodes out of the stack frames of the recursion. */
__attribute__((noinline)) static bool
dotted_fits(struct walk *walk, const struct schema_clause *clause, const struct walk_spot *member)
{
    const struct tree_node *section = shorthand_section(walk, clause, member->node);
    const bool is_overlay = walk->is_overlay, is_dotted = walk->is_dotted;
    struct tree_node rest = *member->node;

    if (section == NULL) {
        return true;
    }
    rest.name += section->name_len + 1;
    rest.name_len -= section->name_len + 1;
    const struct tree_node object = {.kind = TREE_OBJECT,
                                     .is_part = true,
                                     .members = &rest,
                                     .n = 1,
                                     .name = section->name,
                                     .name_len = section->name_len};
    walk->is_overlay = walk->is_dotted = true;
    const bool result = schema_fits(walk, clause->schemas[section - clause->value->members],
                                    &(struct walk_spot){&object, member->parent});
    walk->is_overlay = is_overlay;
    walk->is_dotted = is_dotted;
    return result;
}

static bool properties_fit(struct walk *walk, const struct schema_clause *clause,
                           const struct walk_spot *object)
{
    for (size_t i = 0; i < object->node->n && !walk->is_stopped; i++) {
        const struct walk_spot member = walk_spot_member(object, i);
        const struct tree_node *known =
            member_find(walk, clause->value, member.node->name, member.node->name_len);
        if (known != NULL) {
            if (!schema_fits(walk, clause->schemas[known - clause->value->members], &member)) {
                return false;
            }
        } else if (has_dotted_names(walk) && !dotted_fits(walk, clause, &member)) {
            return false;
        }
    }
    return true;
}

/* Returns the index of the first pattern from `i` on that matches the member's name, or
 * clause->n_schemas if none matches. */
static size_t pattern_next(struct walk *walk, const struct schema_clause *clause, size_t i,
                           const struct tree_node *member)
{
    while (i < clause->n_schemas &&
           !pattern_matches(clause->patterns[i], walk, member->name, member->name_len)) {
        i++;
    }
    return i;
}

static bool pattern_properties_fit(struct walk *walk, const struct schema_clause *clause,
                                   const struct walk_spot *object)
{
    for (size_t i = 0; i < object->node->n && walk_spend(walk, 1); i++) {
        const struct walk_spot member = walk_spot_member(object, i);
        for (size_t k = pattern_next(walk, clause, 0, member.node); k < clause->n_schemas;
             k = pattern_next(walk, clause, k + 1, member.node)) {
            if (!schema_fits(walk, clause->schemas[k], &member)) {
                return false;
            }
        }
    }
    return true;
}

/* Checks `additionalProperties` on the members that neither `properties` nor `patternProperties`
 * covers. */
static bool other_properties_fit(struct walk *walk, const struct schema *schema,
                                 const struct schema_clause *clause, const struct walk_spot *object)
{
    const struct schema_clause *named = schema_clause_find(schema, KEYWORD_PROPERTIES);
    const struct schema_clause *matched = schema_clause_find(schema, KEYWORD_PATTERN_PROPERTIES);
    /* A name such as server.port counts as covered by the property `server` only within an object
     * that was built from dotted names (walk->is_dotted). An ordinary YAML mapping is no such
     * object, because most YAML parsers do not expand dotted names. */
    const bool has_sections = named != NULL && walk->is_dotted;

    for (size_t i = 0; i < object->node->n; i++) {
        const struct walk_spot member = walk_spot_member(object, i);
        const bool is_known =
            (has_sections && shorthand_section(walk, named, member.node) != NULL) ||
            (named != NULL &&
             member_find(walk, named->value, member.node->name, member.node->name_len) != NULL) ||
            (matched != NULL && pattern_next(walk, matched, 0, member.node) < matched->n_schemas);
        if (!is_known && !schema_fits(walk, clause->schemas[0], &member)) {
            return false;
        }
    }
    return true;
}

static bool dependencies_fit(struct walk *walk, const struct schema_clause *clause,
                             const struct walk_spot *object)
{
    for (size_t i = 0; i < clause->n_schemas; i++) {
        const struct tree_node *dependency = &clause->value->members[i];
        if (member_find(walk, object->node, dependency->name, dependency->name_len) == NULL) {
            continue;
        }
        if (clause->schemas[i] != NULL) {
            if (!schema_fits(walk, clause->schemas[i], object)) {
                return false;
            }
        } else if (!has_names(walk, dependency, object)) {
            return false;
        }
    }
    return true;
}

static bool all_fit(struct walk *walk, const struct schema_clause *clause,
                    const struct walk_spot *spot)
{
    for (size_t i = 0; i < clause->n_schemas; i++) {
        if (clause->schemas[i] != NULL) {
            if (!schema_fits(walk, clause->schemas[i], spot)) {
                return false;
            }
        } else if (!keywords_check(walk, spot)) {
            /* The value has failed a $ref to JSON Schema's meta-schema, which demands that the
             * value is itself a valid schema. Such a $ref is stored as a NULL subschema. */
            return false;
        }
    }
    return true;
}

/* Ranks a failed branch of anyOf or oneOf by how close it came to matching; a deeper violation
 * ranks higher. A wrong type ranks lowest, and next a wrong constant in a direct member such as
 * "kind". Both suggest that the user meant another branch. */
static size_t miss_rank(const struct walk_miss *miss, size_t depth)
{
    return miss->kind == WALK_MISS_TYPE && miss->depth == depth           ? 0
           : miss->kind == WALK_MISS_CONSTANT && miss->depth == depth + 1 ? 1
                                                                          : 2 + miss->depth;
}

/* Reports that no branch of anyOf or oneOf fits, with the error of the branch `closest`, and
 * returns false. `closest` is NULL if all branches have failed on the value's type. */
static bool choice_fail(struct walk *walk, const struct schema_clause *clause,
                        const struct walk_spot *spot, const struct schema *closest,
                        struct walk_miss miss)
{
    char *message = walk->tree->fault->message;

    if (closest == NULL) {
        violation_of_type(walk, miss.types, spot);
    } else if (walk->n_trials == 0) {
        (void)schema_fits(walk, closest, spot);
    }
    walk->miss = closest != NULL ? miss : walk->miss;
    if (walk->n_trials == 0 && !walk->is_stopped &&
        strstr(message, "none of the schemas") == NULL) {
        const size_t n = strlen(message);
        snprintf(message + n, sizeof(walk->tree->fault->message) - n,
                 " (none of the schemas of %s fits)", keywords[clause->keyword].name);
    }
    return false;
}

/* Checks anyOf or oneOf.
 *
 * For oneOf, only the matching branches with the fewest guesses count. So the untyped text 80
 * matches a branch for strings rather than a branch for numbers. We do not check `format`, so a
 * string may match branches that `format` would have excluded. Such extra matches do not violate
 * oneOf.
 */
static bool choice_fits(struct walk *walk, const struct schema_clause *clause,
                        const struct walk_spot *spot)
{
    const bool wants_one = clause->keyword == KEYWORD_ONE_OF && !is_partial(walk, spot);
    const uint64_t guesses = walk->guesses;
    const size_t depth = walk_spot_depth(spot);
    const struct schema *closest = NULL;
    struct walk_miss miss = {.depth = depth, .kind = WALK_MISS_TYPE};
    uint64_t fewest = UINT64_MAX;
    size_t n = 0, n_unchecked = 0;

    for (size_t i = 0; i < clause->n_schemas && (wants_one ? n < 2 || fewest > 0 : n == 0); i++) {
        const size_t n_formats = walk->n_formats;
        walk->guesses = 0;
        if (tries(walk, clause->schemas[i], spot)) {
            const uint64_t own = walk->is_strict ? 0 : walk->guesses;
            n_unchecked +=
                !walk->is_strict && spot->node->kind == TREE_STRING && walk->n_formats > n_formats;
            n = own < fewest ? 1 : n + (own == fewest);
            fewest = own < fewest ? own : fewest;
        } else if (miss_rank(&walk->miss, depth) > miss_rank(&miss, depth)) {
            closest = clause->schemas[i];
            miss = walk->miss;
        } else if (closest == NULL) {
            miss.types |= walk->miss.types;
        }
    }
    walk->guesses = guesses + (n > 0 ? fewest : 0);
    if (n == 0) {
        return choice_fail(walk, clause, spot, closest, miss);
    }
    if (n <= 1 + n_unchecked || fewest >= PLACEHOLDER_GUESSES) {
        return true;
    }
    return walk_fail(walk, spot, "fits more than one of the schemas of oneOf");
}

static bool branch_fits(struct walk *walk, const struct schema *schema,
                        const struct schema_clause *clause, const struct walk_spot *spot)
{
    const struct schema_clause *branch = schema_clause_find(
        schema, holds_strictly(walk, clause->schemas[0], spot) ? KEYWORD_THEN : KEYWORD_ELSE);

    return branch == NULL || schema_fits(walk, branch->schemas[0], spot);
}

/* Checks the value against one keyword of the schema. The result means nothing if the walk has
 * stopped at a limit. */
static bool clause_fits(struct walk *walk, const struct schema *schema,
                        const struct schema_clause *clause, const struct walk_spot *spot)
{
    switch (clause->keyword) {
    case KEYWORD_TYPE:
        return type_fits(walk, clause->types, spot);
    case KEYWORD_CONST:
        return walk_order(walk, spot->node, clause->value) == 0 ||
               violation_of_constant(walk, clause, spot, "must equal the value of const");
    case KEYWORD_ENUM:
        return enum_fits(walk, clause, spot);
    case KEYWORD_MINIMUM ... KEYWORD_MULTIPLE_OF:
        return number_fits(walk, clause, spot);
    case KEYWORD_MIN_LENGTH:
    case KEYWORD_MIN_ITEMS:
    case KEYWORD_MIN_PROPERTIES:
        return count_fits(walk, clause, spot, true);
    case KEYWORD_MAX_LENGTH:
    case KEYWORD_MAX_ITEMS:
    case KEYWORD_MAX_PROPERTIES:
        return count_fits(walk, clause, spot, false);
    case KEYWORD_PATTERN:
        return pattern_matches(clause->patterns[0], walk, spot->node->text, spot->node->n) ||
               walk_fail(walk, spot, "must match the pattern %.*s%s",
                         SHOWN(clause->value->text, clause->value->n),
                         violation_remark(walk, spot->node));
    case KEYWORD_ITEMS:
    case KEYWORD_ADDITIONAL_ITEMS:
        return items_fit(walk, schema, clause, spot);
    case KEYWORD_CONTAINS:
        return contains(walk, clause->schemas[0], spot);
    case KEYWORD_UNIQUE_ITEMS:
        return !tree_is_true(clause->value) || walk_check_unique(walk, spot);
    case KEYWORD_REQUIRED:
        return has_names(walk, clause->value, spot);
    case KEYWORD_PROPERTY_NAMES:
        return names_fit(walk, clause->schemas[0], spot);
    case KEYWORD_PROPERTIES:
        return properties_fit(walk, clause, spot);
    case KEYWORD_PATTERN_PROPERTIES:
        return pattern_properties_fit(walk, clause, spot);
    case KEYWORD_ADDITIONAL_PROPERTIES:
        return other_properties_fit(walk, schema, clause, spot);
    case KEYWORD_DEPENDENCIES:
        return dependencies_fit(walk, clause, spot);
    case KEYWORD_ANY_OF:
    case KEYWORD_ONE_OF:
        return choice_fits(walk, clause, spot);
    case KEYWORD_NOT:
        return !holds_strictly(walk, clause->schemas[0], spot) ||
               walk_fail(walk, spot, "must not fit the schema of the keyword not");
    case KEYWORD_IF:
        return branch_fits(walk, schema, clause, spot);
    default: /* $ref and allOf */
        return all_fit(walk, clause, spot);
    }
}

/* Checks a string that can also be read as a number or a boolean, against a keyword from
 * KEYWORD_TYPE to KEYWORD_MULTIPLE_OF. For type, const and enum, tries the string first, and then
 * the typed value. Not inlined, to keep its copy of the node out of the stack frames of the
 * recursion. */
__attribute__((noinline)) static bool untyped_fits(struct walk *walk, const struct schema *schema,
                                                   const struct schema_clause *clause,
                                                   const struct walk_spot *spot)
{
    struct tree_node node = *spot->node;
    const struct walk_spot typed = {&node, spot->parent};

    node.kind = node.also;
    if (clause->keyword >= KEYWORD_MINIMUM) {
        return node.kind != TREE_NUMBER || number_fits(walk, clause, &typed);
    }
    walk->n_trials++;
    const bool fits_as_text = clause_fits(walk, schema, clause, spot);
    walk->n_trials--;
    walk->guesses += !fits_as_text;
    return fits_as_text || clause_fits(walk, schema, clause, &typed);
}

/* Validates a placeholder such as ${PORT:8080} by its default, if the literal text is not valid. A
 * placeholder without a default passes. Returns false if the caller must validate the literal text
 * instead. Otherwise the result is in *ret_fits, which the caller presets to true. Not inlined, to
 * keep its copy of the node out of the stack frames of the recursion. */
__attribute__((noinline)) static bool check_placeholder(struct walk *walk,
                                                        const struct schema *schema,
                                                        const struct walk_spot *spot,
                                                        bool *ret_fits)
{
    struct tree_node value;
    /* The default is validated as a temporary node, `value`. That node lies outside any array, so
     * an error about it could not name an array index. So if the default of an array element is
     * invalid, return false, and the caller reports the error of the literal text. */
    const bool is_item = spot->parent != NULL && spot->parent->node->kind == TREE_ARRAY;
    const struct walk_spot copy = {&value, is_item ? NULL : spot->parent};

    if (!shorthand_is_placeholder(spot->node, &value) || holds_strictly(walk, schema, spot)) {
        return false;
    }
    walk->guesses += PLACEHOLDER_GUESSES;
    value.also = scalar_flat_kind(value.text, value.n);
    if (value.n == 0 || (walk->tree->syntax != DOCUMENT_ENV && tries(walk, schema, &copy))) {
        return true;
    }
    if (*value.text == '-') {
        /* The default begins with '-', so the placeholder has the form ${A:-1}. A shell takes ":-"
         * as the separator, and 1 as the default. Try that now. Spring takes -1 as the default,
         * which was tried above unless the format is .env. */
        value.also = scalar_flat_kind(++value.text, value.n - 1);
        value.n--;
    }
    if (is_item) {
        return value.n == 0 || tries(walk, schema, &copy);
    }
    *ret_fits = value.n == 0 || schema_fits(walk, schema, &copy);
    return true;
}

/* Groups the dotted names of a .properties object into nested members. Then checks `clause` and the
 * following clauses about members: properties, patternProperties and additionalProperties. Not
 * inlined, to keep its local tree out of the stack frames of the recursion. */
__attribute__((noinline)) static bool grouped_fits(struct walk *walk, const struct schema *schema,
                                                   const struct schema_clause *clause,
                                                   const struct walk_spot *spot)
{
    struct tree arena = {.fault = walk->tree->fault};
    struct tree_node object = *spot->node;
    const bool is_dotted = walk->is_dotted;
    bool result = nesting_group(walk, schema, &arena, &object);

    walk->is_dotted = true;
    for (; result && clause != NULL && schema_clause_is_about_members(clause);
         clause = clause->next) {
        result = clause_fits(walk, schema, clause, &(struct walk_spot){&object, spot->parent});
    }
    walk->is_dotted = is_dotted;
    tree_free(&arena);
    return result;
}

/* If the schema expects a list or null instead of this string, converts the string, validates it
 * into *ret_fits, and returns true. Otherwise returns false. Not inlined, to keep its local tree
 * out of the stack frames of the recursion. */
__attribute__((noinline)) static bool check_as_list(struct walk *walk, const struct schema *schema,
                                                    const struct walk_spot *spot, bool *ret_fits)
{
    struct tree arena = {.fault = &(struct document_fault){0}};
    struct tree_node value = *spot->node;
    const bool is_split = nesting_split(walk, schema, &arena, &value);

    if (is_split) {
        walk->guesses++;
        *ret_fits = schema_fits(walk, schema, &(struct walk_spot){&value, spot->parent});
    }
    tree_free(&arena);
    return is_split;
}

/* Returns whether the keyword can only be checked on the complete object or array, so that it must
 * be skipped for `part`. */
static bool needs_whole(struct walk *walk, const struct schema_clause *clause,
                        const struct tree_node *part)
{
    const enum keyword keyword = clause->keyword;

    if (keyword == KEYWORD_CONST || keyword == KEYWORD_ENUM) {
        return violation_other_types(walk, clause, part) == 0;
    }
    return keyword == KEYWORD_MIN_ITEMS || keyword == KEYWORD_CONTAINS ||
           keyword == KEYWORD_MIN_PROPERTIES || keyword == KEYWORD_NOT || keyword == KEYWORD_IF;
}

/* Returns whether the value at `spot` is valid against the schema. First handles strings that stand
 * for something else: placeholders and lists. Otherwise checks each keyword that applies to the
 * value's kind. */
bool schema_fits(struct walk *walk, const struct schema *schema, const struct walk_spot *spot)
{
    const struct tree_node *source = schema->spot.node;
    bool result = true;

    if (!walk_spend(walk, 1)) {
        return false;
    }
    if (source->kind == TREE_BOOLEAN && !tree_is_true(source)) {
        return walk_fail(walk, spot, "is not allowed by the schema") || forgives(walk);
    }
    if (walk->depth == WALK_DEPTH_MAX) {
        return walk_stop(walk, "more than 512 schemas apply within each other");
    }
    walk->depth++;
    walk->n_formats += schema->has_format;
    const bool is_judged = spot->node->kind == TREE_STRING && !walk->is_strict &&
                           walk->tree->syntax != DOCUMENT_JSON &&
                           (check_placeholder(walk, schema, spot, &result) ||
                            (walk->is_dotted && check_as_list(walk, schema, spot, &result)));
    bool is_grouped = false;
    for (const struct schema_clause *clause = schema->clauses;
         result && !is_judged && clause != NULL; clause = clause->next) {
        if (spot->node->is_part && needs_whole(walk, clause, spot->node)) {
            continue;
        }
        if (spot->node->also != 0 && clause->keyword >= KEYWORD_TYPE &&
            clause->keyword <= KEYWORD_MULTIPLE_OF) {
            result = untyped_fits(walk, schema, clause, spot) && walk_spend(walk, 1);
        } else if (schema_clause_is_about_members(clause) && spot->node->kind == TREE_OBJECT &&
                   tree_is_flat(walk->tree) && has_dotted_names(walk)) {
            result = is_grouped || grouped_fits(walk, schema, clause, spot);
            is_grouped = true;
        } else if ((keywords[clause->keyword].kinds >> spot->node->kind & 1) != 0) {
            result = clause_fits(walk, schema, clause, spot) && walk_spend(walk, 1);
        }
        result = result || forgives(walk);
    }
    walk->depth--;
    return result && !walk->is_stopped;
}

static bool document_fits(struct walk *walk, const struct schema *schema,
                          const struct tree_node *document)
{
    walk->is_overlay = tree_may_be_of_spring(walk->tree) && shorthand_is_overlay(document);
    return schema_fits(walk, schema, &(struct walk_spot){document, NULL});
}

bool schema_validate(const struct document_schema *schema, struct tree *tree)
{
    struct walk walk = {.tree = tree};
    size_t i = 0;

    while (i < tree->n_open && document_fits(&walk, schema->root, &tree->open[i])) {
        i++;
    }
    pattern_matcher_free(walk.matcher);
    if (i < tree->n_open && tree->n_open > 1 && !walk.is_stopped) {
        char *message = tree->fault->message;
        const size_t n = strlen(message);
        snprintf(message + n, sizeof(tree->fault->message) - n,
                 " (in the document that begins in line %u, which is document %zu)",
                 tree->open[i].line, i + 1);
    }
    return i == tree->n_open;
}
