/* Metrics that come from the operating system: the process, and the space of the disks. Any thread. */
#ifndef TIERKV_RUNTIME_METRICS_SYSTEM_H
#define TIERKV_RUNTIME_METRICS_SYSTEM_H

#include "runtime/metrics.h"

#include <sys/statvfs.h>

enum metrics_disk { METRICS_DISK_DATA, METRICS_DISK_COLD, METRICS_DISKS_N };

/* The thread that watches a disk reports its space, so that a scrape never waits for a disk. With NULL,
 * or a file system without a size, the disk has no samples. */
void metrics_disk_set(enum metrics_disk disk, const struct statvfs *fs);

struct metrics_disk_space {
    uint64_t free_bytes, size_bytes; /* size_bytes 0: not known */
};
struct metrics_disk_space metrics_disk_space(enum metrics_disk disk);

void metrics_system_render(struct text *text);

#endif
