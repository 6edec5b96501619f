/* The files of the LMDB environment, as warm/warm.c needs them when it opens an index. Each function
 * returns 0 or a TIERS_* error, and may describe the error in `error_text`.
 *
 * warm/warm.h defines the terms.
 */
#ifndef TIERS_WARM_LMDB_ENVIRONMENT_H
#define TIERS_WARM_LMDB_ENVIRONMENT_H

#include "warm/warm.h"

/* Allocates the disk blocks of lock.mdb. LMDB would map its reader table from a sparse file, and on
 * a full disk touching that table would crash the process. */
[[nodiscard]] int warm_environment_allocate_readers(const char *directory, char *error_text,
                                                    size_t error_text_size);
/* Creates LMDB's file if it is missing, maps it, clears stale readers, and extends a truncated
 * file. */
[[nodiscard]] int warm_environment_open(struct warm *warm, const char *directory,
                                        uint64_t map_bytes, char *error_text,
                                        size_t error_text_size);
/* Syncs the directory, to make the file names durable: LMDB syncs only the files. This is done each
 * time the index is opened, since the process that created the files may have crashed before this
 * point. */
[[nodiscard]] int warm_environment_sync_names(const char *directory, char *error_text,
                                              size_t error_text_size);

#endif
