/* Compiles the parsed tree of a JSON Schema into the structures of schema.h.
 *
 * 1. Check that each keyword has a valid value.
 * 2. Compile each subschema, and register its $id.
 * 3. Resolve each $ref. This may compile further subschemas.
 * 4. Reject cycles of references that never descend into the value, because validation would not
 *    end.
 *
 * Compilation also fails on a remote or dangling $ref, an invalid pattern, or an unsupported
 * keyword of a later draft. The first error is stored in the tree's `fault`.
 *
 * schema.h defines "clause" and "spot".
 */
#include "base/text.h"
#include "document/schema/schema.h"
#include "document/schema/uri.h"

#include <search.h>
#include <stdlib.h>

#define META_SCHEMA "json-schema.org/draft-07/schema"

struct identity {
    const char *uri;
    struct schema *schema;
};

struct compiler {
    struct document_schema *result;
    struct walk walk;
    struct schema **last;   /* Where to append to the list of all compiled schemas */
    void *by_node, *by_uri; /* tsearch() trees that find a schema by its node, or by its URI */
};

static void *take_zeros(struct compiler *compiler, size_t bytes)
{
    void *memory = tree_take(compiler->walk.tree, bytes);
    if (memory == NULL) {
        return NULL;
    }
    return memset(memory, 0, bytes);
}

/* Copies a spot (a node and the link to its parent) into the tree's memory, so that later passes
 * can report where an error is. Returns NULL if out of memory. */
static const struct walk_spot *spot_keep(struct compiler *compiler, struct walk_spot spot)
{
    return tree_copy(compiler->walk.tree, &spot, sizeof(spot));
}

static int node_order(const void *left, const void *right)
{
    const uintptr_t a = (uintptr_t)((const struct schema *)left)->spot.node;
    const uintptr_t b = (uintptr_t)((const struct schema *)right)->spot.node;
    return (a > b) - (a < b);
}

static int uri_order(const void *left, const void *right)
{
    return strcmp(((const struct identity *)left)->uri, ((const struct identity *)right)->uri);
}

static struct schema *schema_at(const struct compiler *compiler, const struct tree_node *node)
{
    struct schema *const *found =
        tfind(&(struct schema){.spot.node = node}, &compiler->by_node, node_order);
    return found != NULL ? *found : NULL;
}

static struct schema *schema_named(const struct compiler *compiler, const char *uri)
{
    struct identity *const *found =
        tfind(&(struct identity){.uri = uri}, &compiler->by_uri, uri_order);
    return found != NULL ? (*found)->schema : NULL;
}

/* Registers `schema` under a URI. If two schemas have the same URI, the first keeps it. Returns a
 * copy of the URI, or NULL if out of memory. */
static const char *identity_add(struct compiler *compiler, struct schema *schema, const char *uri,
                                size_t n)
{
    struct tree *tree = compiler->walk.tree;
    struct identity *identity = tree_take(tree, sizeof(*identity));

    if (identity == NULL) {
        return NULL;
    }
    *identity = (struct identity){tree_copy(tree, uri, n), schema};
    if (identity->uri == NULL || tsearch(identity, &compiler->by_uri, uri_order) == NULL) {
        tree_fail_memory(tree);
        return NULL;
    }
    return identity->uri;
}

static bool uri_of(struct compiler *compiler, const struct schema *schema,
                   const struct tree_node *value, char ret_uri[URI_BYTES])
{
    return uri_resolve(schema->base, value->text, value->n, ret_uri) ||
           walk_fail(&compiler->walk, &(struct walk_spot){value, &schema->spot},
                     "the URI has a NUL, or more than %d bytes", URI_BYTES - 1);
}

/* Registers the schema under its $id, if it has one, and makes that its base URI. Draft-07 ignores
 * an $id beside a $ref. We honour such an $id in the root schema anyway, because schema generators
 * rely on that. */
static bool id_read(struct compiler *compiler, struct schema *schema)
{
    const struct tree_node *id = keyword_find(schema->spot.node, KEYWORD_ID);
    char uri[URI_BYTES];

    if (id == NULL || (keyword_find(schema->spot.node, KEYWORD_REF) != NULL &&
                       !compiler->result->ref_has_siblings && schema->spot.parent != NULL)) {
        return true;
    }
    if (!uri_of(compiler, schema, id, uri)) {
        return false;
    }
    const size_t n = strcspn(uri, "#");
    if (uri[n] == '#' && identity_add(compiler, schema, uri, strlen(uri)) == NULL) {
        return false;
    }
    schema->base = identity_add(compiler, schema, uri, n);
    return schema->base != NULL;
}

