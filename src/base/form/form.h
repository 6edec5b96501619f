/* Whether a value is a well-formed document, and fits a JSON Schema (draft-07). No I/O; any thread. The work is
 * bounded for every input. */
#ifndef TIERKV_BASE_FORM_FORM_H
#define TIERKV_BASE_FORM_FORM_H

#include <stdbool.h>
#include <stddef.h>

#define FORM_NAMES "json, yaml, properties or env"

/* The numbers are stored. */
enum form_syntax { FORM_NONE, FORM_JSON, FORM_YAML, FORM_PROPERTIES, FORM_ENV };

/* By one of FORM_NAMES. FORM_NONE: there is none. */
enum form_syntax form_syntax_named(const char *name);
const char *form_syntax_name(enum form_syntax syntax);

/* Both texts are UTF-8. */
struct form_fault {
    size_t line, column; /* From 1 on; 0: not known */
    bool has_pointer;    /* The empty pointer names the whole document */
    char pointer[256];   /* A JSON pointer; a longer one is cut to that of a parent */
    char message[256];   /* It never quotes the value */
};

enum form_result { FORM_FITS, FORM_BROKEN, FORM_NO_MEMORY };

/* It never changes, so several threads may use one. */
struct form_schema;

/* From JSON text. FORM_BROKEN: it is no schema, or has a keyword that cannot be checked. */
enum form_result form_schema_new(const char *text, size_t n, struct form_schema **ret_schema,
                                 struct form_fault *ret_fault);
/* `schema` may be NULL. */
void form_schema_free(struct form_schema *schema);

typedef void form_tell(const struct form_fault *doubt);
/* Tells each place of the schema that is valid, but checks nothing, or is probably a mistake for that syntax. */
void form_schema_doubt(const struct form_schema *schema, enum form_syntax syntax, form_tell *tell);
/* Tells each place of a value that is well-formed, but that common parsers refuse or misread. */
void form_doubt(enum form_syntax syntax, const void *value, size_t n, form_tell *tell);

/* `schema` may be NULL. A value that is too deep or takes too much work is FORM_BROKEN, too. */
enum form_result form_check(enum form_syntax syntax, const struct form_schema *schema,
                            const void *value, size_t n, struct form_fault *ret_fault);

#endif
