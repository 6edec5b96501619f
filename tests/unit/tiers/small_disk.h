/* Makes the disks of an engine seem small, by answering statvfs(2) in the system's place. The cold disk
 * holds what the files in cold_dir take. One file of a test program may include this. */
#ifndef TIERKV_TESTS_TIERS_SMALL_DISK_H
#define TIERKV_TESTS_TIERS_SMALL_DISK_H

#include "unit/tiers/engine_fixture.h"

#include <dirent.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#define SMALL_DISK_PLENTY ((uint64_t)1 << 40)

static struct small_disk {
    const char *cold_dir;
    _Atomic uint64_t cold_bytes;
    _Atomic uint64_t warm_free_bytes;
} small_disk;

static inline uint64_t small_disk_used(void)
{
    uint64_t bytes = 0;
    struct stat status;
    DIR *folder = opendir(small_disk.cold_dir);
    for (const struct dirent *entry; folder != NULL && (entry = readdir(folder)) != NULL;) {
        if (fstatat(dirfd(folder), entry->d_name, &status, 0) == 0 && S_ISREG(status.st_mode)) {
            bytes += (uint64_t)status.st_size;
        }
    }
    if (folder != NULL) {
        closedir(folder);
    }
    return bytes;
}

/* At first both disks have plenty of room. */
static inline void small_disk_begin(const struct fixture *f)
{
    small_disk.cold_dir = f->cold_dir;
    small_disk.cold_bytes = small_disk.warm_free_bytes = SMALL_DISK_PLENTY;
}

static inline void small_disk_leave(uint64_t free_bytes)
{
    small_disk.cold_bytes = small_disk_used() + free_bytes;
}

static inline int small_disk_tell(uint64_t bytes, uint64_t free_bytes, struct statvfs *ret_disk)
{
    *ret_disk = (struct statvfs){.f_bsize = 1,
                                 .f_frsize = 1,
                                 .f_blocks = bytes,
                                 .f_bfree = free_bytes,
                                 .f_bavail = free_bytes};
    return 0;
}

/* The fetcher asks so about the SSD. */
int statvfs(const char *restrict file, struct statvfs *restrict buf)
{
    return small_disk_tell(SMALL_DISK_PLENTY, small_disk.warm_free_bytes, buf);
}

/* The cold tier asks about its folder, the warm tier about its file. */
int fstatvfs(int fildes, struct statvfs *buf)
{
    struct stat status;
    if (fstat(fildes, &status) != 0 || !S_ISDIR(status.st_mode)) {
        return small_disk_tell(SMALL_DISK_PLENTY, SMALL_DISK_PLENTY, buf);
    }
    const uint64_t bytes = small_disk.cold_bytes, used = small_disk_used();
    return small_disk_tell(bytes, bytes > used ? bytes - used : 0, buf);
}

#endif
