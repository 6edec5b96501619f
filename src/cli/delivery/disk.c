/* See disk.h. */
#include "cli/delivery/disk.h"

#include "cli/screen.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

static bool close_after(int fd, bool is_done)
{
    const int error = errno;
    close(fd);
    errno = error;
    return is_done;
}

static int folder_open(const char *path)
{
    char folder[PATH_MAX];
    snprintf(folder, sizeof(folder), "%.*s.", (int)(basename(path) - path), path);
    return open(folder, O_DIRECTORY | O_CLOEXEC);
}

bool disk_name_beside(const char *path, const char *role, char ret_path[PATH_MAX])
{
    const char *name = basename(path);
    const int n =
        snprintf(ret_path, PATH_MAX, "%.*s.tierkv-%s.%s", (int)(name - path), path, role, name);
    errno = ENAMETOOLONG;
    return n < PATH_MAX;
}

bool disk_file_is(int folder, const char *path, const char *bytes, size_t n, mode_t mode)
{
    const int fd = openat(folder, path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    struct stat status;
    bool is_same = fd >= 0 && fstat(fd, &status) == 0 && status.st_mode == (S_IFREG | mode) &&
                   (size_t)status.st_size == n;
    char part[16384];
    for (size_t at = 0; is_same && at < n; at += sizeof(part)) {
        const size_t length = n - at < sizeof(part) ? n - at : sizeof(part);
        is_same =
            read(fd, part, length) == (ssize_t)length && memcmp(part, bytes + at, length) == 0;
    }
    return fd >= 0 && close_after(fd, is_same);
}

bool disk_create(const char *path, const char *bytes, size_t n, mode_t mode)
{
    unlink(path);
    const int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    return fd >= 0 && close_after(fd, screen_write_raw(fd, bytes, n) && fchmod(fd, mode) == 0 &&
                                          fsync(fd) == 0);
}

bool disk_rename(const char *from, const char *to)
{
    const int folder = folder_open(to);
    return folder >= 0 && close_after(folder, rename(from, to) == 0 && fsync(folder) == 0);
}

bool disk_replace(const char *path, const char *bytes, size_t n)
{
    char fresh[PATH_MAX];
    const int folder = disk_name_beside(path, "new", fresh) ? folder_open(path) : -1;
    return folder >= 0 &&
           close_after(folder, flock(folder, LOCK_EX) == 0 && disk_create(fresh, bytes, n, 0600) &&
                                   disk_rename(fresh, path));
}

bool disk_flush(const char *path)
{
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    return fd >= 0 && close_after(fd, fsync(fd) == 0);
}
