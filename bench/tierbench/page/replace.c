/* Replaces a file atomically: writes a temporary file in the same folder, and renames it. Falls
 * back to writing in place where that is impossible. */
#include "tierbench/page/replace.h"

#include "tierbench/base/clock.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* Returned instead of an errno: the file cannot be replaced, so try to write it in place. */
#define IN_PLACE (-1)

static int write_and_close(int fd, const char *bytes, size_t size)
{
    int error = 0;

    for (size_t done = 0; done < size && error == 0;) {
        ssize_t n = write(fd, bytes + done, size - done);
        if (n > 0) {
            done += (size_t)n;
        } else if (n == 0 || errno != EINTR) {
            error = n == 0 ? EIO : errno;
        }
    }
    return close(fd) != 0 && error == 0 ? errno : error;
}

/* Writes a temporary file with the owner and mode of `old`, and renames it to `path`. `old` is NULL
 * if there is no file yet. Returns 0, an errno or IN_PLACE. */
static int write_beside(const char *path, const struct stat *old, const char *bytes, size_t size)
{
    const char *slash = strrchr(path, '/');
    char beside[PATH_MAX + 64];

    snprintf(beside, sizeof(beside), "%.*s.tierbench.%d.%" PRIx64,
             slash != NULL ? (int)(slash + 1 - path) : 0, path, (int)getpid(), clock_now_ns());
    int fd = open(beside, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, old != NULL ? 0600 : 0666);
    if (fd < 0) {
        return errno == ENOSPC || errno == EDQUOT ? errno : IN_PLACE;
    }
    int error = IN_PLACE;
    if (old == NULL ||
        (fchown(fd, old->st_uid, old->st_gid) == 0 && fchmod(fd, old->st_mode & 07777) == 0)) {
        error = write_and_close(fd, bytes, size);
    } else {
        close(fd);
    }
    if (error == 0 && rename(beside, path) != 0) {
        error = errno == ENOSPC || errno == EDQUOT ? errno : IN_PLACE;
    }
    if (error != 0) {
        (void)unlink(beside);
    }
    return error;
}

static bool is_standard_output(const struct stat *status)
{
    struct stat out;

    return fstat(STDOUT_FILENO, &out) == 0 && out.st_dev == status->st_dev &&
           out.st_ino == status->st_ino;
}

int replace_file(const char *path, const char *bytes, size_t size)
{
    /* Ignore SIGXFSZ, so that exceeding the file size limit gives an error and does not kill the
     * process. */
    void (*former)(int) = signal(SIGXFSZ, SIG_IGN);
    char real[PATH_MAX];
    struct stat old;
    int error = IN_PLACE;

    if (lstat(path, &old) != 0) {
        error = write_beside(path, NULL, bytes, size);
    } else if (realpath(path, real) != NULL && stat(real, &old) == 0 && S_ISREG(old.st_mode) &&
               old.st_nlink == 1 && access(real, W_OK) == 0 && !is_standard_output(&old)) {
        error = write_beside(real, &old, bytes, size);
    }
    if (error == IN_PLACE) {
        int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0666);
        if (fd < 0) {
            error = errno;
        } else {
            error = write_and_close(fd, bytes, size);
        }
    }
    signal(SIGXFSZ, former);
    return error;
}
