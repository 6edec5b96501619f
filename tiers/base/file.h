/* The engine's file operations, except those that go through io_uring.
 *
 * They open, make, shorten, sync and delete files. They are rare, block, and may run on any thread.
 * Through the hook at the end, a test sees each of them and can make it fail, or end the process
 * just before it.
 *
 * All return what the system calls of the same name return: -1 and errno on failure. An operation
 * that a signal interrupts is repeated. Only file_sync is not: a failed fsync must never be tried
 * again.
 */
#ifndef TIERS_BASE_FILE_H
#define TIERS_BASE_FILE_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

/* openat(2) with O_CLOEXEC; `folder_fd` may be AT_FDCWD. */
int file_open(int folder_fd, const char *name, int flags, mode_t mode);
int file_unlink(int folder_fd, const char *name);
/* Paths, absolute or relative to the current directory. */
int file_rename(const char *path, const char *new_path);
int file_folder_make(const char *path, mode_t mode);
int file_truncate(int fd, uint64_t bytes);
/* fallocate(2). */
int file_allocate(int fd, int mode, uint64_t offset, uint64_t bytes);
/* posix_fallocate(3), or the function of this name that the program defines. Where the file system
 * cannot allocate space, and perhaps elsewhere, it writes zeros. Returns -1 and sets errno on
 * failure. */
int file_reserve(int fd, uint64_t offset, uint64_t bytes);
/* fsync(2) of a file or a folder. */
int file_sync(int fd);
/* fsync(2) of the folder that contains `path`. */
int file_parent_sync(const char *path);
/* Asks the kernel to write to the disk what was written to the file so far. First waits for the
 * writes that an earlier call began. So a large file reaches the disk in steps, and its final sync
 * does not hold up the syncs of others. Returns -1 if one of those earlier writes has failed, which
 * a later sync does not report again. */
int file_write_back(int fd);
/* Reads up to `n_bytes`; returns less only at the end of the file. */
ssize_t file_read(int fd, void *buffer, size_t n_bytes, uint64_t offset);

/* Writes all bytes. Returns 0 or -1. */
int file_write(int fd, const void *bytes, size_t n_bytes, uint64_t offset);

enum file_kind {
    FILE_OPEN,
    FILE_UNLINK,
    FILE_RENAME,
    FILE_FOLDER_MAKE,
    FILE_TRUNCATE,
    FILE_ALLOCATE,
    FILE_SYNC,
    FILE_READ,
    FILE_WRITE
};

/* One operation, for the test hook. */
struct file_op {
    enum file_kind kind;
    int fd;           /* The file, or the folder that contains `name` */
    const char *name; /* Open, unlink, rename, make: the name as given; else NULL */
    int flags;        /* Open: the flags; allocate: the mode */
    uint64_t offset;  /* Allocate, read and write */
    uint64_t bytes;   /* Truncate: the new size; allocate, read and write: the number of bytes */
};

/* A hook for tests. It is called before each operation, on the thread of the operation. */
struct file_faults {
    void *context;
    /* Returns 0 to let the operation go on. If it returns an errno value, the operation fails with
     * it, and nothing is done. May block. */
    int (*before)(void *context, const struct file_op *op);
};

/* NULL removes the hook; there is none at the start. `faults` is borrowed. */
void file_faults_set(const struct file_faults *faults);

#endif
