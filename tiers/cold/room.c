/* Decides how much free space of the cold disk the appends may use: see cold.h.
 *
 * Moving values to the cold tier leaves RESERVE_BYTES free. If the warm and the cold tier share a
 * disk, such a move frees no space. Only deletes do, and they need some free space themselves.
 * Compaction, which copies live records out of old segments, also needs free space. Compaction may
 * claim half of the remaining space even if that cuts into the reserve.
 */
#include "base/number.h"
#include "cold/internal.h"

#include <sys/statvfs.h>

#define RESERVE_BYTES ((uint64_t)32 << 20)
/* A disk counts as short of space if less than this is free. For a small disk, the threshold is a
 * quarter of its size. */
#define SHORT_BYTES ((uint64_t)1 << 30)

/* Returns the disk's free bytes, and sets *ret_disk_bytes to its size. Both are UINT64_MAX if the
 * file system cannot tell, so that the disk does not count as full. */
static uint64_t disk_free(const struct cold *cold, uint64_t *ret_disk_bytes)
{
    struct statvfs disk;
    const bool tells = fstatvfs(cold->files.directory_fd, &disk) == 0 && disk.f_blocks > 0;
    *ret_disk_bytes = tells ? (uint64_t)disk.f_blocks * disk.f_frsize : UINT64_MAX;
    return tells ? (uint64_t)disk.f_bavail * disk.f_frsize : UINT64_MAX;
}

uint64_t cold_room_spare(const struct cold *cold, uint64_t kept_bytes)
{
    uint64_t disk_bytes;
    const uint64_t free_bytes = disk_free(cold, &disk_bytes);
    const uint64_t left_bytes = number_min(number_max(RESERVE_BYTES, kept_bytes), UINT64_MAX / 2);
    return number_minus(free_bytes,
                        number_max(2 * left_bytes, number_min(SHORT_BYTES, disk_bytes / 4)));
}

uint64_t cold_room_claim(struct cold *cold, uint64_t bytes)
{
    uint64_t disk_bytes;
    const uint64_t free_bytes = disk_free(cold, &disk_bytes);
    const uint64_t left_bytes = free_bytes / 2 < RESERVE_BYTES ? free_bytes / 2 : RESERVE_BYTES;
    cold->claim.bytes = bytes < free_bytes - left_bytes ? bytes : free_bytes - left_bytes;
    /* Let compaction exceed its claim by half of `left_bytes`, the space that was meant to stay
     * free. Copied records may be larger than their originals, and others write to the disk, too.
     */
    cold->claim.leaves_bytes = left_bytes / 2;
    return cold->claim.bytes;
}

void cold_room_claim_use(struct cold *cold, bool uses)
{
    cold->claim.is_used = uses;
}

void cold_room_claim_end(struct cold *cold)
{
    cold->claim = (struct cold_claim){0};
}

bool cold_room_has(const struct cold *cold, uint64_t bytes, uint64_t *ret_spare_bytes)
{
    uint64_t disk_bytes;
    const uint64_t free_bytes = disk_free(cold, &disk_bytes);
    *ret_spare_bytes = number_minus(free_bytes, RESERVE_BYTES + cold->claim.bytes);
    return bytes <= (cold->claim.is_used ? number_minus(free_bytes, cold->claim.leaves_bytes)
                                         : *ret_spare_bytes);
}
