/* All file operations of the engine, the server and the command line, except those that go through io_uring.
 *
 * They block, and may run on any thread. Through the hook at the end, a test sees each of them and can
 * make it fail, or end the process just before it.
 *
 * All return what the system calls of the same name return: -1 and errno on failure. An operation
 * that a signal interrupts is repeated. Only a sync is not: a failed one must never be tried again.
 * A `name` is relative to `folder_fd`, which may be AT_FDCWD.
 */
#ifndef TIERKV_BASE_FILE_H
#define TIERKV_BASE_FILE_H

#include <fcntl.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

/* In place of an offset: at the position of the descriptor, which moves. The file may be a pipe. */
#define FILE_STREAM UINT64_MAX

/* ---- Names ---- */

/* openat(2) with O_CLOEXEC. */
int file_open(int folder_fd, const char *name, int flags, mode_t mode);
/* Opens a file for reads and writes of whole blocks past the page cache. They go through the page cache if
 * the file system refuses that, or if the disk's sectors are larger than a block. New files get mode 0600. */
int file_open_direct(int folder_fd, const char *name, int flags, size_t block_bytes);
/* Whether a file that was opened with O_DIRECT takes such blocks. True if the kernel cannot tell. */
bool file_direct_fits(int fd, size_t block_bytes);
/* Closes a file after work whose `result` was 0 or -1. Returns the first failure of both, with its errno. */
int file_close(int fd, int result);
int file_unlink(int folder_fd, const char *name);
int file_rename(int folder_fd, const char *name, const char *new_name);
int file_folder_make(int folder_fd, const char *name, mode_t mode);
int file_folder_remove(const char *path);
/* Tells a file that is absent from one that cannot be reached: 1, 0, or -1 with path and cause in error_text. */
int file_exists(const char *path, char *error_text, size_t error_text_size);
/* Whether `path` no longer names the open file: it was renamed or removed, for example by logrotate. */
bool file_was_rotated(const char *path, int fd);
/* Writes "cannot ACTION PATH: CAUSE" from errno, with the process's user if rights are lacking. Returns -1. */
int file_explain(const char *action, const char *path, char *error_text, size_t error_text_size);

/* ---- Contents ---- */

/* Reads up to `n_bytes`; returns less only at the end of the file. */
ssize_t file_read(int fd, void *buffer, size_t n_bytes, uint64_t offset);
/* Reads the beginning of a file, less than `size` bytes, and adds a NUL. Returns their number. */
ssize_t file_load(int folder_fd, const char *name, void *buffer, size_t size);
/* Writes all bytes. Returns 0 or -1. */
int file_write(int fd, const void *bytes, size_t n_bytes, uint64_t offset);
int file_truncate(int fd, uint64_t bytes);
/* fallocate(2). */
int file_allocate(int fd, int mode, uint64_t offset, uint64_t bytes);
/* posix_fallocate(3), or the function of this name that the program defines. Where the file system
 * cannot allocate space, and perhaps elsewhere, it writes zeros. Returns -1 and sets errno on
 * failure. */
int file_reserve(int fd, uint64_t offset, uint64_t bytes);

/* ---- Durability ---- */

/* fsync(2) of a file or a folder. */
int file_sync(int fd);
/* fdatasync(2). */
int file_sync_data(int fd);
/* fsync(2) of a file or a folder that is not open, and of the folder that contains `path`. */
int file_path_sync(const char *path);
int file_parent_sync(const char *path);
/* Asks the kernel to write to the disk what was written to the file so far. First waits for the
 * writes that an earlier call began. So a large file reaches the disk in steps, and its final sync
 * does not hold up the syncs of others. Returns -1 if one of those earlier writes has failed, which
 * a later sync does not report again. */
int file_write_back(int fd);
/* Opens a folder, which it makes with mode 0700 if it is missing. Its name and the names in it are then durable,
 * also those that a killed process has left without a sync. */
int file_folder_open(const char *path);
/* Durably gives a synced draft its final name, in place of what has that name. */
int file_publish(const char *draft_path, const char *path);
/* Replaces a small file durably, through PATH.new, which may be left behind. After a crash or a failure the file
 * has the old contents or the new ones. Only this user may read it. */
int file_replace(const char *path, const void *bytes, size_t n_bytes);

/* ---- The hook ---- */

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
