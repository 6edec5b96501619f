/* The keywords of JSON Schema draft-07, and the kind of value that each keyword takes. Schemas are
 * checked against this table instead of the draft's meta-schema (the schema of schemas). Private to
 * this folder. */
#ifndef TIERKV_BASE_FORM_KEYWORDS_H
#define TIERKV_BASE_FORM_KEYWORDS_H

#include "base/form/walk.h"

enum takes {
    TAKES_ANYTHING,
    TAKES_BOOLEAN,
    TAKES_NUMBER,
    TAKES_POSITIVE,
    TAKES_COUNT,
    TAKES_STRING,
    TAKES_ARRAY,
    TAKES_NAMES,
    TAKES_TYPES,
    TAKES_SCHEMA,
    TAKES_SCHEMAS,
    TAKES_ITEMS,        /* A schema, or an array of schemas */
    TAKES_SCHEMA_MAP,   /* An object whose members are schemas */
    TAKES_DEPENDENCIES, /* An object whose members are schemas or arrays of property names */
    TAKES_LATER,        /* The keyword belongs to a later draft, and is not supported */
};

#define KIND(kind) (1U << TREE_##kind)
#define KIND_ANY   0x3fU
#define KIND_NONE  0U
/* The bit for JSON Schema's type "integer" in a set from keyword_types(). It has no KIND(), because
 * a parsed integer is a TREE_NUMBER like any other number. */
#define KIND_INTEGER 0x40U

/* All keywords, in the order in which they are checked. The columns are: the enum constant, the
 * name, the value that the keyword takes (enum takes), and the kinds of document values that it
 * checks. KIND_NONE means that the keyword checks nothing by itself. */
