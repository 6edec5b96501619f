/* Splits the memory of the process among the settings that limit its parts. No I/O. */
#ifndef TIERKV_RUNTIME_MEMORY_BUDGET_H
#define TIERKV_RUNTIME_MEMORY_BUDGET_H

#include <stdbool.h>
#include <stdint.h>

/* The size of a part in bytes. The user has set the `fixed` ones. The others share the rest. */
struct memory_part {
    uint64_t bytes;
    bool fixed;
};

struct memory_budget {
    struct memory_part hot;        /* Hot tier */
    struct memory_part buffers;    /* Bodies and answers in progress */
    struct memory_part operations; /* Waiting writes */
    struct memory_part log_cache;
};

/* The memory to use if the user has set none. `container_bytes` is the limit of the container, or
 * UINT64_MAX. This process may use all of it. `machine_bytes` is shared with other programs, so
 * that the default is a quarter. If the user has set the largest part, it is all of it. */
uint64_t memory_budget_default(uint64_t container_bytes, uint64_t machine_bytes, bool hot_fixed);

/* For the latest changes, which the replica keeps for reads of the present. */
uint64_t memory_budget_recent(uint64_t log_cache_bytes);

/* Fills in the parts that are not fixed. `write_bytes_max` is the largest write, which must fit.
 * The hot tier pays for the `loops` that serve clients, so that no limit of requests depends on their number.
 * Returns the memory that all parts need. It exceeds `memory_bytes` if they do not fit. */
uint64_t memory_budget_share(uint64_t memory_bytes, uint64_t write_bytes_max, uint64_t loops,
                             struct memory_budget *budget);

#endif
