/* Delays the next state transfer after one has failed for lack of disk space. See disk_shortage.h.
 */
#include "cluster/replica/transfer/disk_shortage.h"

#include "base/disk.h"
#include "base/number.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define MIB          (UINT64_C(1) << 20)
#define PAUSE_MS_MIN 5000
#define PAUSE_MS_MAX 600000
/* If the failed attempt took longer than this, the pause after it is lengthened in proportion. */
#define ATTEMPT_MS 30000
/* If the needed space is unknown, the pause ends early once the free space has grown by 1 /
 * GROWTH_SHARE. */
#define GROWTH_SHARE 8

uint64_t disk_shortage_free_bytes(const char *directory)
{
    struct statvfs fs;
    return statvfs(directory, &fs) == 0 ? disk_free_bytes(&fs) : DISK_BYTES_UNKNOWN;
}

void disk_shortage_note(struct disk_shortage *shortage, const struct disk_shortage_disk *disk,
                        uint64_t needed_bytes, uint64_t now_ms)
{
    char need[32] = "more";
    if (needed_bytes != 0) {
        snprintf(need, sizeof(need), "%" PRIu64 " MiB", (needed_bytes + MIB - 1) / MIB);
    }
    snprintf(shortage->text, sizeof(shortage->text),
             "the disk of %.250s has no space for the new state beside the old one: it has %" PRIu64
             " MiB free, and needs %s. Free space or enlarge the disk, and the node goes on by "
             "itself",
             disk->directory, disk->free_bytes / MIB, need);
    memcpy(shortage->directory, disk->directory, sizeof(shortage->directory));
    shortage->wanted_bytes =
        needed_bytes != 0 ? needed_bytes : disk->free_bytes + disk->free_bytes / GROWTH_SHARE + MIB;
    shortage->pause_ms = number_min(2 * shortage->pause_ms + PAUSE_MS_MIN, PAUSE_MS_MAX);
    shortage->until_ms =
        now_ms + shortage->pause_ms * number_max(now_ms - disk->at_ms, ATTEMPT_MS) / ATTEMPT_MS;
}

void disk_shortage_note_limit(struct disk_shortage *shortage, const struct disk_shortage_disk *disk,
                              const char *text, uint64_t now_ms)
{
    disk_shortage_note(shortage, disk, 0, now_ms);
    shortage->wanted_bytes = UINT64_MAX;
    snprintf(shortage->text, sizeof(shortage->text), "%s", text);
}

bool disk_shortage_lasts(struct disk_shortage *shortage, uint64_t now_ms)
{
    if (*shortage->text != '\0' && now_ms < shortage->until_ms &&
        disk_shortage_free_bytes(shortage->directory) < shortage->wanted_bytes) {
        return true;
    }
    *shortage->text = '\0';
    return false;
}
