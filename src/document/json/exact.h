/* Parses and serializes JSON with jansson, but preserves all digits of numbers. jansson alone would
 * round fractions, and reject integers beyond 64 bits. In the tree, such a number is stored as a
 * string with a special prefix that begins with a NUL. No I/O. */
#ifndef TIERKV_DOCUMENT_JSON_EXACT_H
#define TIERKV_DOCUMENT_JSON_EXACT_H

#include <jansson.h>

/* Like json_loadb(), but preserves numbers, and allows NULs in strings. */
json_t *json_exact_load(const char *text, size_t n, size_t flags, json_error_t *ret_error);
/* Serializes any tree as compact JSON, which the caller frees. Returns NULL if out of memory. */
char *json_exact_dump(const json_t *json);

#endif
