/* Writes the pages of LMDB's file again, so that btrfs frees their old extents. See warm/lmdb/extents.h.
 * One step does this:
 *
 * 1. Make sure that the disk has room.
 * 2. Ask the kernel for the next ranges that hold data.
 * 3. Read each range from the disk, where btrfs verifies its checksums, and write it back.
 * 4. Sync the file.
 *
 * No byte of the file changes. So readers go on meanwhile, and a crash at any point loses nothing.
 * A range that cannot be read stays as it is, for the scrubber to report. So does a range that the
 * file shares with a snapshot, because a second copy would take space and free none.
 */
#include "warm/lmdb/extents.h"

#include "base/file.h"
#include "base/number.h"
#include "warm/lmdb/direct_read.h"
#include "warm/private.h"

#include <errno.h>
#include <linux/btrfs.h>
#include <linux/fiemap.h>
#include <linux/fs.h>
#include <linux/magic.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/vfs.h>

/* A step writes at most this many bytes, in at most this many ranges. */
#define STEP_BYTES  (4u << 20)
#define STEP_RANGES 256
/* A step needs this much free space, so that it leaves some to the files of the engine's user. */
#define FREE_BYTES_MIN (24u << 20)

bool warm_extents_on_btrfs(int fd)
{
    struct statfs disk;
    return fstatfs(fd, &disk) == 0 && (uint32_t)disk.f_type == BTRFS_SUPER_MAGIC;
}

bool warm_extents_move(int fd)
{
    int flags = 0;
    return warm_extents_on_btrfs(fd) && ioctl(fd, FS_IOC_GETFLAGS, &flags) == 0 &&
           (flags & FS_NOCOW_FL) == 0;
}

uint64_t warm_extents_reusable_bytes(struct warm *warm)
{
    return warm->moves_extents ? 0 : warm_usage_free_bytes(warm);
}

struct warm_rewrite warm_extents_rewrite_begin(struct warm *warm)
{
    struct warm_usage usage;
    warm_usage(warm, &usage);
    return (struct warm_rewrite){.end = warm->moves_extents ? usage.file_bytes : 0};
}

/* btrfs counts the extents that were given up as free only after its next commit, which may be half
 * a minute away. If this call fails, the space merely shows later. */
static void freed_space_collect(int fd)
{
    (void)ioctl(fd, BTRFS_IOC_SYNC);
}

static bool disk_has_room(const struct warm *warm, int fd)
{
    if (warm_disk_free_bytes(warm) < FREE_BYTES_MIN) {
        freed_space_collect(fd);
    }
    return warm_disk_free_bytes(warm) >= FREE_BYTES_MIN;
}

static int range_rewrite(struct warm *warm, int fd, void *buffer, uint64_t offset, size_t bytes)
{
    const int direct_fd = direct_descriptor(warm);
    const ssize_t n = file_read(direct_fd >= 0 ? direct_fd : fd, buffer, bytes, offset);
    if (n <= 0 || file_write(fd, buffer, (size_t)n, offset) == 0) {
        return 0;
    }
    return warm_error(errno) == TIERS_NO_SPACE ? TIERS_NO_SPACE : TIERS_IO;
}

/* Runs steps 2 and 3. `map` has room for STEP_RANGES, and `buffer` for STEP_BYTES. */
static int ranges_rewrite(struct warm *warm, int fd, struct fiemap *map, void *buffer,
                          struct warm_rewrite *rewrite)
{
    map->fm_start = rewrite->next;
    map->fm_length = rewrite->end - rewrite->next;
    map->fm_extent_count = STEP_RANGES;
    if (ioctl(fd, FS_IOC_FIEMAP, map) != 0) {
        return errno == ENOMEM ? TIERS_NO_MEMORY : TIERS_IO;
    }
    if (map->fm_mapped_extents == 0) {
        rewrite->next = rewrite->end;
    }
    uint64_t left = STEP_BYTES;
    for (size_t i = 0; i < map->fm_mapped_extents && left > 0; i++) {
        const struct fiemap_extent *range = &map->fm_extents[i];
        const uint64_t from = number_max(range->fe_logical, rewrite->next);
        uint64_t bytes = range->fe_logical + range->fe_length - from;
        if ((range->fe_flags & FIEMAP_EXTENT_SHARED) == 0) {
            bytes = number_min(bytes, left);
            left -= bytes;
            const int error = range_rewrite(warm, fd, buffer, from, bytes);
            if (error) {
                return error;
            }
        }
        rewrite->next = from + bytes;
    }
    return 0;
}

int warm_extents_rewrite_step(struct warm *warm, struct warm_rewrite *rewrite)
{
    const int fd = warm->fd;
    if (!disk_has_room(warm, fd)) {
        return TIERS_NO_SPACE;
    }
    struct fiemap *map = calloc(1, sizeof(*map) + STEP_RANGES * sizeof(struct fiemap_extent));
    void *buffer = aligned_alloc(warm->page_bytes, STEP_BYTES);
    int error = TIERS_NO_MEMORY;
    if (map != NULL && buffer != NULL) {
        error = ranges_rewrite(warm, fd, map, buffer, rewrite);
    }
    free(buffer);
    free(map);
    if (file_sync_data(fd) != 0) {
        return TIERS_IO;
    }
    if (error || rewrite->next < rewrite->end) {
        return error;
    }
    freed_space_collect(fd);
    return TIERS_NOT_FOUND;
}
