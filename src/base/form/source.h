/* A schema as a tree of base/json/exact.h, before it is stored or compiled. No I/O. */
#ifndef TIERKV_BASE_FORM_SOURCE_H
#define TIERKV_BASE_FORM_SOURCE_H

#include <jansson.h>
#include <stdbool.h>

#define FORM_SOURCE_BYTES_MAX 65536 /* As compact JSON */

/* Visits each object that may be a schema, the outer ones first. False: `visit` has returned that. */
bool form_source_visit(json_t *schema, bool (*visit)(void *context, json_t *schema), void *context);
/* Compact JSON, from malloc. If that would be too large, the schema first loses all that checks nothing. It may still
 * be too large. NULL: out of memory. */
char *form_source_write(json_t *schema);

#endif
