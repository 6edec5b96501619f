/* Metrics that come from the operating system: the process, and the space of the disks. Any thread.
 */
#ifndef TIERKV_RUNTIME_METRICS_SYSTEM_H
#define TIERKV_RUNTIME_METRICS_SYSTEM_H

#include "runtime/metrics.h"

#include <sys/statvfs.h>

enum metrics_disk { METRICS_DISK_DATA, METRICS_DISK_COLD, METRICS_DISKS_N };

/* Stores the size and free space of a disk. The thread that watches the disk calls this, so that a
 * scrape never waits for a disk. If `fs` is NULL or has no size, the disk's metrics are omitted. */
void metrics_disk_set(enum metrics_disk disk, const struct statvfs *fs);

struct metrics_disk_space {
    uint64_t free_bytes, size_bytes; /* size_bytes is 0 if the figures are unknown */
};
struct metrics_disk_space metrics_disk_space(enum metrics_disk disk);

/* The figures of the thread that keeps the process within its memory. */
struct metrics_memory {
    uint64_t limit_bytes;
    uint64_t used_bytes; /* 0 if it is unknown */
    uint64_t socket_bytes, waste_bytes, yielded_bytes, compacted_bytes;
    bool is_short;
};
void metrics_memory_set(const struct metrics_memory *figures);

void metrics_system_render(struct text *text);

#endif
