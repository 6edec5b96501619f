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

void metrics_system_render(struct text *text);

#endif
