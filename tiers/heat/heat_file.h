/* The heat of an earlier run, or of the node that the state came from. It is in a file beside the index.
 *
 * Format, with little-endian integers: "TKVHEAT", u8 version, u64 number of words, the words,
 * u64 XXH3-64 of everything before. The saved heat is dispensable. A damaged file, one of a later version, or one for a sketch of
 * another size, is ignored.
 *
 * The u64 hashes of the keys that were in memory may follow. Most of their reads were not counted, and the next
 * run begins with empty memory. So each counts as some more accesses there. A wrong one does no harm.
 */
#ifndef TIERS_HEAT_HEAT_FILE_H
#define TIERS_HEAT_HEAT_FILE_H

#include "heat/heat.h"

#include <stdbool.h>

#define HEAT_FILE_NAME         "heat"
#define HEAT_FILE_HEADER_BYTES 16
#define HEAT_FILE_MAGIC        "TKVHEAT"
/* Raise it with any change to the layout of sketch or tracker, and convert the older words when loading.
 * A state transfer carries words of version 0. */
#define HEAT_FILE_VERSION 0

/* Loads the file in `directory`, if there is one. True: the heat was loaded. Call it before other
 * threads use the heat. */
bool heat_file_load(const char *directory, struct heat *heat);

/* Gives the next hashes of keys in memory, at most `n_max`. 0: there are no more. */
typedef size_t (*heat_file_hashes)(void *context, uint64_t *ret_hashes, size_t n_max);

/* Replaces the file, and returns its size. 0: that has failed, and the old one stays. Accesses may go on
 * meanwhile. One thread at a time. */
uint64_t heat_file_save(const char *directory, const struct heat *heat, heat_file_hashes next,
                        void *context);

#endif
