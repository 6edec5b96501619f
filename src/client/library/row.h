/* Keys as JSON: how answers have them, and requests. */
#ifndef TIERKV_CLIENT_LIBRARY_ROW_H
#define TIERKV_CLIENT_LIBRARY_ROW_H

#include "tierkv/client.h"

#include <jansson.h>
#include <stdbool.h>

/* The names of the tiers, the fastest first. */
#define ROW_TIERS 3
extern const char *const row_tiers[ROW_TIERS];

/* Reads a JSON text, also with whole numbers that jansson refuses: such a number becomes a text. NULL:
 * it is no JSON, or out of memory. */
json_t *row_json_load(const char *text, size_t n);
/* A whole number, which may stand as a text. 0: there is none. */
uint64_t row_number(const json_t *object, const char *name);
/* A string, borrowed. "": there is none. */
const char *row_text(const json_t *object, const char *name);
/* Whether row_text() equals `text`. */
bool row_says(const json_t *object, const char *name, const char *text);

/* The `reason` of an error from a server before 0.6, which has only put it into words. May be empty. */
const char *row_older_reason(const char *code, const char *message);
/* Reads a row. Its texts are the caller's: row_close(), also after a failure. 0, TIERKV_PROTOCOL or
 * TIERKV_NO_MEMORY. */
int row_read(const json_t *object, struct tierkv_row *row);
/* row_read() into rows[*n]. Counts the row, also after a failure, unless the program may not see it. */
int row_add(const struct tierkv_client *client, const json_t *object, struct tierkv_row *rows,
            size_t *n);
void row_close(struct tierkv_row *row);

/* Finds `name` or NAME_base64. *ret_bytes comes from malloc, with a NUL at the end; it stays as it is if there
 * is neither. 0, TIERKV_PROTOCOL or TIERKV_NO_MEMORY. */
int row_bytes_read(const json_t *object, const char *name, char **ret_bytes, size_t *ret_n);
/* Adds bytes under `name`, or under NAME_base64 if they are not UTF-8. False: out of memory. */
bool row_bytes_set(json_t *object, const char *name, const void *bytes, size_t n);
/* For a request: also takes Base64 for text with control characters, each of which would take six bytes. */
bool row_compact_set(json_t *object, const char *name, const void *bytes, size_t n);

#endif
