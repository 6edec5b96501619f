/* File helpers of sync, render and exec: names of hidden side files, durable writes, and copying of
 * owner and permissions. On failure the functions return false, and set errno. */
#ifndef TIERKV_CLIENT_CLI_DELIVERY_DISK_H
#define TIERKV_CLIENT_CLI_DELIVERY_DISK_H

#include <limits.h>
#include <stdint.h>
#include <sys/stat.h>
#include <sys/types.h>

/* Builds the name of a hidden side file: turns the path FOLDER/NAME into FOLDER/.tierkv-ROLE.NAME,
 * where `role` says what the side file is for. The extension stays, so in many programs a pattern
 * such as *.yml matches both names. */
bool disk_name_alike(const char *path, const char *role, char ret_path[PATH_MAX]);
/* Turns the path FOLDER/NAME into FOLDER/.tierkv-ROLE.NAME~. Use this in a folder that an
 * application reads: patterns such as *.yml do not match the result. */
bool disk_name_beside(const char *path, const char *role, char ret_path[PATH_MAX]);
/* Adds bytes to a hash; start with 0. The result is stored and compared by later runs, so the
 * algorithm must not change. */
uint32_t disk_hash(uint32_t hash, const char *bytes, size_t n);
/* Whether `path` is a regular file with exactly these bytes and this mode. Mode 0 matches any mode.
 * `folder` is a descriptor, as for openat(). */
bool disk_file_is(int folder, const char *path, const char *bytes, size_t n, mode_t mode);
/* Creates, writes and syncs a new file. Any file left at `path` is deleted first. */
bool disk_create(const char *path, const char *bytes, size_t n, mode_t mode);
/* Gives `path` the owner and group of `old`, as far as this user is allowed to. If `keeps_mode`,
 * also copies the mode, and the ACL of `old_path` if that file still exists. If the group cannot be
 * kept, the new group gets no more permissions than other users. Does not sync. */
bool disk_access_keep(const char *path, const char *old_path, const struct stat *old,
                      bool keeps_mode);
/* Replaces a file durably, with mode 0600. Several processes may do so at once. */
bool disk_replace(const char *path, const char *bytes, size_t n);

#endif
