/* Limits the memory that jansson needs to parse JSON from a client. A node of jansson's tree takes
 * up to 75 times the bytes of its text. Within these limits a tree takes at most about 24 MiB, plus
 * its strings. No I/O. */
#ifndef TIERKV_DOCUMENT_JSON_TREE_H
#define TIERKV_DOCUMENT_JSON_TREE_H

#include <stddef.h>

/* Both limits are high enough for the largest transaction of the etcd API. */
#define JSON_TREE_VALUES_MAX     131072 /* The limit of members and array elements, at any depth */
#define JSON_TREE_CONTAINERS_MAX 32768  /* The limit of objects and arrays */
#define JSON_TREE_REFUSAL        "the body has more than 131072 values, or 32768 objects and arrays"

/* Returns whether the first JSON value in the text is within the limits. Call this before
 * json_loadb(), which finds all other errors. Allocates nothing, and reads no further than the end
 * of that value. */
bool json_tree_fits(const char *text, size_t n);
/* Returns a rough upper bound for the memory that jansson needs to parse any one value in the text,
 * including its strings. */
size_t json_tree_bytes(const char *text, size_t n);

#endif
