/* The heat file keeps the access statistics (heat.h) across a restart or a state transfer. It lies
 * in the directory of the warm index.
 *
 * Format, with little-endian integers: "TKVHEAT", u8 version, u64 number of words, the words, u64
 * XXH3-64 of everything before. The engine works without the file. It ignores a file that is
 * damaged, has a later version, or was saved with another table size.
 *
 * The u64 hashes of the keys that were in the hot tier may follow. Most reads of these keys were
 * not counted, and the hot tier is empty after a restart. So loading credits each of them with a
 * few extra reads. The hashes have no checksum, because a wrong hash does no harm.
 */
#ifndef TIERS_HEAT_HEAT_FILE_H
#define TIERS_HEAT_HEAT_FILE_H

#include "heat/heat.h"

#define HEAT_FILE_NAME         "heat"
#define HEAT_FILE_HEADER_BYTES 16
#define HEAT_FILE_MAGIC        "TKVHEAT"
/* Raise this version with any change to the layout of sketch or tracker, and convert the older
 * words when loading. A state transfer carries words of version 0. */
#define HEAT_FILE_VERSION 0

/* Loads the heat file in `directory`. Returns false if the file is missing or unusable. Call it
 * before other threads use `heat`. */
bool heat_file_load(const char *directory, struct heat *heat);

/* Callback that supplies up to `n_max` further hashes of keys in the hot tier. Returns their
 * number, or 0 at the end. */
typedef size_t (*heat_file_hashes)(void *context, uint64_t *ret_hashes, size_t n_max);

/* Replaces the heat file, and returns its size. On failure it returns 0, and the old file stays.
 * Only one thread may save at a time, but others may count accesses meanwhile. */
uint64_t heat_file_save(const char *directory, const struct heat *heat, heat_file_hashes next,
                        void *context);

#endif
