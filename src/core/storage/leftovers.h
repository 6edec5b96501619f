/* Lists the *leftovers*: folders and files with old data that a recovery has kept for the operator.
 * The node neither reads nor changes them, so no erasure reaches the values in them. They appear
 * only while the storage engine is closed. Any thread. */
#ifndef TIERKV_CORE_STORAGE_LEFTOVERS_H
#define TIERKV_CORE_STORAGE_LEFTOVERS_H

#include <jansson.h>

/* Looks for leftovers beside the engine's folders, and returns whether there are any. A folder that
 * cannot be read counts as a leftover. Blocks. */
bool leftovers_find(const char *warm_path, const char *cold_path);
/* Returns the paths that the last leftovers_find() found, as a new array. Returns NULL if there are
 * none. Waits for no disk. */
json_t *leftovers_json(void);

#endif
