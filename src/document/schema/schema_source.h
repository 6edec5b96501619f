/* Prepares a JSON Schema for storing or compiling. The schema is a jansson tree from
 * document/json/exact.h. No I/O. */
#ifndef TIERKV_DOCUMENT_SCHEMA_SCHEMA_SOURCE_H
#define TIERKV_DOCUMENT_SCHEMA_SCHEMA_SOURCE_H

#include <jansson.h>

#define DOCUMENT_SOURCE_BYTES_MAX 65536 /* The largest size of a schema, as compact JSON */

/* Calls `visit` for each object that may be a schema, parents first. Stops and returns false as
 * soon as `visit` returns false. */
bool document_source_visit(json_t *schema, bool (*visit)(void *context, json_t *schema),
                           void *context);
/* Serializes the schema as compact JSON, which the caller frees. If the text exceeds
 * DOCUMENT_SOURCE_BYTES_MAX, removes annotations and unknown keywords from `schema` and tries again.
 * The result may still be too large. Returns NULL if out of memory. */
char *document_source_write(json_t *schema);

#endif
