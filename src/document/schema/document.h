/* Checks whether a value is a well-formed document, and is valid against a JSON Schema (draft-07).
 * No I/O; any thread may call. The steps of a check are bounded, but some steps are slow. So a
 * caller that serves others also sets a limit with time_limit.h. */
#ifndef TIERKV_DOCUMENT_SCHEMA_DOCUMENT_H
#define TIERKV_DOCUMENT_SCHEMA_DOCUMENT_H

#include "base/text.h"

#include <stddef.h>

#define FORM_NAMES "json, yaml, properties or env"

/* The formats of documents. The numeric values are stored on disk, so they must not change. */
enum form_syntax { FORM_NONE, FORM_JSON, FORM_YAML, FORM_PROPERTIES, FORM_ENV };

/* Returns the format with this name, which is one of FORM_NAMES. Returns FORM_NONE for any other
 * name. */
enum form_syntax form_syntax_named(const char *name);
const char *form_syntax_name(enum form_syntax syntax);

/* The location and message of an error or a warning. Both strings are UTF-8. */
struct form_fault {
    size_t line, column; /* Counted from 1; 0 if unknown */
    bool has_pointer;    /* `pointer` is valid. An empty pointer means the whole document */
    char pointer[256];   /* A JSON pointer to the error, or to an ancestor if that is too long */
    char message[256];   /* The description, which never quotes the checked value */
};

enum form_result { FORM_FITS, FORM_BROKEN, FORM_NO_MEMORY };

/* The violations that a value has before a change. A check accepts these in the value after the
 * change. Begin with zeros, check the first value, set `is_complete`, and check the second value.
 * Then free lines.bytes. */
struct form_known {
    struct text lines;
    bool is_complete;
};

/* Returns whether the violation is known, or has been added. `known` may be NULL. */
bool form_known_accepts(struct form_known *known, const struct form_fault *fault);

/* A compiled schema. It is immutable, so several threads may share it. */
struct form_schema;

/* Compiles a schema from JSON text. Returns FORM_BROKEN if the text is not a valid schema, or uses
 * an unsupported keyword. */
enum form_result form_schema_new(const char *text, size_t n, struct form_schema **ret_schema,
                                 struct form_fault *ret_fault);
/* Like form_schema_new(), but also returns FORM_BROKEN for a schema whose patterns could take long
 * to compile. */
enum form_result form_schema_new_quickly(const char *text, size_t n,
                                         struct form_schema **ret_schema,
                                         struct form_fault *ret_fault);
/* Returns about how much memory the compiled schema holds. */
size_t form_schema_bytes(const struct form_schema *schema);
/* Frees a schema. `schema` may be NULL. */
void form_schema_free(struct form_schema *schema);

typedef void form_tell(const struct form_fault *doubt);
/* Calls `tell` with a warning for each part of the schema that is valid, but checks nothing or is
 * probably a mistake for the format `syntax`. */
void form_schema_doubt(const struct form_schema *schema, enum form_syntax syntax, form_tell *tell);
/* Calls `tell` with a warning for each part of a value that is well-formed, but that common parsers
 * reject or misread. */
void form_doubt(enum form_syntax syntax, const void *value, size_t n, form_tell *tell);

/* Checks that the value is well-formed and, unless `schema` is NULL, valid against the schema. Also
 * returns FORM_BROKEN for a value that is nested too deeply or takes too much work. */
enum form_result form_check(enum form_syntax syntax, const struct form_schema *schema,
                            const void *value, size_t n, struct form_fault *ret_fault);
/* Like form_check(), but accepts the `known` violations of the schema. */
enum form_result form_check_beyond(enum form_syntax syntax, const struct form_schema *schema,
                                   struct form_known *known, const void *value, size_t n,
                                   struct form_fault *ret_fault);

#endif
