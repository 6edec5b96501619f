/* How many loops, connections and health checks a node can afford. Main thread. */
#ifndef TIERKV_NODE_CAPACITY_H
#define TIERKV_NODE_CAPACITY_H

#include "runtime/settings/config.h"

/* What the process may use. */
struct capacity_limits {
    uint64_t cores;
    uint64_t memory_bytes;
    uint64_t descriptors;
};

struct capacity {
    unsigned loops;
    uint32_t connections_max; /* Below the setting if descriptors are short */
    uint64_t check_runs_max;
};

/* The cores that the affinity and the CPU quota allow. At least 1. `root`: see base/control_groups.h. */
uint64_t capacity_cores(const char *root);
/* No I/O. 0, or -1 with error_text: there are too few descriptors. */
int capacity_plan(const struct config *config, const struct capacity_limits *limits,
                  struct capacity *ret_capacity, char *error_text, size_t error_text_size);

#endif
