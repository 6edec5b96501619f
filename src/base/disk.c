/* See disk.h. */
#include "base/disk.h"

#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <sys/stat.h>
#include <unistd.h>

/* A kernel that cannot tell has no file systems on sectors above its page size. */
static bool direct_fits(int fd, size_t block_bytes)
{
    struct statx status;
    return statx(fd, "", AT_EMPTY_PATH, STATX_DIOALIGN, &status) != 0 ||
           (status.stx_mask & STATX_DIOALIGN) == 0 ||
           (status.stx_dio_offset_align <= block_bytes && status.stx_dio_mem_align <= block_bytes);
}

int disk_open_direct(int folder, const char *name, int flags, size_t block_bytes)
{
    int fd = openat(folder, name, flags | O_DIRECT | O_CLOEXEC, 0600);
    if (fd >= 0 && direct_fits(fd, block_bytes)) {
        return fd;
    }
    if (fd >= 0) {
        close(fd);
    } else if (errno != EINVAL) {
        return -errno;
    }
    fd = openat(folder, name, flags | O_CLOEXEC, 0600);
    return fd < 0 ? -errno : fd;
}
