/* `tierkv render` replaces a configuration file (the "target") with a new version (the
 * "candidate"). This module provides a place where the --check command can test the candidate
 * without an application seeing it.
 *
 * A check needs the target's extension, and the files that the target includes by relative paths.
 * But applications read every file with that extension in the target's folder, even hidden files
 * and files in subfolders. So the candidate is written to a "mirror" below $TMPDIR, which repeats
 * the folders from / down to the target. All other entries of these folders are symbolic links to
 * the real entries.
 *
 * The caller must hold the file lock that keeps other tierkv processes from writing the target (see
 * stamp.h).
 */
#ifndef TIERKV_CLIENT_CLI_DELIVERY_MIRROR_H
#define TIERKV_CLIENT_CLI_DELIVERY_MIRROR_H

#include <limits.h>

/* Creates a mirror, and stores the path for the candidate in `ret_candidate`. Returns false and
 * sets errno on failure. Call mirrors_remove() even after a failure. */
bool mirror_make(const char *target, char ret_candidate[PATH_MAX]);

/* Removes this user's mirrors of the target, including leftovers of a killed process. Does not
 * follow symbolic links. */
void mirrors_remove(const char *target);

#endif
