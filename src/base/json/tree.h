/* Limits the JSON that a client can have read into a tree of jansson. A node of that tree takes up to 75 times the
 * bytes of its text. Within these limits a tree takes about 24 MiB at most, beside its strings. No I/O. */
#ifndef TIERKV_BASE_JSON_TREE_H
#define TIERKV_BASE_JSON_TREE_H

#include <stdbool.h>
#include <stddef.h>

/* Both have room for the largest transaction of etcd. */
#define JSON_TREE_VALUES_MAX     131072 /* Members and elements, at any depth */
#define JSON_TREE_CONTAINERS_MAX 32768  /* Objects and arrays */
#define JSON_TREE_REFUSAL        "the body has more than 131072 values, or 32768 objects and arrays"

/* Whether the first value of the text is within the limits. Call it before json_loadb(), which finds all other
 * faults. Takes no memory, and reads no further than the end of that value. */
bool json_tree_fits(const char *text, size_t n);
/* About the most memory that the tree of any value in the text takes, with its strings. */
size_t json_tree_bytes(const char *text, size_t n);

#endif
