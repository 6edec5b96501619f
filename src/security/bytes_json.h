/* Arbitrary bytes as a member of a jansson object. No I/O; any thread. */
#ifndef TIERKV_SECURITY_BYTES_JSON_H
#define TIERKV_SECURITY_BYTES_JSON_H

#include <jansson.h>

/* Sets the string member NAME if the bytes are UTF-8, and otherwise NAME_base64, as the native API
 * does. Returns 0, or -1 if out of memory. */
int bytes_json_set(json_t *object, const char *name, const void *bytes, size_t n);

#endif
