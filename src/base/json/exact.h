/* Takes numbers through a tree of jansson with all their digits. It would round a fraction, and refuse an integer
 * beyond 64 bits. In the tree such a number is a string with a mark that begins with a NUL. No I/O. */
#ifndef TIERKV_BASE_JSON_EXACT_H
#define TIERKV_BASE_JSON_EXACT_H

#include <jansson.h>

/* As json_loadb(). It allows NULs in strings. */
json_t *json_exact_load(const char *text, size_t n, size_t flags, json_error_t *ret_error);
/* Compact JSON of any tree, from malloc. NULL: out of memory. */
char *json_exact_dump(const json_t *json);

#endif
