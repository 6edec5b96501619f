/* File operations that tests can make fail: see file.h. Each operation first calls the test hook,
 * if one is installed, and then makes its system call. Any thread may call; the hook is the only
 * state. */
#include "base/file.h"

#include "base/array.h"
#include "base/number.h"

#include <errno.h>
#include <libgen.h>
#include <limits.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* An operation fails after this many EINTR errors: the file system then counts as broken. */
#define TRIES_MAX 1000

static _Atomic(const struct file_faults *) faults_installed;

void file_faults_set(const struct file_faults *faults)
{
    atomic_store(&faults_installed, faults);
}

/* Calls the test hook, if one is installed. Returns false, with errno set, if the hook wants the
 * operation to fail. */
static bool operation_allowed(const struct file_op *op)
{
    const struct file_faults *faults = atomic_load(&faults_installed);
    if (faults == NULL) {
        return true;
    }
    const int error = faults->before(faults->context, op);
    if (error != 0) {
        errno = error;
    }
    return error == 0;
}

static bool call_interrupted(int result, unsigned *tries)
{
    return result == -1 && errno == EINTR && ++*tries < TRIES_MAX;
}

/* ---- Paths ---- */

struct file_path file_path_of(const char *format, ...)
{
    struct file_path path;
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(path.text, sizeof(path.text), format, arguments);
    va_end(arguments);
    return path;
}

/* ---- Opening, renaming and removing ---- */

int file_open(int folder_fd, const char *name, int flags, mode_t mode)
{
    const struct file_op op = {.kind = FILE_OPEN, .fd = folder_fd, .name = name, .flags = flags};
    unsigned tries = 0;
    int fd;
    do {
        fd = -1;
        if (operation_allowed(&op)) {
            fd = openat(folder_fd, name, flags | O_CLOEXEC, mode);
        }
    } while (call_interrupted(fd, &tries));
    return fd;
}

int file_open_direct(int folder_fd, const char *name, int flags, size_t block_bytes)
{
    const int fd = file_open(folder_fd, name, flags | O_DIRECT, 0600);
    if (fd < 0 && errno != EINVAL) {
        return -1;
    }
    if (fd >= 0) {
        if (file_direct_fits(fd, block_bytes)) {
            return fd;
        }
        (void)close(fd);
    }
    return file_open(folder_fd, name, flags, 0600);
}

/* Compares `block_bytes` with the alignment that O_DIRECT needs. Returns true if the kernel is too
 * old to report the alignment: such a kernel supports no file systems on sectors larger than a
 * page, so page-aligned I/O always works. */
bool file_direct_fits(int fd, size_t block_bytes)
{
    struct statx status;
    return statx(fd, "", AT_EMPTY_PATH, STATX_DIOALIGN, &status) != 0 ||
           (status.stx_mask & STATX_DIOALIGN) == 0 ||
           (status.stx_dio_offset_align != 0 && status.stx_dio_offset_align <= block_bytes &&
            status.stx_dio_mem_align <= block_bytes);
}

int file_close(int fd, int result)
{
    const int cause = errno;
    if (close(fd) != 0 && result == 0) {
        return -1;
    }
    errno = cause;
    return result;
}

void file_release(int *fd)
{
    if (*fd >= 0) {
        (void)close(*fd);
    }
    *fd = -1;
}

int file_unlink(int folder_fd, const char *name)
{
    const struct file_op op = {.kind = FILE_UNLINK, .fd = folder_fd, .name = name};
    if (!operation_allowed(&op)) {
        return -1;
    }
    return unlinkat(folder_fd, name, 0);
}

int file_rename(int folder_fd, const char *name, const char *new_name)
{
    const struct file_op op = {.kind = FILE_RENAME, .fd = folder_fd, .name = name};
    if (!operation_allowed(&op)) {
        return -1;
    }
    return renameat(folder_fd, name, folder_fd, new_name);
}

