/* The heat of an earlier run, or of the node that the state came from. It is in a file beside the index.
 *
 * Format, with little-endian integers: "TKVHEAT" and a zero byte, u64 number of words, the words,
 * u64 XXH3-64 of everything before. The heat is only a hint. A damaged file, or one for a sketch of
 * another size, is ignored.
 */
#ifndef TIERS_BASE_HEAT_FILE_H
#define TIERS_BASE_HEAT_FILE_H

#include "base/heat.h"

#include <stdbool.h>

#define HEAT_FILE_NAME         "heat"
#define HEAT_FILE_HEADER_BYTES 16
#define HEAT_FILE_MAGIC        "TKVHEAT"

/* Loads the file in `directory`, if there is one. True: the heat was loaded. Call it before other
 * threads use the heat. */
bool heat_file_load(const char *directory, struct heat *heat);

/* Replaces the file. False: that has failed, and the old one stays. Accesses may go on meanwhile. One
 * thread at a time. */
bool heat_file_save(const char *directory, const struct heat *heat);

#endif