static struct schema *schema_new(struct compiler *compiler, struct walk_spot spot,
                                 const char *base);

static bool subschemas_compile(struct compiler *compiler, const struct schema *schema,
                               struct schema_clause *clause)
{
    const enum keyword_takes takes = keywords[clause->keyword].takes;
    const bool is_one = takes == KEYWORD_TAKES_SCHEMA ||
                        (takes == KEYWORD_TAKES_ITEMS && clause->value->kind != TREE_ARRAY);
    const struct walk_spot *spot =
        spot_keep(compiler, (struct walk_spot){clause->value, &schema->spot});

    clause->n_schemas = is_one ? 1 : clause->value->n;
    clause->schemas = take_zeros(compiler, clause->n_schemas * sizeof(*clause->schemas));
    if (spot == NULL || clause->schemas == NULL) {
        return false;
    }
    for (size_t i = 0; i < clause->n_schemas; i++) {
        const struct walk_spot member = is_one ? *spot : walk_spot_member(spot, i);
        if (member.node->kind != TREE_ARRAY &&
            (clause->schemas[i] = schema_new(compiler, member, schema->base)) == NULL) {
            return false;
        }
    }
    return true;
}

static bool patterns_compile(struct compiler *compiler, struct schema_clause *clause,
                             const struct walk_spot *spot)
{
    const bool is_one = clause->keyword == KEYWORD_PATTERN;
    const size_t n = is_one ? 1 : clause->value->n;

    clause->patterns = take_zeros(compiler, n * sizeof(*clause->patterns));
    for (size_t i = 0; clause->patterns != NULL && i < n; i++) {
        const struct walk_spot own = is_one ? *spot : walk_spot_member(spot, i);
        clause->patterns[i] = pattern_new(&compiler->result->patterns, &compiler->walk, &own,
                                          is_one ? own.node->text : own.node->name,
                                          is_one ? own.node->n : own.node->name_len);
        if (clause->patterns[i] == NULL) {
            return false;
        }
    }
    return clause->patterns != NULL;
}

static bool enum_compile(struct compiler *compiler, struct schema_clause *clause)
{
    const struct tree_node **sorted = walk_sort(&compiler->walk, clause->value);

    if (sorted == NULL) {
        return false;
    }
    clause->sorted = tree_copy(compiler->walk.tree, sorted, clause->value->n * sizeof(*sorted));
    free(sorted);
    return clause->sorted != NULL;
}

static bool number_compile(struct compiler *compiler, struct schema_clause *clause,
                           const struct walk_spot *spot)
{
    struct numeral *number = tree_take(compiler->walk.tree, sizeof(*number));

    if (number == NULL) {
        return false;
    }
    *number = numeral_of(clause->value);
    if (keywords[clause->keyword].takes == KEYWORD_TAKES_COUNT) {
        clause->count = numeral_count(number);
        return true;
    }
    clause->number = number;
    return clause->keyword != KEYWORD_MULTIPLE_OF ||
           number->n_digits <= NUMERAL_DIVISOR_DIGITS_MAX ||
           walk_fail(&compiler->walk, spot, "the keyword multipleOf takes at most %d digits",
                     NUMERAL_DIVISOR_DIGITS_MAX);
}

static bool clause_compile(struct compiler *compiler, const struct schema *schema,
                           struct schema_clause *clause)
{
    const struct walk_spot spot = {clause->value, &schema->spot};

    if ((clause->keyword == KEYWORD_PATTERN || clause->keyword == KEYWORD_PATTERN_PROPERTIES) &&
        !patterns_compile(compiler, clause, &spot)) {
        return false;
    }
    switch (keywords[clause->keyword].takes) {
    case KEYWORD_TAKES_NUMBER:
    case KEYWORD_TAKES_POSITIVE:
    case KEYWORD_TAKES_COUNT:
        return number_compile(compiler, clause, &spot);
    case KEYWORD_TAKES_TYPES:
        clause->types = keyword_types(clause->value);
        return true;
    case KEYWORD_TAKES_SCHEMA ... KEYWORD_TAKES_DEPENDENCIES:
        return subschemas_compile(compiler, schema, clause);
    case KEYWORD_TAKES_LATER:
        return walk_fail(&compiler->walk, &spot,
                         "the keyword %s is not supported: it is not part of draft-07",
                         keywords[clause->keyword].name);
    default:
        return clause->keyword != KEYWORD_ENUM || enum_compile(compiler, clause);
    }
}

