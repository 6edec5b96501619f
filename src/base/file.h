/* All file operations of the engine, the server and the command line, except those that go through
 * io_uring.
 *
 * The functions block, and may run on any thread. Through the hook at the end of this file, a test
 * sees each operation and can make it fail, or end the process just before it.
 *
 * The functions return the same results as the corresponding system calls: -1 and errno on failure.
 * An operation that a signal interrupts is retried, except a sync: a failed sync must never be
 * retried. A `name` is relative to `folder_fd`, which may be AT_FDCWD.
 */
#ifndef TIERKV_BASE_FILE_H
#define TIERKV_BASE_FILE_H

#include <fcntl.h>
#include <limits.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

/* Pass this as the offset to use and advance the descriptor's own position, like read(2) and
 * write(2). The file may then be a pipe. */
#define FILE_STREAM UINT64_MAX

/* ---- Paths ---- */

struct file_path {
    char text[PATH_MAX + 1];
};

/* Formats a path. One that is too long is cut off at a length which every system call refuses with
 * ENAMETOOLONG, so it never names another file. Unless the caller stores the struct, `text` is
 * valid until the end of the statement. */
__attribute__((format(printf, 1, 2))) struct file_path file_path_of(const char *format, ...);

/* ---- Opening, renaming and removing ---- */

/* openat(2) with O_CLOEXEC. */
[[nodiscard]] int file_open(int folder_fd, const char *name, int flags, mode_t mode);
/* Opens a file with O_DIRECT, for reads and writes of whole blocks. Falls back to buffered I/O if
 * the file system refuses O_DIRECT, or if the disk's sectors are larger than a block. New files get
 * mode 0600. */
[[nodiscard]] int file_open_direct(int folder_fd, const char *name, int flags, size_t block_bytes);
/* Returns whether a file that was opened with O_DIRECT accepts I/O aligned to `block_bytes`.
 * Returns true if the kernel cannot tell. */
bool file_direct_fits(int fd, size_t block_bytes);
/* Closes a file. `result` is the outcome of the preceding work on the file, 0 or -1. Returns -1 if
 * that work or close(2) has failed; errno then describes the earlier failure. */
[[nodiscard]] int file_close(int fd, int result);
/* Closes *fd unless it is negative, and sets it to -1. Ignores a failure. */
void file_release(int *fd);
[[nodiscard]] int file_unlink(int folder_fd, const char *name);
[[nodiscard]] int file_rename(int folder_fd, const char *name, const char *new_name);
[[nodiscard]] int file_folder_make(int folder_fd, const char *name, mode_t mode);
[[nodiscard]] int file_folder_remove(const char *path);
/* Returns 1 if `path` exists, and 0 if it does not. If stat(2) fails for another reason, returns -1
 * and writes the path and the cause to `error_text`. */
[[nodiscard]] int file_exists(const char *path, char *error_text, size_t error_text_size);
/* Whether `path` no longer names the open file: it was renamed or removed, for example by
 * logrotate. */
bool file_was_rotated(const char *path, int fd);
/* Writes "cannot ACTION PATH: CAUSE" to `error_text`, with the cause from errno. For EACCES, adds
 * the user ID of the process. Returns -1. */
int file_explain(const char *action, const char *path, char *error_text, size_t error_text_size);

/* ---- Reading, writing and resizing ---- */

/* Reads up to `n_bytes`; returns less only at the end of the file. */
[[nodiscard]] ssize_t file_read(int fd, void *buffer, size_t n_bytes, uint64_t offset);
/* Reads at most `size` - 1 bytes from the start of a file, and appends a NUL. Returns the number of
 * bytes read. */
[[nodiscard]] ssize_t file_load(int folder_fd, const char *name, void *buffer, size_t size);
/* Reads an open file or pipe to its end, and appends a NUL. The caller frees *ret_bytes. Returns 0
 * or -1. Fails with EFBIG if there are more than `bytes_max` bytes, and never holds many more. */
[[nodiscard]] int file_read_whole(int fd, size_t bytes_max, char **ret_bytes, size_t *ret_n);
/* Like file_read_whole(), for the file at `path`. */
[[nodiscard]] int file_load_whole(const char *path, size_t bytes_max, char **ret_bytes,
                                  size_t *ret_n);
/* Writes all bytes. Returns 0 or -1. */
[[nodiscard]] int file_write(int fd, const void *bytes, size_t n_bytes, uint64_t offset);
/* Writes `n_bytes` zeros at `offset`, from memory that is aligned for O_DIRECT. Returns 0 or -1. */
[[nodiscard]] int file_write_zeros(int fd, uint64_t n_bytes, uint64_t offset);
[[nodiscard]] int file_truncate(int fd, uint64_t bytes);
/* Calls fallocate(2). */
[[nodiscard]] int file_allocate(int fd, int mode, uint64_t offset, uint64_t bytes);
/* Reserves disk space with posix_fallocate(3), which writes zeros if the file system cannot
 * preallocate. Returns -1 and sets errno on failure. */
[[nodiscard]] int file_reserve(int fd, uint64_t offset, uint64_t bytes);

/* ---- Durability ---- */

/* fsync(2) of a file or a folder. */
[[nodiscard]] int file_sync(int fd);
/* Calls fdatasync(2). */
[[nodiscard]] int file_sync_data(int fd);
/* Opens the file or folder at `path`, calls fsync(2), and closes it. */
[[nodiscard]] int file_path_sync(const char *path);
/* Calls fsync(2) on the folder that contains `path`. */
[[nodiscard]] int file_parent_sync(const char *path);
/* Starts the writeback of the file's dirty pages, after waiting for the writeback that an earlier
 * call has started. So a large file reaches the disk in steps, and its final sync does not delay
 * the syncs of other files. Returns -1 if an earlier writeback has failed; a later sync does not
 * report that failure again. */
[[nodiscard]] int file_write_back(int fd);
/* Opens a folder, and creates it with mode 0700 if it is missing. Syncs the folder and its parent.
 * So all entries are then durable, including any that a killed process has left unsynced. */
[[nodiscard]] int file_folder_open(const char *path);
/* Durably renames the temporary file `draft_path` to `path`, replacing any file there. The caller
 * must have synced the file's contents. */
[[nodiscard]] int file_publish(const char *draft_path, const char *path);
/* Creates or overwrites a file with mode 0600, and syncs it, but not its folder. */
[[nodiscard]] int file_store(const char *path, const void *bytes, size_t n_bytes);
/* Replaces a small file durably, through the temporary file PATH.new, which may be left behind.
 * After a crash or a failure the file has either the old or the new contents. The file gets mode
 * 0600. */
[[nodiscard]] int file_replace(const char *path, const void *bytes, size_t n_bytes);

/* ---- The test hook for fault injection ---- */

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
    const char *name; /* The name to open, unlink, rename or create; otherwise NULL */
    int flags;        /* The flags of FILE_OPEN, or the mode of FILE_ALLOCATE */
    uint64_t offset;  /* The file offset of FILE_ALLOCATE, FILE_READ and FILE_WRITE */
    uint64_t bytes;   /* The length to allocate, read or write; the new size for FILE_TRUNCATE */
};

/* A hook for tests. It is called before each operation, on the thread of the operation. */
struct file_faults {
    void *context;
    /* Returns 0 to let the operation go on. If it returns an errno value, the operation fails with
     * it, and nothing is done. May block. */
    int (*before)(void *context, const struct file_op *op);
};

/* Installs the hook, or removes it if `faults` is NULL. A process starts without a hook. `faults`
 * is not copied, and must stay valid. */
void file_faults_set(const struct file_faults *faults);

#endif