int file_folder_make(int folder_fd, const char *name, mode_t mode)
{
    const struct file_op op = {.kind = FILE_FOLDER_MAKE, .fd = folder_fd, .name = name};
    if (!operation_allowed(&op)) {
        return -1;
    }
    return mkdirat(folder_fd, name, mode);
}

int file_folder_remove(const char *path)
{
    const struct file_op op = {.kind = FILE_UNLINK, .fd = AT_FDCWD, .name = path};
    if (!operation_allowed(&op)) {
        return -1;
    }
    return rmdir(path);
}

int file_exists(const char *path, char *error_text, size_t error_text_size)
{
    struct stat status;
    if (stat(path, &status) == 0) {
        return 1;
    }
    if (errno == ENOENT) {
        return 0;
    }
    return file_explain("look for", path, error_text, error_text_size);
}

bool file_was_rotated(const char *path, int fd)
{
    struct stat named, own;
    return stat(path, &named) != 0 || fstat(fd, &own) != 0 || named.st_ino != own.st_ino ||
           named.st_dev != own.st_dev;
}

int file_explain(const char *action, const char *path, char *error_text, size_t error_text_size)
{
    const int cause = errno;
    char user[80] = "";
    if (cause == EACCES) {
        snprintf(user, sizeof(user), ". This process runs as user %u: check owner and mode",
                 (unsigned)geteuid());
    }
    if (error_text != NULL) {
        snprintf(error_text, error_text_size, "cannot %s %s: %s%s", action, path, strerror(cause),
                 user);
    }
    return -1;
}

/* ---- Reading, writing and resizing ---- */

/* Returns whether a failed read or write should be retried because of EINTR. If `offset` is
 * FILE_STREAM, the file may be a pipe. The retries are then unlimited, because any number of
 * signals may arrive while a pipe blocks. */
static bool transfer_interrupted(uint64_t offset, unsigned *tries)
{
    if (offset == FILE_STREAM) {
        return errno == EINTR;
    }
    return call_interrupted(-1, tries);
}

static ssize_t read_once(const struct file_op *op, void *to)
{
    if (!operation_allowed(op)) {
        return -1;
    }
    if (op->offset == FILE_STREAM) {
        return read(op->fd, to, op->bytes);
    }
    return pread(op->fd, to, op->bytes, (off_t)op->offset);
}

ssize_t file_read(int fd, void *buffer, size_t n_bytes, uint64_t offset)
{
    struct file_op op = {.kind = FILE_READ, .fd = fd, .offset = offset, .bytes = n_bytes};
    unsigned tries = 0;
    while (op.bytes > 0) {
        void *to = (unsigned char *)buffer + (n_bytes - op.bytes);
        const ssize_t n = read_once(&op, to);
        if (n == 0) {
            break;
        }
        if (n > 0) {
            op.bytes -= (size_t)n;
            op.offset += offset == FILE_STREAM ? 0 : (size_t)n;
        } else if (!transfer_interrupted(offset, &tries)) {
            return -1;
        }
    }
    return (ssize_t)(n_bytes - op.bytes);
}

ssize_t file_load(int folder_fd, const char *name, void *buffer, size_t size)
{
    const int fd = file_open(folder_fd, name, O_RDONLY, 0);
    if (fd < 0) {
        *(char *)buffer = '\0';
        return -1;
    }
    const ssize_t n = file_read(fd, buffer, size - 1, FILE_STREAM);
    ((char *)buffer)[n > 0 ? n : 0] = '\0';
    if (file_close(fd, n < 0 ? -1 : 0) != 0) {
        return -1;
    }
    return n;
}

/* Returns how many bytes a regular file claims to have after its position. Otherwise returns 0. */
static uint64_t bytes_ahead(int fd)
{
    struct stat status;
    if (fstat(fd, &status) != 0 || !S_ISREG(status.st_mode)) {
        return 0;
    }
    const off_t position = lseek(fd, 0, SEEK_CUR);
    return position >= 0 && position < status.st_size ? (uint64_t)(status.st_size - position) : 0;
}

