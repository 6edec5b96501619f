/* What differs between file systems and disks. Any thread. */
#ifndef TIERKV_BASE_DISK_H
#define TIERKV_BASE_DISK_H

#include <stddef.h>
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

/* Opens a file for reads and writes of whole blocks past the page cache. They go through the page cache if
 * the file system refuses that, or if the disk's sectors are larger than a block. New files get mode 0600.
 * Returns the descriptor, or a negative errno number. */
int disk_open_direct(int folder, const char *name, int flags, size_t block_bytes);

#endif
