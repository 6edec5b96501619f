/* The keywords of JSON Schema draft-07, and the kind of value that each keyword takes. Schemas are
 * checked against this table instead of the draft's meta-schema (the schema of schemas). Private to
 * this folder. */
#ifndef TIERKV_DOCUMENT_SCHEMA_KEYWORDS_H
#define TIERKV_DOCUMENT_SCHEMA_KEYWORDS_H

#include "document/schema/walk.h"

enum keyword_takes {
    KEYWORD_TAKES_ANYTHING,
    KEYWORD_TAKES_BOOLEAN,
    KEYWORD_TAKES_NUMBER,
    KEYWORD_TAKES_POSITIVE,
    KEYWORD_TAKES_COUNT,
    KEYWORD_TAKES_STRING,
    KEYWORD_TAKES_ARRAY,
    KEYWORD_TAKES_NAMES,
    KEYWORD_TAKES_TYPES,
    KEYWORD_TAKES_SCHEMA,
    KEYWORD_TAKES_SCHEMAS,
    KEYWORD_TAKES_ITEMS,      /* A schema, or an array of schemas */
    KEYWORD_TAKES_SCHEMA_MAP, /* An object whose members are schemas */
    /* An object whose members are schemas or arrays of property names */
    KEYWORD_TAKES_DEPENDENCIES,
    KEYWORD_TAKES_LATER, /* The keyword belongs to a later draft, and is not supported */
};

#define KEYWORD_KIND(kind) (1U << TREE_##kind)
#define KEYWORD_KIND_ANY   0x3fU
#define KEYWORD_KIND_NONE  0U
/* The bit for JSON Schema's type "integer" in a set from keyword_types(). It has no KEYWORD_KIND(),
 * because a parsed integer is a TREE_NUMBER like any other number. */
#define KEYWORD_KIND_INTEGER 0x40U

/* All keywords, in the order in which they are checked. The columns are: the enum constant, the
 * name, the value that the keyword takes (enum keyword_takes), and the kinds of document values
 * that it checks. KEYWORD_KIND_NONE means that the keyword checks nothing by itself. */