/* Reads into *bytes, which grows, and has room for one more byte at the end. */
static int read_growing(int fd, size_t expected, size_t bytes_max, char **bytes, size_t *n)
{
    for (size_t capacity = expected + 1;; capacity = 2 * capacity + BUFSIZ) {
        capacity = number_min(capacity, bytes_max + 1);
        if (!array_resize(bytes, capacity)) {
            errno = ENOMEM;
            return -1;
        }
        const ssize_t got = file_read(fd, *bytes + *n, capacity - *n, FILE_STREAM);
        if (got < 0) {
            return -1;
        }
        *n += (size_t)got;
        if (*n < capacity) {
            return 0;
        }
        if (*n > bytes_max) {
            errno = EFBIG;
            return -1;
        }
    }
}

int file_read_whole(int fd, size_t bytes_max, char **ret_bytes, size_t *ret_n)
{
    const uint64_t expected = bytes_ahead(fd);
    char *bytes = NULL;
    size_t n = 0;
    if (expected > bytes_max) {
        errno = EFBIG;
        return -1;
    }
    if (read_growing(fd, expected, bytes_max, &bytes, &n) != 0) {
        free(bytes);
        return -1;
    }
    bytes[n] = '\0';
    *ret_bytes = bytes;
    *ret_n = n;
    return 0;
}

int file_load_whole(const char *path, size_t bytes_max, char **ret_bytes, size_t *ret_n)
{
    const int fd = file_open(AT_FDCWD, path, O_RDONLY, 0);
    if (fd < 0) {
        return -1;
    }
    const int result = file_read_whole(fd, bytes_max, ret_bytes, ret_n);
    /* Nothing was written, so a failure to close loses nothing. */
    (void)file_close(fd, result);
    return result;
}

static ssize_t write_once(const struct file_op *op, const void *from)
{
    if (!operation_allowed(op)) {
        return -1;
    }
    if (op->offset == FILE_STREAM) {
        return write(op->fd, from, op->bytes);
    }
    return pwrite(op->fd, from, op->bytes, (off_t)op->offset);
}

int file_write(int fd, const void *bytes, size_t n_bytes, uint64_t offset)
{
    struct file_op op = {.kind = FILE_WRITE, .fd = fd, .offset = offset, .bytes = n_bytes};
    unsigned tries = 0;
    while (op.bytes > 0) {
        const void *from = (const unsigned char *)bytes + (n_bytes - op.bytes);
        const ssize_t n = write_once(&op, from);
        if (n > 0) {
            op.bytes -= (size_t)n;
            op.offset += offset == FILE_STREAM ? 0 : (size_t)n;
        } else if (n == 0 || !transfer_interrupted(offset, &tries)) {
            errno = n == 0 ? ENOSPC : errno;
            return -1;
        }
    }
    return 0;
}

int file_write_zeros(int fd, uint64_t n_bytes, uint64_t offset)
{
    /* Not const, so that it takes no space in the program's file. */
    alignas(4096) static unsigned char zeros[1 << 20];
    for (uint64_t at = 0; at < n_bytes; at += sizeof(zeros)) {
        if (file_write(fd, zeros, number_min(n_bytes - at, sizeof(zeros)), offset + at) != 0) {
            return -1;
        }
    }
    return 0;
}

/* Changes a file's size or blocks with `call`, and repeats that if a signal interrupts it. */
static int space_change(const struct file_op *op, int (*call)(const struct file_op *op))
{
    unsigned tries = 0;
    int result;
    do {
        result = -1;
        if (operation_allowed(op)) {
            result = call(op);
        }
    } while (call_interrupted(result, &tries));
    return result;
}

static int truncate_once(const struct file_op *op)
{
    return ftruncate(op->fd, (off_t)op->bytes);
}

static int allocate_once(const struct file_op *op)
{
    return fallocate(op->fd, op->flags, (off_t)op->offset, (off_t)op->bytes);
}

/* Unlike the other calls, posix_fallocate(3) returns its error. */
static int reserve_once(const struct file_op *op)
{
    const int error = posix_fallocate(op->fd, (off_t)op->offset, (off_t)op->bytes);
    if (error != 0) {
        errno = error;
    }
    return error == 0 ? 0 : -1;
}

