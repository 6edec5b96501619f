/* Measures the free and the used disk space of a directory. */
#include "node/directory/disk_space.h"

#include "base/disk.h"
#include "base/file.h"

#include <fts.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>

bool disk_space_find(const char *directory, struct disk_space *ret_space)
{
    char path[PATH_MAX];
    struct statvfs fs;
    struct stat status;
    snprintf(path, sizeof(path), "%s", directory);
    const char *place = path;
    if (file_exists(path, NULL, 0) == 0) {
        place = dirname(path);
    }
    if (stat(place, &status) != 0 || statvfs(place, &fs) != 0) {
        return false;
    }
    *ret_space = (struct disk_space){.device = status.st_dev, .free_bytes = disk_free_bytes(&fs)};
    return true;
}

uint64_t disk_space_used_bytes(const char *directory, dev_t device)
{
    char path[PATH_MAX];
    struct stat status;
    if (stat(directory, &status) != 0 || status.st_dev != device) {
        return 0;
    }
    snprintf(path, sizeof(path), "%s", directory);
    FTS *walk = fts_open((char *[]){path, NULL},
                         FTS_PHYSICAL | FTS_COMFOLLOW | FTS_NOCHDIR | FTS_XDEV, NULL);
    if (walk == NULL) {
        return 0;
    }
    uint64_t bytes = 0;
    for (const FTSENT *entry; (entry = fts_read(walk)) != NULL;) {
        if (entry->fts_info == FTS_F) {
            bytes += (uint64_t)entry->fts_statp->st_blocks * S_BLKSIZE;
        }
    }
    fts_close(walk);
    return bytes;
}
