/* See schema.h. The first misfit ends the walk. Messages show what the schema asks for, and of the value only its
 * type. */
#include "base/form/schema.h"

#include <stdio.h>
#include <string.h>

#define SHOWN_BYTES_MAX 100
/* The arguments of "%.*s". */
#define SHOWN(text, n) (int)((n) < SHOWN_BYTES_MAX ? (n) : SHOWN_BYTES_MAX), (text)

static bool fits(struct walk *walk, const struct schema *schema, const struct spot *spot);

/* As fits(), but a misfit is no fault. */
static bool tries(struct walk *walk, const struct schema *schema, const struct spot *spot)
{
    walk->n_trials++;
    const bool result = fits(walk, schema, spot);
    walk->n_trials--;
    return result;
}

/* For a condition: it asks what the document itself has, even in an overlay. */
static bool holds_strictly(struct walk *walk, const struct schema *schema, const struct spot *spot)
{
    const bool is_overlay = walk->is_overlay;

    walk->is_overlay = false;
    const bool result = tries(walk, schema, spot);
    walk->is_overlay = is_overlay;
    return result;
}

/* An overlay merges objects, but replaces an array with all that is in it. */
static bool is_partial(const struct walk *walk, const struct spot *spot)
{
    while (walk->is_overlay && spot != NULL && spot->node->kind == TREE_OBJECT) {
        spot = spot->parent;
    }
    return spot == NULL;
}

static const struct clause *clause_find(const struct schema *schema, enum keyword keyword)
{
    const struct clause *clause = schema->clauses;

    while (clause != NULL && clause->keyword != keyword) {
        clause = clause->next;
    }
    return clause;
}

/* Not inlined, so that its buffer is no part of the recursion. */
__attribute__((noinline)) static bool type_fail(struct walk *walk, unsigned types,
                                                const struct spot *spot)
{
    char names[96] = "";

    for (size_t i = 0, n = 0; types >> i != 0; i++) {
        if ((types >> i & 1) != 0) {
            n += (size_t)snprintf(names + n, sizeof(names) - n, "%s%s", n > 0 ? " or " : "",
                                  keyword_type_names[i]);
        }
    }
    return walk_fail(walk, spot, "must have the type %s, not %s", names,
                     keyword_type_names[spot->node->kind]);
}

static bool type_fits(struct walk *walk, unsigned types, const struct spot *spot)
{
    const struct tree_node *node = spot->node;

    if ((types >> node->kind & 1) != 0) {
        return true;
    }
    if (node->kind == TREE_NUMBER && (types & KIND_INTEGER) != 0 &&
        walk_spend(walk, node->n / WALK_STEP_BYTES)) {
        const struct numeral number = numeral_of(node);
        if (numeral_is_integer(&number)) {
            return true;
        }
    }
    return walk->n_trials == 0 && type_fail(walk, types, spot);
}

static bool enum_fits(struct walk *walk, const struct clause *clause, const struct spot *spot)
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
    return walk_fail(walk, spot, "must be one of the values of enum");
}

static bool number_fits(struct walk *walk, const struct clause *clause, const struct spot *spot)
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

static bool count_fits(struct walk *walk, const struct clause *clause, const struct spot *spot,
                       bool is_minimum)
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

static bool items_fit(struct walk *walk, const struct schema *schema, const struct clause *clause,
                      const struct spot *array)
{
    const struct clause *items = clause_find(schema, KEYWORD_ITEMS);
    const bool is_tuple = items != NULL && items->value->kind == TREE_ARRAY;
    size_t i = 0, end = array->node->n;

    if (clause != items) {
        i = is_tuple ? items->n_schemas : end;
    } else if (is_tuple && items->n_schemas < end) {
        end = items->n_schemas;
    }
    for (; i < end; i++) {
        const struct spot item = spot_member(array, i);
        if (!fits(walk, clause->schemas[clause == items && is_tuple ? i : 0], &item)) {
            return false;
        }
    }
    return true;
}

