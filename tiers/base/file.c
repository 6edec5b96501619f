/* File operations with a hook for tests: see file.h. Each one asks the hook, then makes its system
 * call. Any thread; the hook is the only state.
 */
#include "base/file.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* A file system that reports this many interruptions in a row counts as broken. */
#define TRIES_MAX 1000

static _Atomic(const struct file_faults *) faults_installed;

void file_faults_set(const struct file_faults *faults)
{
    atomic_store(&faults_installed, faults);
}

/* Asks the hook. False: the operation must fail, and errno is set. */
static bool operation_allowed(const struct file_op *op)
{
    const struct file_faults *faults = atomic_load(&faults_installed);
    int error = faults == NULL ? 0 : faults->before(faults->context, op);
    if (error != 0) {
        errno = error;
    }
    return error == 0;
}

static bool call_interrupted(int result, unsigned *tries)
{
    return result == -1 && errno == EINTR && ++*tries < TRIES_MAX;
}

int file_open(int folder_fd, const char *name, int flags, mode_t mode)
{
    const struct file_op op = {.kind = FILE_OPEN, .fd = folder_fd, .name = name, .flags = flags};
    unsigned tries = 0;
    int fd;
    do {
        fd = operation_allowed(&op) ? openat(folder_fd, name, flags | O_CLOEXEC, mode) : -1;
    } while (call_interrupted(fd, &tries));
    return fd;
}

int file_unlink(int folder_fd, const char *name)
{
    const struct file_op op = {.kind = FILE_UNLINK, .fd = folder_fd, .name = name};
    return operation_allowed(&op) ? unlinkat(folder_fd, name, 0) : -1;
}

int file_rename(const char *path, const char *new_path)
{
    const struct file_op op = {.kind = FILE_RENAME, .fd = AT_FDCWD, .name = path};
    return operation_allowed(&op) ? rename(path, new_path) : -1;
}

int file_folder_make(const char *path, mode_t mode)
{
    const struct file_op op = {.kind = FILE_FOLDER_MAKE, .fd = AT_FDCWD, .name = path};
    return operation_allowed(&op) ? mkdir(path, mode) : -1;
}

int file_truncate(int fd, uint64_t bytes)
{
    const struct file_op op = {.kind = FILE_TRUNCATE, .fd = fd, .bytes = bytes};
    unsigned tries = 0;
    int result;
    do {
        result = operation_allowed(&op) ? ftruncate(fd, (off_t)bytes) : -1;
    } while (call_interrupted(result, &tries));
    return result;
}

int file_allocate(int fd, int mode, uint64_t offset, uint64_t bytes)
{
    const struct file_op op = {
        .kind = FILE_ALLOCATE, .fd = fd, .flags = mode, .offset = offset, .bytes = bytes};
    unsigned tries = 0;
    int result;
    do {
        result = operation_allowed(&op) ? fallocate(fd, mode, (off_t)offset, (off_t)bytes) : -1;
    } while (call_interrupted(result, &tries));
    return result;
}

static int blocks_reserve(int fd, off_t offset, off_t bytes)
{
    int error = posix_fallocate(fd, offset, bytes);
    if (error != 0) {
        errno = error;
    }
    return error == 0 ? 0 : -1;
}

int file_reserve(int fd, uint64_t offset, uint64_t bytes)
{
    const struct file_op op = {.kind = FILE_ALLOCATE, .fd = fd, .offset = offset, .bytes = bytes};
    unsigned tries = 0;
    int result;
    do {
        result = operation_allowed(&op) ? blocks_reserve(fd, (off_t)offset, (off_t)bytes) : -1;
    } while (call_interrupted(result, &tries));
    return result;
}

int file_sync(int fd)
{
    const struct file_op op = {.kind = FILE_SYNC, .fd = fd};
    return operation_allowed(&op) ? fsync(fd) : -1;
}

int file_write_back(int fd)
{
    int rv = sync_file_range(fd, 0, 0, SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE);
    /* Other errors say that the system does not offer the call. */
    return rv != 0 && (errno == EIO || errno == ENOSPC || errno == EDQUOT) ? -1 : 0;
}

int file_parent_sync(const char *path)
{
    char *copy = strdup(path);
    if (copy == NULL) {
        return -1;
    }
    int fd = file_open(AT_FDCWD, dirname(copy), O_RDONLY | O_DIRECTORY, 0);
    free(copy);
    if (fd == -1) {
        return -1;
    }
    int result = file_sync(fd);
    int error = errno;
    (void)close(fd);
    errno = error;
    return result;
}

ssize_t file_read(int fd, void *buffer, size_t n_bytes, uint64_t offset)
{
    unsigned char *bytes = buffer;
    size_t done = 0;
    unsigned tries = 0;
    while (done < n_bytes) {
        const struct file_op op = {
            .kind = FILE_READ, .fd = fd, .offset = offset + done, .bytes = n_bytes - done};
        ssize_t n = operation_allowed(&op)
                        ? pread(fd, bytes + done, n_bytes - done, (off_t)(offset + done))
                        : -1;
        if (n == 0) {
            break;
        }
        if (n > 0) {
            done += (size_t)n;
        } else if (!call_interrupted(-1, &tries)) {
            return -1;
        }
    }
    return (ssize_t)done;
}

int file_write(int fd, const void *bytes, size_t n_bytes, uint64_t offset)
{
    const unsigned char *from = bytes;
    size_t done = 0;
    unsigned tries = 0;
    while (done < n_bytes) {
        const struct file_op op = {
            .kind = FILE_WRITE, .fd = fd, .offset = offset + done, .bytes = n_bytes - done};
        ssize_t n = operation_allowed(&op)
                        ? pwrite(fd, from + done, n_bytes - done, (off_t)(offset + done))
                        : -1;
        if (n > 0) {
            done += (size_t)n;
        } else if (n == 0 || !call_interrupted(-1, &tries)) {
            return -1;
        }
    }
    return 0;
}
