/* Computes how many event loops, connections and health checks a node can afford. Main thread only.
 */
#ifndef TIERKV_NODE_MEMORY_CAPACITY_H
#define TIERKV_NODE_MEMORY_CAPACITY_H

#include "runtime/settings/config.h"

/* By default, a node runs at most one event loop for each this many bytes of memory, but this limit
 * is never below two. A busy loop can keep several MiB in spare buffers and in the
 * allocator's cache. Those must fit into the eighth of the node's memory that is not assigned to
 * other uses. */
#define CAPACITY_LOOP_MEMORY_BYTES (128u << 20)

/* The resources that the process may use. */
struct capacity_limits {
    uint64_t cores;
    uint64_t memory_bytes;
    uint64_t descriptors;
};

struct capacity {
    unsigned loops;
    uint32_t connections_max; /* Lower than the setting if there are too few descriptors */
    uint64_t check_runs_max;
};

/* Returns the number of cores that the CPU affinity and the CPU quota allow, at least 1. `root` is
 * a prefix for the cgroup paths, and is "" except in tests. */
uint64_t capacity_cores(const char *root);
/* Computes the capacity from the settings and the limits, without any I/O. Returns 0, or -1 with
 * error_text if there are too few descriptors. */
int capacity_compute(const struct config *config, const struct capacity_limits *limits,
                     struct capacity *ret_capacity, char *error_text, size_t error_text_size);

#endif
