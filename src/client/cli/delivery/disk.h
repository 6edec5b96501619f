/* Durable steps on files. False: see errno. */
#ifndef TIERKV_CLIENT_CLI_DELIVERY_DISK_H
#define TIERKV_CLIENT_CLI_DELIVERY_DISK_H

#include <limits.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/stat.h>
#include <sys/types.h>

/* Makes FOLDER/.tierkv-ROLE.NAME of FOLDER/NAME. In many programs, a pattern such as *.yml matches both. */
bool disk_name_alike(const char *path, const char *role, char ret_path[PATH_MAX]);
/* Makes FOLDER/.tierkv-ROLE.NAME~, for a file in a folder that an application reads. */
bool disk_name_beside(const char *path, const char *role, char ret_path[PATH_MAX]);
/* Adds a name to a hash, which begins as 0. Later runs compare the result, so it must not change. */
uint32_t disk_name_hash(uint32_t hash, const char *name);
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