/* Compiles the schema at `spot` with its subschemas, or returns the existing result for that node.
 * The node must have passed keywords_check(), and the parents of `spot` must stay valid. Returns
 * NULL on failure. */
static struct schema *schema_new(struct compiler *compiler, struct walk_spot spot, const char *base)
{
    struct schema *schema = schema_at(compiler, spot.node);

    if (schema != NULL) {
        return schema;
    }
    schema = tree_take(compiler->walk.tree, sizeof(*schema));
    if (schema == NULL) {
        return NULL;
    }
    *schema = (struct schema){
        .spot = spot, .has_format = keyword_find(spot.node, KEYWORD_FORMAT) != NULL, .base = base};
    *compiler->last = schema;
    compiler->last = &schema->next;
    if (tsearch(schema, &compiler->by_node, node_order) == NULL) {
        tree_fail_memory(compiler->walk.tree);
        return NULL;
    }
    if ((spot.parent == NULL && identity_add(compiler, schema, "", 0) == NULL) ||
        !id_read(compiler, schema)) {
        return NULL;
    }
    struct schema_clause **last = &schema->clauses;
    for (enum keyword keyword = 0; keyword < KEYWORD_UNKNOWN; keyword++) {
        struct schema_clause clause = {.keyword = keyword,
                                       .value = keyword_find(spot.node, keyword)};
        if (clause.value == NULL || (keywords[keyword].kinds == KEYWORD_KIND_NONE &&
                                     keywords[keyword].takes < KEYWORD_TAKES_SCHEMA)) {
            continue;
        }
        if (!clause_compile(compiler, schema, &clause) ||
            (*last = tree_copy(compiler->walk.tree, &clause, sizeof(clause))) == NULL) {
            return NULL;
        }
        last = &(*last)->next;
    }
    return schema;
}

/* Consumes the next token of a JSON pointer at *at. Returns the member of `node` that the token
 * names, or NULL if there is none. */
static const struct tree_node *token_follow(const struct tree_node *node, const char **at,
                                            const char *end)
{
    char token[URI_BYTES];
    const char *in = *at + 1;
    size_t n = 0;

    for (; in < end && *in != '/'; in++) {
        const bool is_escape = *in == '~' && (in[1] == '0' || in[1] == '1');
        in += is_escape;
        token[n++] = (char)(is_escape ? "~/"[*in - '0'] : *in);
    }
    token[n] = '\0';
    *at = in;
    if (node->kind != TREE_ARRAY) {
        return tree_find(node, token, n);
    }
    const size_t i = strtoul(token, NULL, 10);
    return n > 0 && strspn(token, "0123456789") == n && i < node->n ? &node->members[i] : NULL;
}

static bool ref_fail(struct compiler *compiler, const struct walk_spot *ref, const char *cause)
{
    return walk_fail(&compiler->walk, ref, "the $ref \"%.*s\" %s",
                     (int)(ref->node->n < 120 ? ref->node->n : 120), ref->node->text, cause);
}

/* Follows a JSON pointer from the schema *target, and replaces *target by the schema that it leads
 * to. Compiles that schema if necessary: it may lie within an unknown keyword, where nothing has
 * been compiled yet. */
static bool pointer_follow(struct compiler *compiler, const struct walk_spot *ref, char *pointer,
                           struct schema **target)
{
    const char *at = pointer, *end = pointer + uri_unescape(pointer), *base = (*target)->base;
    const struct walk_spot *spot = &(*target)->spot;

    while (at < end) {
        const struct tree_node *node = token_follow(spot->node, &at, end);
        if (node == NULL) {
            return ref_fail(compiler, ref, "names nothing in this schema");
        }
        *target = schema_at(compiler, node);
        if (*target != NULL) {
            base = (*target)->base;
            spot = &(*target)->spot;
            continue;
        }
        spot = spot_keep(compiler, (struct walk_spot){node, spot});
        if (spot == NULL) {
            return false;
        }
    }
    if (*target != NULL) {
        return true;
    }
    if (!keywords_check(&compiler->walk, spot)) {
        return false;
    }
    *target = schema_new(compiler, *spot, base);
    return *target != NULL;
}

