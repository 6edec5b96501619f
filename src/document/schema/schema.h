/* A compiled JSON Schema. compile.c makes it, and validate.c applies it. A struct walk_spot is a
 * node of a parsed tree together with its ancestors, and a struct walk is the state of one
 * validation. Private to this folder. */
#ifndef TIERKV_DOCUMENT_SCHEMA_SCHEMA_H
#define TIERKV_DOCUMENT_SCHEMA_SCHEMA_H

#include "document/schema/document.h"
#include "document/schema/keywords.h"
#include "document/schema/numeral.h"
#include "document/schema/pattern.h"
#include "document/tree/scalar.h"

/* A "clause" is one keyword of a compiled schema. */
struct schema_clause {
    enum keyword keyword;
    const struct tree_node *value;
    struct schema_clause *next;
    /* The compiled schemas that are nested in this keyword: a single one, or one for each member of
     * `value`. An entry is NULL in two cases: for a member of `dependencies` that is an array of
     * property names, and for a $ref to the meta-schema (the standard's schema that describes valid
     * schemas). */
    struct schema **schemas;
    uint32_t n_schemas;
    union {
        uint32_t count;
        unsigned types;
        const struct numeral *number;
        const struct tree_node **sorted; /* The values of `enum`, sorted by walk_order() */
        /* The compiled regular expressions: one for `pattern`, or one for each member of
         * `patternProperties`. */
        const struct pattern **patterns;
    };
};

struct schema {
    struct walk_spot spot;
    struct schema_clause *clauses; /* The list of the schema's keywords, in the order of KEYWORDS */
    bool has_format;
    /* Set during compilation: the base URI for resolving $ref, the next entry in the list of all
     * subschemas, and how far the depth-first search for $ref cycles has got with this schema. */
    const char *base;
    struct schema *next;
    enum { SCHEMA_NEW, SCHEMA_ENTERED, SCHEMA_ENDS } search;
};

struct document_schema {
    struct tree tree; /* The parsed JSON. Its memory also holds the text, schemas and clauses */
    struct patterns patterns;
    struct schema *root;
    /* Whether keywords beside a $ref apply. Draft-07 ignores them; later drafts apply them. */
    bool ref_has_siblings;
};

static inline const struct schema_clause *schema_clause_find(const struct schema *schema,
                                                             enum keyword keyword)
{
    const struct schema_clause *clause = schema->clauses;

    while (clause != NULL && clause->keyword != keyword) {
        clause = clause->next;
    }
    return clause;
}

static inline bool schema_clause_is_about_members(const struct schema_clause *clause)
{
    return clause->keyword >= KEYWORD_PROPERTIES &&
           clause->keyword <= KEYWORD_ADDITIONAL_PROPERTIES;
}

/* Parses a document with the parser for tree->syntax. */
tree_reader document_text_read;
/* Compiles the parsed JSON in schema->tree, and fills in the other fields of `schema`. */
bool schema_compile(struct document_schema *schema);
/* Returns whether all documents in the tree are valid. An error is stored in tree->fault. */
bool schema_validate(const struct document_schema *schema, struct tree *tree);
/* Returns whether the value at `spot` is valid. An error is reported through walk_fail(). */
bool schema_fits(struct walk *walk, const struct schema *schema, const struct walk_spot *spot);

#endif