#define KEYWORDS(X)                                                                                \
    X(REF, "$ref", STRING, KEYWORD_KIND_ANY)                                                       \
    X(TYPE, "type", TYPES, KEYWORD_KIND_ANY)                                                       \
    X(CONST, "const", ANYTHING, KEYWORD_KIND_ANY)                                                  \
    X(ENUM, "enum", ARRAY, KEYWORD_KIND_ANY)                                                       \
    X(MINIMUM, "minimum", NUMBER, KEYWORD_KIND(NUMBER))                                            \
    X(MAXIMUM, "maximum", NUMBER, KEYWORD_KIND(NUMBER))                                            \
    X(EXCLUSIVE_MINIMUM, "exclusiveMinimum", NUMBER, KEYWORD_KIND(NUMBER))                         \
    X(EXCLUSIVE_MAXIMUM, "exclusiveMaximum", NUMBER, KEYWORD_KIND(NUMBER))                         \
    X(MULTIPLE_OF, "multipleOf", POSITIVE, KEYWORD_KIND(NUMBER))                                   \
    X(MIN_LENGTH, "minLength", COUNT, KEYWORD_KIND(STRING))                                        \
    X(MAX_LENGTH, "maxLength", COUNT, KEYWORD_KIND(STRING))                                        \
    X(PATTERN, "pattern", STRING, KEYWORD_KIND(STRING))                                            \
    X(MIN_ITEMS, "minItems", COUNT, KEYWORD_KIND(ARRAY))                                           \
    X(MAX_ITEMS, "maxItems", COUNT, KEYWORD_KIND(ARRAY))                                           \
    X(ITEMS, "items", ITEMS, KEYWORD_KIND(ARRAY))                                                  \
    X(ADDITIONAL_ITEMS, "additionalItems", SCHEMA, KEYWORD_KIND(ARRAY))                            \
    X(CONTAINS, "contains", SCHEMA, KEYWORD_KIND(ARRAY))                                           \
    X(UNIQUE_ITEMS, "uniqueItems", BOOLEAN, KEYWORD_KIND(ARRAY))                                   \
    X(MIN_PROPERTIES, "minProperties", COUNT, KEYWORD_KIND(OBJECT))                                \
    X(MAX_PROPERTIES, "maxProperties", COUNT, KEYWORD_KIND(OBJECT))                                \
    X(REQUIRED, "required", NAMES, KEYWORD_KIND(OBJECT))                                           \
    X(PROPERTY_NAMES, "propertyNames", SCHEMA, KEYWORD_KIND(OBJECT))                               \
    X(PROPERTIES, "properties", SCHEMA_MAP, KEYWORD_KIND(OBJECT))                                  \
    X(PATTERN_PROPERTIES, "patternProperties", SCHEMA_MAP, KEYWORD_KIND(OBJECT))                   \
    X(ADDITIONAL_PROPERTIES, "additionalProperties", SCHEMA, KEYWORD_KIND(OBJECT))                 \
    X(DEPENDENCIES, "dependencies", DEPENDENCIES, KEYWORD_KIND(OBJECT))                            \
    X(ALL_OF, "allOf", SCHEMAS, KEYWORD_KIND_ANY)                                                  \
    X(ANY_OF, "anyOf", SCHEMAS, KEYWORD_KIND_ANY)                                                  \
    X(ONE_OF, "oneOf", SCHEMAS, KEYWORD_KIND_ANY)                                                  \
    X(NOT, "not", SCHEMA, KEYWORD_KIND_ANY)                                                        \
    X(IF, "if", SCHEMA, KEYWORD_KIND_ANY)                                                          \
    X(THEN, "then", SCHEMA, KEYWORD_KIND_NONE)                                                     \
    X(ELSE, "else", SCHEMA, KEYWORD_KIND_NONE)                                                     \
    X(DEFINITIONS, "definitions", SCHEMA_MAP, KEYWORD_KIND_NONE)                                   \
    X(DEFS, "$defs", SCHEMA_MAP, KEYWORD_KIND_NONE)                                                \
    X(ID, "$id", STRING, KEYWORD_KIND_NONE)                                                        \
    X(SCHEMA, "$schema", STRING, KEYWORD_KIND_NONE)                                                \
    X(COMMENT, "$comment", STRING, KEYWORD_KIND_NONE)                                              \
    X(TITLE, "title", STRING, KEYWORD_KIND_NONE)                                                   \
    X(DESCRIPTION, "description", STRING, KEYWORD_KIND_NONE)                                       \
    X(FORMAT, "format", STRING, KEYWORD_KIND_NONE)                                                 \
    X(CONTENT_MEDIA_TYPE, "contentMediaType", STRING, KEYWORD_KIND_NONE)                           \
    X(CONTENT_ENCODING, "contentEncoding", STRING, KEYWORD_KIND_NONE)                              \
    X(READ_ONLY, "readOnly", BOOLEAN, KEYWORD_KIND_NONE)                                           \
    X(EXAMPLES, "examples", ARRAY, KEYWORD_KIND_NONE)                                              \
    X(DYNAMIC_REF, "$dynamicRef", LATER, KEYWORD_KIND_NONE)                                        \
    X(RECURSIVE_REF, "$recursiveRef", LATER, KEYWORD_KIND_NONE)                                    \
    X(DEPENDENT_REQUIRED, "dependentRequired", LATER, KEYWORD_KIND_NONE)                           \
    X(DEPENDENT_SCHEMAS, "dependentSchemas", LATER, KEYWORD_KIND_NONE)                             \
    X(MIN_CONTAINS, "minContains", LATER, KEYWORD_KIND_NONE)                                       \
    X(MAX_CONTAINS, "maxContains", LATER, KEYWORD_KIND_NONE)                                       \
    X(PREFIX_ITEMS, "prefixItems", LATER, KEYWORD_KIND_NONE)                                       \
    X(UNEVALUATED_ITEMS, "unevaluatedItems", LATER, KEYWORD_KIND_NONE)                             \
    X(UNEVALUATED_PROPERTIES, "unevaluatedProperties", LATER, KEYWORD_KIND_NONE)

#define KEYWORD_CONSTANT(constant, name, takes, kinds) KEYWORD_##constant,
enum keyword { KEYWORDS(KEYWORD_CONSTANT) KEYWORD_UNKNOWN };

struct keyword_row {
    const char *name;
    size_t name_len;
    enum keyword_takes takes;
    unsigned kinds;
};

extern const struct keyword_row keywords[KEYWORD_UNKNOWN];
/* The names of JSON Schema's types, indexed by their bit number in a set from keyword_types(). */
extern const char *const keyword_type_names[7];

/* The keyword's value in a schema, or NULL. */
const struct tree_node *keyword_find(const struct tree_node *schema, enum keyword keyword);
/* Returns the keyword with this name, or KEYWORD_UNKNOWN. */
enum keyword keyword_named(const char *name, size_t n);
/* Converts the value of the keyword `type` to a set of KIND bits. Returns 0 if the value is
 * invalid. */
unsigned keyword_types(const struct tree_node *value);
/* Checks that the node is a valid schema according to the meta-schema of draft-07. */
bool keywords_check(struct walk *walk, const struct walk_spot *schema);

#endif
