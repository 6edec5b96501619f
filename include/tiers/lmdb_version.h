/* Checks the version of LMDB that the program runs with.
 *
 * The engine reads LMDB's file and buffers itself, so it knows only LMDB 0.9 below 0.9.90. Later
 * versions have another format. */
#ifndef TIERS_LMDB_VERSION_H
#define TIERS_LMDB_VERSION_H

#include "tiers/tiers.h"

#ifdef __cplusplus
extern "C" {
#endif

/* Returns 0, or TIERS_VERSION if the engine does not know this LMDB. `error_text` then names the
 * version; it may be NULL. Any thread may call this.
 *
 * Each function that opens, checks, repairs or installs a state makes this check before it opens a
 * file. Call it yourself to refuse a start before your program touches its own files. */
TIERS_NODISCARD int tiers_lmdb_version_check(char *error_text, size_t error_text_size);

#ifdef __cplusplus
}
#endif

#endif
