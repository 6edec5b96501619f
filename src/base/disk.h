/* The free space of a file system. Any thread. */
#ifndef TIERKV_BASE_DISK_H
#define TIERKV_BASE_DISK_H

#include <stdint.h>
#include <sys/statvfs.h>

/* Stands for an unknown amount of free space. The value is larger than any disk, but small enough
 * that sums do not overflow. */
#define DISK_BYTES_UNKNOWN (UINT64_MAX / 4)

/* Returns the bytes available to unprivileged users. Returns DISK_BYTES_UNKNOWN for a file system
 * that reports no size, such as ramfs, so that it does not count as full. */
static inline uint64_t disk_free_bytes(const struct statvfs *fs)
{
    return fs->f_blocks == 0 && fs->f_bavail == 0 ? DISK_BYTES_UNKNOWN
                                                  : (uint64_t)fs->f_bavail * fs->f_frsize;
}

#endif
