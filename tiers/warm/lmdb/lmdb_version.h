/* Recognizes a file that an unknown version of LMDB has written. Such a file is not damaged, so
 * nothing may repair or replace it. */
#ifndef TIERS_WARM_LMDB_LMDB_VERSION_H
#define TIERS_WARM_LMDB_LMDB_VERSION_H

#include "tiers/lmdb_version.h"

/* Returns TIERS_VERSION if both meta pages of the file name the same unknown format, and sets
 * `error_text`, which may be NULL. Returns 0 for any other file, even a damaged or unreadable one.
 * `name` is only for the text. */
[[nodiscard]] int warm_lmdb_version_check_file(int fd, const char *name, char *error_text,
                                               size_t error_text_size);

#endif