/* Finds the schema to which a $ref refers, and stores it in clause->schemas[0]. First looks up the
 * whole URI. If that finds nothing, looks up the URI without its #fragment, and follows the
 * fragment as a JSON pointer. The result stays NULL for a reference to the meta-schema of draft-07,
 * which is the standard's schema that describes valid schemas. */
static bool ref_resolve(struct compiler *compiler, const struct schema *schema,
                        struct schema_clause *clause)
{
    const struct walk_spot ref = {clause->value, &schema->spot};
    char uri[URI_BYTES];

    clause->schemas = take_zeros(compiler, sizeof(*clause->schemas));
    if (clause->schemas == NULL || !uri_of(compiler, schema, clause->value, uri)) {
        return false;
    }
    clause->n_schemas = 1;
    clause->schemas[0] = schema_named(compiler, uri);
    if (clause->schemas[0] != NULL || strcmp(uri, "http://" META_SCHEMA) == 0 ||
        strcmp(uri, "https://" META_SCHEMA) == 0) {
        return true;
    }
    char *fragment = uri + strcspn(uri, "#");
    if (*fragment == '#') {
        *fragment++ = '\0';
    }
    clause->schemas[0] = schema_named(compiler, uri);
    if (clause->schemas[0] == NULL) {
        return ref_fail(compiler, &ref,
                        "is remote, and nothing is fetched; copy its schema into definitions");
    }
    if (*fragment != '/') {
        return ref_fail(compiler, &ref, "names nothing in this schema");
    }
    return pointer_follow(compiler, &ref, fragment, &clause->schemas[0]);
}

/* Searches depth-first through the schemas that apply to the same value as `schema`, such as by
 * $ref or allOf. Fails if they form a cycle or too long a chain. */
static bool check_cycles(struct compiler *compiler, struct schema *schema, size_t depth)
{
    if (schema == NULL || schema->search == SCHEMA_ENDS) {
        return true;
    }
    if (schema->search == SCHEMA_ENTERED || depth == WALK_DEPTH_MAX) {
        return walk_fail(&compiler->walk, &schema->spot, "%s",
                         depth == WALK_DEPTH_MAX
                             ? "too many $ref follow each other"
                             : "a $ref leads back to this schema for the same value, without end");
    }
    schema->search = SCHEMA_ENTERED;
    for (const struct schema_clause *clause = schema->clauses; clause != NULL;
         clause = clause->next) {
        const bool stays =
            clause->keyword == KEYWORD_REF ||
            (clause->keyword >= KEYWORD_DEPENDENCIES && clause->keyword <= KEYWORD_ELSE);
        for (size_t i = 0; stays && i < clause->n_schemas; i++) {
            if (!check_cycles(compiler, clause->schemas[i], depth + 1)) {
                return false;
            }
        }
    }
    schema->search = SCHEMA_ENDS;
    return true;
}

static bool is_later_draft(const struct tree_node *root)
{
    const struct tree_node *draft = keyword_find(root, KEYWORD_SCHEMA);

    return draft != NULL && draft->kind == TREE_STRING &&
           memmem(draft->text, draft->n, "/draft/20", strlen("/draft/20")) != NULL;
}

static void free_nothing(void *)
{
}

/* Checks the keywords, compiles the subschemas, resolves each $ref, and rejects cycles. */
static bool run_passes(struct compiler *compiler)
{
    struct document_schema *schema = compiler->result;
    const struct walk_spot root = {&schema->tree.open[0], NULL};

    schema->ref_has_siblings = is_later_draft(root.node);
    if (!keywords_check(&compiler->walk, &root) || schema_new(compiler, root, "") == NULL) {
        return false;
    }
    for (struct schema *each = schema->root; each != NULL; each = each->next) {
        if (each->clauses == NULL || each->clauses->keyword != KEYWORD_REF) {
            continue;
        }
        if (!ref_resolve(compiler, each, each->clauses)) {
            return false;
        }
        if (!schema->ref_has_siblings) {
            each->clauses->next = NULL;
        }
    }
    for (struct schema *each = schema->root; each != NULL; each = each->next) {
        if (!check_cycles(compiler, each, 0)) {
            return false;
        }
    }
    return true;
}

bool schema_compile(struct document_schema *schema)
{
    struct compiler compiler = {schema, {.tree = &schema->tree}, &schema->root, NULL, NULL};
    const bool ok = run_passes(&compiler);

    tdestroy(compiler.by_node, free_nothing);
    tdestroy(compiler.by_uri, free_nothing);
    return ok;
}
