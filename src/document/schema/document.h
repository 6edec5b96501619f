/* Checks whether a value is a well-formed document, and is valid against a JSON Schema (draft-07).
 * No I/O; any thread may call. The steps of a check are bounded, but some steps are slow. So a
 * caller that serves others also sets a limit with time_limit.h. */
#ifndef TIERKV_DOCUMENT_SCHEMA_DOCUMENT_H
#define TIERKV_DOCUMENT_SCHEMA_DOCUMENT_H

#include "base/text.h"
#include "document/tree/fault.h"

#include <stddef.h>

#define DOCUMENT_NAMES "json, yaml, properties or env"

/* Returns the format with this name, which is one of DOCUMENT_NAMES. Returns DOCUMENT_NONE for any other
 * name. */
enum document_syntax document_syntax_named(const char *name);
const char *document_syntax_name(enum document_syntax syntax);

/* The violations that a value has before a change. A check accepts these in the value after the
 * change. Begin with zeros, check the first value, set `is_complete`, and check the second value.
 * Then free lines.bytes. */
struct document_known {
    struct text lines;
    bool is_complete;
};

/* Returns whether the violation is known, or has been added. `known` may be NULL. */
bool document_known_accepts(struct document_known *known, const struct document_fault *fault);

/* A compiled schema. It is immutable, so several threads may share it. */
struct document_schema;

/* Compiles a schema from JSON text. Returns DOCUMENT_BROKEN if the text is not a valid schema, or uses
 * an unsupported keyword. */
enum document_result document_schema_new(const char *text, size_t n,
                                         struct document_schema **ret_schema,
                                         struct document_fault *ret_fault);
/* Like document_schema_new(), but also returns DOCUMENT_BROKEN for a schema whose patterns could take long
 * to compile. */
enum document_result document_schema_new_quickly(const char *text, size_t n,
                                                 struct document_schema **ret_schema,
                                                 struct document_fault *ret_fault);
/* Returns about how much memory the compiled schema holds. */
size_t document_schema_bytes(const struct document_schema *schema);
/* Frees a schema. `schema` may be NULL. */
void document_schema_free(struct document_schema *schema);

/* Calls `tell` with a warning for each part of the schema that is valid, but checks nothing or is
 * probably a mistake for the format `syntax`. */
void document_schema_doubt(const struct document_schema *schema, enum document_syntax syntax,
                           document_tell *tell);
/* Calls `tell` with a warning for each part of a value that is well-formed, but that common parsers
 * reject or misread. */
void document_doubt(enum document_syntax syntax, const void *value, size_t n, document_tell *tell);

/* Checks that the value is well-formed and, unless `schema` is NULL, valid against the schema. Also
 * returns DOCUMENT_BROKEN for a value that is nested too deeply or takes too much work. */
enum document_result document_text_check(enum document_syntax syntax,
                                         const struct document_schema *schema, const void *value,
                                         size_t n, struct document_fault *ret_fault);
/* Like document_text_check(), but accepts the `known` violations of the schema. */
enum document_result document_text_check_beyond(enum document_syntax syntax,
                                                const struct document_schema *schema,
                                                struct document_known *known, const void *value,
                                                size_t n, struct document_fault *ret_fault);

#endif