int file_truncate(int fd, uint64_t bytes)
{
    const struct file_op op = {.kind = FILE_TRUNCATE, .fd = fd, .bytes = bytes};
    return space_change(&op, truncate_once);
}

int file_allocate(int fd, int mode, uint64_t offset, uint64_t bytes)
{
    const struct file_op op = {
        .kind = FILE_ALLOCATE, .fd = fd, .flags = mode, .offset = offset, .bytes = bytes};
    return space_change(&op, allocate_once);
}

int file_reserve(int fd, uint64_t offset, uint64_t bytes)
{
    const struct file_op op = {.kind = FILE_ALLOCATE, .fd = fd, .offset = offset, .bytes = bytes};
    return space_change(&op, reserve_once);
}

/* ---- Durability ---- */

int file_sync(int fd)
{
    const struct file_op op = {.kind = FILE_SYNC, .fd = fd};
    if (!operation_allowed(&op)) {
        return -1;
    }
    return fsync(fd);
}

int file_sync_data(int fd)
{
    const struct file_op op = {.kind = FILE_SYNC, .fd = fd};
    if (!operation_allowed(&op)) {
        return -1;
    }
    return fdatasync(fd);
}

int file_path_sync(const char *path)
{
    const int fd = file_open(AT_FDCWD, path, O_RDONLY, 0);
    if (fd < 0) {
        return -1;
    }
    return file_close(fd, file_sync(fd));
}

static int parent_open(const char *path)
{
    char copy[PATH_MAX];
    if (snprintf(copy, sizeof(copy), "%s", path) >= PATH_MAX) {
        errno = ENAMETOOLONG;
        return -1;
    }
    return file_open(AT_FDCWD, dirname(copy), O_RDONLY | O_DIRECTORY, 0);
}

int file_parent_sync(const char *path)
{
    const int fd = parent_open(path);
    if (fd < 0) {
        return -1;
    }
    return file_close(fd, file_sync(fd));
}

int file_write_back(int fd)
{
    int rv = sync_file_range(fd, 0, 0, SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE);
    /* Only EIO, ENOSPC and EDQUOT report a failed write. Any other error means that the system does
     * not support sync_file_range(), and is ignored. */
    return rv != 0 && (errno == EIO || errno == ENOSPC || errno == EDQUOT) ? -1 : 0;
}

int file_folder_open(const char *path)
{
    if ((file_folder_make(AT_FDCWD, path, 0700) != 0 && errno != EEXIST) ||
        file_parent_sync(path) != 0) {
        return -1;
    }
    const int fd = file_open(AT_FDCWD, path, O_RDONLY | O_DIRECTORY, 0);
    if (fd < 0) {
        return -1;
    }
    if (file_sync(fd) != 0) {
        return file_close(fd, -1);
    }
    return fd;
}

/* Renames the file and syncs its folder. Opens the folder first, so that nothing is renamed if the
 * folder cannot be opened for the sync. */
int file_publish(const char *draft_path, const char *path)
{
    const int fd = parent_open(path);
    if (fd < 0) {
        return -1;
    }
    int result = file_rename(AT_FDCWD, draft_path, path);
    if (result == 0) {
        result = file_sync(fd);
    }
    return file_close(fd, result);
}

int file_store(const char *path, const void *bytes, size_t n_bytes)
{
    const int fd = file_open(AT_FDCWD, path, O_WRONLY | O_CREAT | O_TRUNC, 0600);
    if (fd < 0) {
        return -1;
    }
    int result = file_write(fd, bytes, n_bytes, FILE_STREAM);
    if (result == 0) {
        result = file_sync(fd);
    }
    return file_close(fd, result);
}

int file_replace(const char *path, const void *bytes, size_t n_bytes)
{
    const struct file_path draft = file_path_of("%s.new", path);
    if (file_store(draft.text, bytes, n_bytes) != 0) {
        return -1;
    }
    return file_publish(draft.text, path);
}
