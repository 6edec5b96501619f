/* Passes file operations of the C library through a test's hook.
 *
 * A program with this module has its own open, write, pwrite, writev, fsync, fdatasync, ftruncate,
 * fallocate, rename, unlink, mkdir and their forms with "at". Shared libraries such as LMDB use them, too. Each asks the
 * hook first, and then makes the system call. The hook sees only operations that change a file or a
 * name.
 */
#ifndef TIERKV_TESTS_FAULTS_LIBC_FAULTS_H
#define TIERKV_TESTS_FAULTS_LIBC_FAULTS_H

#include <stddef.h>
#include <sys/types.h>
#include <sys/uio.h>

enum libc_kind {
    LIBC_CREATE,
    LIBC_WRITE,
    LIBC_SYNC,
    LIBC_TRUNCATE,
    LIBC_PUNCH, /* Of a hole. Other uses of fallocate change no content */
    LIBC_RENAME,
    LIBC_UNLINK,
    LIBC_MKDIR
};

struct libc_op {
    enum libc_kind kind;
    int fd;                    /* The file, or the folder that contains `path`, or AT_FDCWD */
    const char *path;          /* Create, rename, unlink, mkdir */
    const char *new_path;      /* Rename */
    const struct iovec *parts; /* Write */
    int n_parts;
    off_t offset; /* Write, punch: the position; truncate: the new size */
    off_t length; /* Punch */
    bool moves;   /* Write: the position of the descriptor moves, too */
};

struct libc_faults {
    void *context;
    /* If this returns true, the operation is not carried out, and the call returns *result: a
     * count, or -errno. */
    bool (*before)(void *context, const struct libc_op *op, ssize_t *result);
};

/* NULL, the default, removes the hook. `faults` is borrowed. Do not call this while other threads
 * work. */
void libc_faults_set(const struct libc_faults *faults);

#endif
