/* Reference-counted memory for the values of a catalog tree (tree.h). Its creator fills a value
 * before sharing it, and nobody changes it afterwards. Any thread may call these functions. */
#ifndef TIERKV_STATE_CATALOG_SHARED_H
#define TIERKV_STATE_CATALOG_SHARED_H

#include <stddef.h>

/* Returns `bytes` uninitialized bytes with one reference, aligned for pointers and 64-bit numbers.
 * `bytes` must be below 4 GiB. Returns NULL if memory runs out. */
void *catalog_shared_new(size_t bytes);
/* Add or drop a reference. Both functions accept NULL. */
const void *catalog_shared_retain(const void *value);
void catalog_shared_release(const void *value);
/* Returns the size with which the value was created. */
size_t catalog_shared_bytes(const void *value);

#endif
