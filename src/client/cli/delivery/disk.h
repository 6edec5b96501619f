/* Durable steps on files. False: see errno. */
#ifndef TIERKV_CLIENT_CLI_DELIVERY_DISK_H
#define TIERKV_CLIENT_CLI_DELIVERY_DISK_H

#include <limits.h>
#include <stdbool.h>
#include <sys/stat.h>
#include <sys/types.h>

/* Makes FOLDER/.tierkv-ROLE.NAME of FOLDER/NAME. A check sees the same extension and the same neighbours, but a
 * pattern such as *.conf skips the file. */
bool disk_name_beside(const char *path, const char *role, char ret_path[PATH_MAX]);
/* Whether a regular file has these bytes and this mode; 0: any mode. `folder` is as for openat(). */
bool disk_file_is(int folder, const char *path, const char *bytes, size_t n, mode_t mode);
/* Writes and syncs a new file, in place of a leftover. */
bool disk_create(const char *path, const char *bytes, size_t n, mode_t mode);
/* Gives `path` the owner and group of `old`, as far as this user may. `keeps_mode`: also its mode, and the ACL of
 * `old_path` if that still exists. The rights of a group pass to no other group. Does not sync. */
bool disk_access_keep(const char *path, const char *old_path, const struct stat *old,
                      bool keeps_mode);
/* Replaces a file durably, with mode 0600. Several processes may do so at once. */
bool disk_replace(const char *path, const char *bytes, size_t n);

#endif
