/* JSON helpers for requests and responses. A "row" is a key with its value and metadata. */
#ifndef TIERKV_CLIENT_LIBRARY_ROW_H
#define TIERKV_CLIENT_LIBRARY_ROW_H

#include "tierkv/client.h"

#include <jansson.h>

/* The names of the tiers, the fastest first. */
#define ROW_TIERS 3
extern const char *const row_tiers[ROW_TIERS];

/* Parses JSON. An integer that is too large for jansson becomes a string. Returns NULL if the text
 * is invalid or memory runs out. */
json_t *row_json_load(const char *text, size_t n);
/* Returns the compact text of an object or array, and releases the tree. The caller frees the text.
 * Returns NULL if `root` is NULL, or memory runs out. */
char *row_json_take(json_t *root);
/* Returns the integer field `name`, which may be encoded as a string, or 0 if it is absent. */
uint64_t row_number(const json_t *object, const char *name);
/* Returns the string field `name`, borrowed from `object`, or "" if it is absent. */
const char *row_text(const json_t *object, const char *name);
/* Whether row_text() equals `text`. */
bool row_says(const json_t *object, const char *name, const char *text);
/* Returns the first object of an array for which row_says() holds, or NULL. */
json_t *row_find(const json_t *array, const char *name, const char *text);
/* Whether an array has this string. */
bool row_list_has(const json_t *array, const char *text);

/* Parses a row. Call row_close() on it, even after a failure. Returns 0, TIERKV_PROTOCOL or
 * TIERKV_NO_MEMORY. */
int row_read(const json_t *object, struct tierkv_row *row);
void row_close(struct tierkv_row *row);

/* Reads the bytes of the field `name`, or decodes those of NAME_base64. *ret_bytes is
 * NUL-terminated, and the caller frees it; it stays unchanged if neither field exists. Returns 0,
 * TIERKV_PROTOCOL or TIERKV_NO_MEMORY. */
int row_bytes_read(const json_t *object, const char *name, char **ret_bytes, size_t *ret_n);
/* Returns the bytes as a JSON string in Base64, or NULL if out of memory. */
json_t *row_base64_pack(const void *bytes, size_t n);
/* Stores the bytes in the field `name`, or in NAME_base64 if they are not UTF-8. Returns false if
 * out of memory. */
bool row_bytes_set(json_t *object, const char *name, const void *bytes, size_t n);
/* Like row_bytes_set(), but also uses Base64 for text with control characters. That keeps requests
 * small, since JSON needs six bytes to escape such a character. */
bool row_compact_set(json_t *object, const char *name, const void *bytes, size_t n);

#endif
