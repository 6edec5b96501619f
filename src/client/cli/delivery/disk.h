/* Durable steps on files. False: see errno. */
#ifndef TIERKV_CLIENT_CLI_DELIVERY_DISK_H
#define TIERKV_CLIENT_CLI_DELIVERY_DISK_H

#include <limits.h>
#include <stdbool.h>
#include <sys/types.h>

/* Makes FOLDER/.tierkv-ROLE.NAME of FOLDER/NAME. A check sees the same extension and the same neighbours, but a
 * pattern such as *.conf skips the file. */
bool disk_name_beside(const char *path, const char *role, char ret_path[PATH_MAX]);
/* Whether a regular file has these bytes and this mode. `folder` is as for openat(). */
bool disk_file_is(int folder, const char *path, const char *bytes, size_t n, mode_t mode);
/* Writes and syncs a new file, in place of a leftover. */
bool disk_create(const char *path, const char *bytes, size_t n, mode_t mode);
/* Replaces a file durably, with mode 0600. Several processes may do so at once. */
bool disk_replace(const char *path, const char *bytes, size_t n);

#endif
