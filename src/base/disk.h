/* The free space of a file system. Any thread. */
#ifndef TIERKV_BASE_DISK_H
#define TIERKV_BASE_DISK_H

#include <stdint.h>
#include <sys/statvfs.h>

/* More than any disk has, and little enough to add to. */
#define DISK_BYTES_UNKNOWN (UINT64_MAX / 4)

/* A file system without a size, such as ramfs, does not count as full. */
static inline uint64_t disk_free_bytes(const struct statvfs *fs)
{
    return fs->f_blocks == 0 && fs->f_bavail == 0 ? DISK_BYTES_UNKNOWN
                                                  : (uint64_t)fs->f_bavail * fs->f_frsize;
}

#endif