#define KEYWORDS(X)                                                                                \
    X(REF, "$ref", STRING, KIND_ANY)                                                               \
    X(TYPE, "type", TYPES, KIND_ANY)                                                               \
    X(CONST, "const", ANYTHING, KIND_ANY)                                                          \
    X(ENUM, "enum", ARRAY, KIND_ANY)                                                               \
    X(MINIMUM, "minimum", NUMBER, KIND(NUMBER))                                                    \
    X(MAXIMUM, "maximum", NUMBER, KIND(NUMBER))                                                    \
    X(EXCLUSIVE_MINIMUM, "exclusiveMinimum", NUMBER, KIND(NUMBER))                                 \
    X(EXCLUSIVE_MAXIMUM, "exclusiveMaximum", NUMBER, KIND(NUMBER))                                 \
    X(MULTIPLE_OF, "multipleOf", POSITIVE, KIND(NUMBER))                                           \
    X(MIN_LENGTH, "minLength", COUNT, KIND(STRING))                                                \
    X(MAX_LENGTH, "maxLength", COUNT, KIND(STRING))                                                \
    X(PATTERN, "pattern", STRING, KIND(STRING))                                                    \
    X(MIN_ITEMS, "minItems", COUNT, KIND(ARRAY))                                                   \
    X(MAX_ITEMS, "maxItems", COUNT, KIND(ARRAY))                                                   \
    X(ITEMS, "items", ITEMS, KIND(ARRAY))                                                          \
    X(ADDITIONAL_ITEMS, "additionalItems", SCHEMA, KIND(ARRAY))                                    \
    X(CONTAINS, "contains", SCHEMA, KIND(ARRAY))                                                   \
    X(UNIQUE_ITEMS, "uniqueItems", BOOLEAN, KIND(ARRAY))                                           \
    X(MIN_PROPERTIES, "minProperties", COUNT, KIND(OBJECT))                                        \
    X(MAX_PROPERTIES, "maxProperties", COUNT, KIND(OBJECT))                                        \
    X(REQUIRED, "required", NAMES, KIND(OBJECT))                                                   \
    X(PROPERTY_NAMES, "propertyNames", SCHEMA, KIND(OBJECT))                                       \
    X(PROPERTIES, "properties", SCHEMA_MAP, KIND(OBJECT))                                          \
    X(PATTERN_PROPERTIES, "patternProperties", SCHEMA_MAP, KIND(OBJECT))                           \
    X(ADDITIONAL_PROPERTIES, "additionalProperties", SCHEMA, KIND(OBJECT))                         \
    X(DEPENDENCIES, "dependencies", DEPENDENCIES, KIND(OBJECT))                                    \
    X(ALL_OF, "allOf", SCHEMAS, KIND_ANY)                                                          \
    X(ANY_OF, "anyOf", SCHEMAS, KIND_ANY)                                                          \
    X(ONE_OF, "oneOf", SCHEMAS, KIND_ANY)                                                          \
    X(NOT, "not", SCHEMA, KIND_ANY)                                                                \
    X(IF, "if", SCHEMA, KIND_ANY)                                                                  \
    X(THEN, "then", SCHEMA, KIND_NONE)                                                             \
    X(ELSE, "else", SCHEMA, KIND_NONE)                                                             \
    X(DEFINITIONS, "definitions", SCHEMA_MAP, KIND_NONE)                                           \
    X(DEFS, "$defs", SCHEMA_MAP, KIND_NONE)                                                        \
    X(ID, "$id", STRING, KIND_NONE)                                                                \
    X(SCHEMA, "$schema", STRING, KIND_NONE)                                                        \
    X(COMMENT, "$comment", STRING, KIND_NONE)                                                      \
    X(TITLE, "title", STRING, KIND_NONE)                                                           \
    X(DESCRIPTION, "description", STRING, KIND_NONE)                                               \
    X(FORMAT, "format", STRING, KIND_NONE)                                                         \
    X(CONTENT_MEDIA_TYPE, "contentMediaType", STRING, KIND_NONE)                                   \
    X(CONTENT_ENCODING, "contentEncoding", STRING, KIND_NONE)                                      \
    X(READ_ONLY, "readOnly", BOOLEAN, KIND_NONE)                                                   \
    X(EXAMPLES, "examples", ARRAY, KIND_NONE)                                                      \
    X(DYNAMIC_REF, "$dynamicRef", LATER, KIND_NONE)                                                \
    X(RECURSIVE_REF, "$recursiveRef", LATER, KIND_NONE)                                            \
    X(DEPENDENT_REQUIRED, "dependentRequired", LATER, KIND_NONE)                                   \
    X(DEPENDENT_SCHEMAS, "dependentSchemas", LATER, KIND_NONE)                                     \
    X(MIN_CONTAINS, "minContains", LATER, KIND_NONE)                                               \
    X(MAX_CONTAINS, "maxContains", LATER, KIND_NONE)                                               \
    X(PREFIX_ITEMS, "prefixItems", LATER, KIND_NONE)                                               \
    X(UNEVALUATED_ITEMS, "unevaluatedItems", LATER, KIND_NONE)                                     \
    X(UNEVALUATED_PROPERTIES, "unevaluatedProperties", LATER, KIND_NONE)

#define KEYWORD_CONSTANT(constant, name, takes, kinds) KEYWORD_##constant,
enum keyword { KEYWORDS(KEYWORD_CONSTANT) KEYWORD_UNKNOWN };

struct keyword_row {
    const char *name;
    size_t name_len;
    enum takes takes;
    unsigned kinds;
};

extern const struct keyword_row keywords[KEYWORD_UNKNOWN];
/* The names of JSON Schema's types, indexed by their bit number in a set from keyword_types(). */
extern const char *const keyword_type_names[7];

/* The keyword's value in a schema, or NULL. */
const struct tree_node *keyword_find(const struct tree_node *schema, enum keyword keyword);
/* Converts the value of the keyword `type` to a set of KIND bits. Returns 0 if the value is
 * invalid. */
unsigned keyword_types(const struct tree_node *value);
/* Checks that the node is a valid schema according to the meta-schema of draft-07. */
bool keywords_check(struct walk *walk, const struct spot *schema);

#endif
