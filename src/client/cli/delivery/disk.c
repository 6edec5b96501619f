/* File helpers of sync, render and exec: names of hidden side files, durable writes, and copying of
 * owner and permissions. */
#include "client/cli/delivery/disk.h"

#include "base/file.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#define ACL_NAME      "system.posix_acl_access"
#define ACL_BYTES_MAX 65536 /* The size limit of any extended attribute */

bool disk_name_alike(const char *path, const char *role, char ret_path[PATH_MAX])
{
    const char *name = basename(path);
    const int n =
        snprintf(ret_path, PATH_MAX, "%.*s.tierkv-%s.%s", (int)(name - path), path, role, name);
    errno = ENAMETOOLONG;
    return n < PATH_MAX;
}

bool disk_name_beside(const char *path, const char *role, char ret_path[PATH_MAX])
{
    char alike[PATH_MAX];
    return disk_name_alike(path, role, alike) &&
           snprintf(ret_path, PATH_MAX, "%s~", alike) < PATH_MAX;
}

uint32_t disk_hash(uint32_t hash, const char *bytes, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        hash = (hash ^ (unsigned char)bytes[i]) * UINT32_C(16777619);
    }
    return hash + 1;
}

bool disk_file_is(int folder, const char *path, const char *bytes, size_t n, mode_t mode)
{
    const int fd = file_open(folder, path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK, 0);
    struct stat status;
    bool is_same = fd >= 0 && fstat(fd, &status) == 0 && S_ISREG(status.st_mode) &&
                   (mode == 0 || status.st_mode == (S_IFREG | mode)) && (size_t)status.st_size == n;
    char part[16384];
    for (size_t at = 0; is_same && at < n; at += sizeof(part)) {
        const size_t length = n - at < sizeof(part) ? n - at : sizeof(part);
        is_same = file_read(fd, part, length, at) == (ssize_t)length &&
                  memcmp(part, bytes + at, length) == 0;
    }
    return fd >= 0 && file_close(fd, 0) == 0 && is_same;
}

bool disk_create(const char *path, const char *bytes, size_t n, mode_t mode)
{
    (void)file_unlink(AT_FDCWD, path); /* If the file stays, O_EXCL reports it */
    const int fd = file_open(AT_FDCWD, path, O_WRONLY | O_CREAT | O_EXCL, 0600);
    if (fd < 0) {
        return false;
    }
    int result = -1;
    if (file_write(fd, bytes, n, 0) == 0 && fchmod(fd, mode) == 0) {
        result = file_sync(fd);
    }
    return file_close(fd, result) == 0;
}

/* Copies the ACL of `old_path` to `fd`. Copying the mode is not enough: with an ACL, the group bits
 * of the mode are only a mask. */
static bool acl_keep(int fd, const char *old_path)
{
    char acl[ACL_BYTES_MAX];
    const ssize_t n = lgetxattr(old_path, ACL_NAME, acl, sizeof(acl));
    if (n < 0 && errno == ENODATA) {
        /* The old file has no ACL, so remove any ACL that the new file inherited from its folder.
         */
        (void)fremovexattr(fd, ACL_NAME);
    }
    return n <= 0 || fsetxattr(fd, ACL_NAME, acl, (size_t)n, 0) == 0;
}

bool disk_access_keep(const char *path, const char *old_path, const struct stat *old,
                      bool keeps_mode)
{
    const int fd = file_open(AT_FDCWD, path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK, 0);
    if (fd < 0) {
        return false;
    }
    /* Only root can change a file's owner, so fall back to changing just the group. */
    const bool has_group =
        fchown(fd, old->st_uid, old->st_gid) == 0 || fchown(fd, (uid_t)-1, old->st_gid) == 0;
    bool is_done = has_group || errno == EPERM || errno == EINVAL;
    if (is_done && keeps_mode) {
        mode_t mode = S_ISDIR(old->st_mode) ? (old->st_mode & (ACCESSPERMS | S_ISGID)) | S_IRWXU
                                            : old->st_mode & ACCESSPERMS;
        if (!has_group) {
            mode &= ~(mode_t)S_IRWXG | (mode & S_IRWXO) << 3;
        }
        is_done = (!has_group || acl_keep(fd, old_path)) && fchmod(fd, mode) == 0;
    }
    return file_close(fd, is_done ? 0 : -1) == 0;
}

bool disk_replace(const char *path, const char *bytes, size_t n)
{
    char fresh[PATH_MAX], folder[PATH_MAX];
    snprintf(folder, sizeof(folder), "%.*s.", (int)(basename(path) - path), path);
    if (!disk_name_beside(path, "new", fresh)) {
        return false;
    }
    const int lock = file_open(AT_FDCWD, folder, O_DIRECTORY, 0);
    if (lock < 0) {
        return false;
    }
    int result = -1;
    if (flock(lock, LOCK_EX) == 0 && disk_create(fresh, bytes, n, 0600)) {
        result = file_publish(fresh, path);
    }
    return file_close(lock, result) == 0;
}
