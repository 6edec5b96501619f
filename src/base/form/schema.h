/* A compiled JSON Schema. compile.c makes it, and validate.c applies it. Private to this folder. */
#ifndef TIERKV_BASE_FORM_SCHEMA_H
#define TIERKV_BASE_FORM_SCHEMA_H

#include "base/form/keywords.h"
#include "base/form/numeral.h"
#include "base/form/pattern.h"

/* One keyword of a schema. */
struct clause {
    enum keyword keyword;
    const struct tree_node *value;
    struct clause *next;
    /* One, or one for each member of the value. NULL for names in `dependencies`, and for the meta-schema */
    struct schema **schemas;
    uint32_t n_schemas;
    union {
        uint32_t count;
        unsigned types;
        const struct numeral *number;
        const struct tree_node **sorted; /* Of enum */
        const struct pattern **patterns; /* One, or one for each member */
    };
};

struct schema {
    struct spot spot;
    struct clause *clauses; /* In the order of KEYWORDS */
    bool has_format;
    /* For compiling. */
    const char *base;
    struct schema *next;
    enum { SCHEMA_NEW, SCHEMA_ENTERED, SCHEMA_ENDS } search;
};

struct form_schema {
    struct tree tree; /* Also holds the text, the schemas and their clauses */
    struct patterns patterns;
    struct schema *root;
    bool
        ref_has_siblings; /* Draft-07 ignores the keywords beside a $ref; later drafts apply them */
};

static inline const struct clause *clause_find(const struct schema *schema, enum keyword keyword)
{
    const struct clause *clause = schema->clauses;

    while (clause != NULL && clause->keyword != keyword) {
        clause = clause->next;
    }
    return clause;
}

static inline bool clause_is_about_members(const struct clause *clause)
{
    return clause->keyword >= KEYWORD_PROPERTIES &&
           clause->keyword <= KEYWORD_ADDITIONAL_PROPERTIES;
}

/* Fills in `schema`, whose tree has been read. */
bool schema_compile(struct form_schema *schema);
/* Whether each document of the tree fits. */
bool schema_validate(const struct form_schema *schema, struct tree *tree);
/* Whether one value fits. A fault goes to the walk. */
bool schema_fits(struct walk *walk, const struct schema *schema, const struct spot *spot);

#endif
