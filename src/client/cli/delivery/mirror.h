/* A place for the candidate of render --check, where no application looks.
 *
 * A check needs the target's extension, and the files that the target includes by relative paths. But applications read every
 * file with that extension in the target's folder, also hidden ones and those in subfolders. So the candidate lies in a mirror
 * below $TMPDIR, which repeats the folders from / down to the target. All their other entries are symbolic links to the real ones.
 *
 * The caller holds the lock of the target's stamp. */
#ifndef TIERKV_CLIENT_CLI_DELIVERY_MIRROR_H
#define TIERKV_CLIENT_CLI_DELIVERY_MIRROR_H

#include <limits.h>
#include <stdbool.h>

/* Makes a mirror, and names the candidate in it. False: see errno. Call mirrors_remove() in any case. */
bool mirror_make(const char *target, char ret_candidate[PATH_MAX]);
/* Removes this user's mirrors of the target, also those that kill -9 has left. Follows no link. */
void mirrors_remove(const char *target);

#endif