static bool contains(struct walk *walk, const struct schema *wanted, const struct spot *array)
{
    for (size_t i = 0; i < array->node->n && !walk->is_stopped; i++) {
        const struct spot item = spot_member(array, i);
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

static bool has_names(struct walk *walk, const struct tree_node *names, const struct spot *object)
{
    if (is_partial(walk, object)) {
        return true;
    }
    for (size_t i = 0; i < names->n; i++) {
        const struct tree_node *name = &names->members[i];
        if (member_find(walk, object->node, name->text, name->n) == NULL) {
            return walk_fail(walk, object, "the required property \"%.*s\" is missing",
                             SHOWN(name->text, name->n));
        }
    }
    return true;
}

static bool names_fit(struct walk *walk, const struct schema *schema, const struct spot *object)
{
    for (size_t i = 0; i < object->node->n; i++) {
        const struct spot member = spot_member(object, i);
        const struct tree_node name = {
            .kind = TREE_STRING, .text = member.node->name, .n = member.node->name_len};
        if (!tries(walk, schema, &(struct spot){&name, NULL})) {
            return walk_fail(walk, &member, "the name must fit the schema of propertyNames");
        }
    }
    return true;
}

static bool properties_fit(struct walk *walk, const struct clause *clause,
                           const struct spot *object)
{
    for (size_t i = 0; i < object->node->n && !walk->is_stopped; i++) {
        const struct spot member = spot_member(object, i);
        const struct tree_node *known =
            member_find(walk, clause->value, member.node->name, member.node->name_len);
        if (known != NULL &&
            !fits(walk, clause->schemas[known - clause->value->members], &member)) {
            return false;
        }
    }
    return true;
}

/* The first pattern from `i` on that matches the member's name, or their number. */
static size_t pattern_next(struct walk *walk, const struct clause *clause, size_t i,
                           const struct tree_node *member)
{
    while (i < clause->n_schemas &&
           !pattern_matches(clause->patterns[i], walk, member->name, member->name_len)) {
        i++;
    }
    return i;
}

static bool pattern_properties_fit(struct walk *walk, const struct clause *clause,
                                   const struct spot *object)
{
    for (size_t i = 0; i < object->node->n && walk_spend(walk, 1); i++) {
        const struct spot member = spot_member(object, i);
        for (size_t k = pattern_next(walk, clause, 0, member.node); k < clause->n_schemas;
             k = pattern_next(walk, clause, k + 1, member.node)) {
            if (!fits(walk, clause->schemas[k], &member)) {
                return false;
            }
        }
    }
    return true;
}

static bool other_properties_fit(struct walk *walk, const struct schema *schema,
                                 const struct clause *clause, const struct spot *object)
{
    const struct clause *named = clause_find(schema, KEYWORD_PROPERTIES);
    const struct clause *matched = clause_find(schema, KEYWORD_PATTERN_PROPERTIES);

    for (size_t i = 0; i < object->node->n; i++) {
        const struct spot member = spot_member(object, i);
        const bool is_known =
            (named != NULL &&
             member_find(walk, named->value, member.node->name, member.node->name_len) != NULL) ||
            (matched != NULL && pattern_next(walk, matched, 0, member.node) < matched->n_schemas);
        if (!is_known && !fits(walk, clause->schemas[0], &member)) {
            return false;
        }
    }
    return true;
}

static bool dependencies_fit(struct walk *walk, const struct clause *clause,
                             const struct spot *object)
{
    for (size_t i = 0; i < clause->n_schemas; i++) {
        const struct tree_node *dependency = &clause->value->members[i];
        if (member_find(walk, object->node, dependency->name, dependency->name_len) != NULL &&
            !(clause->schemas[i] != NULL ? fits(walk, clause->schemas[i], object)
                                         : has_names(walk, dependency, object))) {
            return false;
        }
    }
    return true;
}

static bool all_fit(struct walk *walk, const struct clause *clause, const struct spot *spot)
{
    for (size_t i = 0; i < clause->n_schemas; i++) {
        if (!(clause->schemas[i] != NULL ? fits(walk, clause->schemas[i], spot)
                                         : keywords_check(walk, spot))) {
            return false;
        }
    }
    return true;
}

static bool choice_fits(struct walk *walk, const struct clause *clause, const struct spot *spot)
{
    const size_t enough = clause->keyword == KEYWORD_ONE_OF && !is_partial(walk, spot) ? 2 : 1;
    size_t n = 0;

    for (size_t i = 0; i < clause->n_schemas && n < enough; i++) {
        n += tries(walk, clause->schemas[i], spot);
    }
    return n == 1 || walk_fail(walk, spot, "fits %s of the schemas of %s",
                               n == 0 ? "none" : "more than one", keywords[clause->keyword].name);
}

static bool branch_fits(struct walk *walk, const struct schema *schema, const struct clause *clause,
                        const struct spot *spot)
{
    const struct clause *branch = clause_find(
        schema, holds_strictly(walk, clause->schemas[0], spot) ? KEYWORD_THEN : KEYWORD_ELSE);

    return branch == NULL || fits(walk, branch->schemas[0], spot);
}

/* After a stop the result means nothing. */
static bool clause_fits(struct walk *walk, const struct schema *schema, const struct clause *clause,
                        const struct spot *spot)
{
    switch (clause->keyword) {
    case KEYWORD_TYPE:
        return type_fits(walk, clause->types, spot);
    case KEYWORD_CONST:
        return walk_order(walk, spot->node, clause->value) == 0 ||
               walk_fail(walk, spot, "must equal the value of const");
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
               walk_fail(walk, spot, "must match the pattern %.*s",
                         SHOWN(clause->value->text, clause->value->n));
    case KEYWORD_ITEMS:
    case KEYWORD_ADDITIONAL_ITEMS:
        return items_fit(walk, schema, clause, spot);
    case KEYWORD_CONTAINS:
        return contains(walk, clause->schemas[0], spot);
    case KEYWORD_UNIQUE_ITEMS:
        return clause->value->n == 0 || walk_check_unique(walk, spot);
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

/* For a string that is also a number or a boolean, and a keyword from type to multipleOf. Not inlined, so that its
 * copy is no part of the recursion. */
__attribute__((noinline)) static bool untyped_fits(struct walk *walk, const struct schema *schema,
                                                   const struct clause *clause,
                                                   const struct spot *spot)
{
    struct tree_node node = *spot->node;
    const struct spot typed = {&node, spot->parent};

    node.kind = node.also;
    node.n = node.kind == TREE_BOOLEAN ? node.text[0] == 't' : node.n;
    if (clause->keyword >= KEYWORD_MINIMUM) {
        return node.kind != TREE_NUMBER || number_fits(walk, clause, &typed);
    }
    walk->n_trials++;
    const bool fits_as_text = clause_fits(walk, schema, clause, spot);
    walk->n_trials--;
    return fits_as_text || clause_fits(walk, schema, clause, &typed);
}

static bool fits(struct walk *walk, const struct schema *schema, const struct spot *spot)
{
    const struct tree_node *source = schema->spot.node;
    bool result = walk_spend(walk, 1);

    if (source->kind == TREE_BOOLEAN && source->n == 0) {
        return walk_fail(walk, spot, "is not allowed by the schema");
    }
    if (walk->depth == WALK_DEPTH_MAX) {
        return walk_stop(walk, "more than 512 schemas apply within each other");
    }
    walk->depth++;
    for (const struct clause *clause = schema->clauses; result && clause != NULL;
         clause = clause->next) {
        if (spot->node->also != 0 && clause->keyword >= KEYWORD_TYPE &&
            clause->keyword <= KEYWORD_MULTIPLE_OF) {
            result = untyped_fits(walk, schema, clause, spot) && walk_spend(walk, 1);
        } else if ((keywords[clause->keyword].kinds >> spot->node->kind & 1) != 0) {
            result = clause_fits(walk, schema, clause, spot) && walk_spend(walk, 1);
        }
    }
    walk->depth--;
    return result;
}

/* Whether the object has a value of this dotted name, however its parts are nested. */
static bool has_setting(const struct tree_node *object, const char *name)
{
    for (const char *dot = strchr(name, '.'); dot != NULL; dot = strchr(dot + 1, '.')) {
        const struct tree_node *inner = tree_find(object, name, (size_t)(dot - name));
        if (inner != NULL && has_setting(inner, dot + 1)) {
            return true;
        }
    }
    const struct tree_node *value = tree_find(object, name, strlen(name));
    return value != NULL && value->kind != TREE_OBJECT && value->kind != TREE_NULL;
}

/* Whether the object has a value whose dotted name goes on after `prefix`, which ends with a dot. */
static bool has_setting_below(const struct tree_node *object, const char *prefix)
{
    const size_t n = strlen(prefix);
    for (size_t i = 0; object->kind == TREE_OBJECT && i < object->n; i++) {
        const struct tree_node *member = &object->members[i];
        const size_t len = member->name_len;
        if (len >= n ? memcmp(member->name, prefix, n) == 0 && member->kind != TREE_NULL
                     : prefix[len] == '.' && memcmp(member->name, prefix, len) == 0 &&
                           has_setting_below(member, prefix + len + 1)) {
            return true;
        }
    }
    return false;
}

static bool document_fits(struct walk *walk, const struct schema *schema,
                          const struct tree_node *document)
{
    walk->is_overlay =
        walk->tree->may_have_profiles && (has_setting_below(document, "spring.config.activate.") ||
                                          has_setting(document, "spring.profiles"));
    return fits(walk, schema, &(struct spot){document, NULL});
}

bool schema_validate(const struct form_schema *schema, struct tree *tree)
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
                 " (in the document that begins in line %u)", tree->open[i].line);
    }
    return i == tree->n_open;
}
