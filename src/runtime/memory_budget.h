/* Splits the memory of the process among the settings that limit its parts. No I/O. */
#ifndef TIERKV_RUNTIME_MEMORY_BUDGET_H
#define TIERKV_RUNTIME_MEMORY_BUDGET_H

#include <stdint.h>

/* The largest write of the default settings, rounded up. A larger one needs more memory. */
#define MEMORY_BUDGET_WRITE_BYTES_USUAL ((4u << 20) + (128u << 10))

/* The memory of one part of the process. `fixed` means that `bytes` is already decided, usually by
 * a setting. Parts that are not fixed share the remaining memory. */
struct memory_part {
    uint64_t bytes;
    bool fixed;
};

struct memory_budget {
    struct memory_part hot;
    struct memory_part buffers; /* Request bodies and responses in progress */
    /* Writes that the replica has admitted and not yet answered. */
    struct memory_part operations;
    struct memory_part log_cache;
};

/* Returns the memory to use if the user has not set memory-bytes. In a container that is all of
 * `container_bytes`, which is UINT64_MAX without a limit. Otherwise it is a quarter of
 * `machine_bytes`, since other programs share the machine, or all of it if the user has set the hot
 * tier's size (`hot_fixed`). */
uint64_t memory_budget_default(uint64_t container_bytes, uint64_t machine_bytes, bool hot_fixed);

/* Returns the size of the cache of recent changes, which the replica keeps for reads of the current
 * revision. */
uint64_t memory_budget_recent(uint64_t log_cache_bytes);

/* Sets the size of each part that is not fixed. `write_bytes_max` is the largest write, which must
 * fit into `buffers` and `operations`, and whose other copies take memory from all parts. `loops` is the number of event loops. Their memory comes out of the hot
 * tier's share, so that no limit on requests depends on that number. Returns the memory that all
 * parts need, which exceeds `memory_bytes` if they do not fit. */
uint64_t memory_budget_share(uint64_t memory_bytes, uint64_t write_bytes_max, uint64_t loops,
                             struct memory_budget *budget);

/* Whether a node can take writes of `write_bytes_max`. Copies of an unusually large write appear
 * faster than the hot tier can yield, so all parts must fit beside them. */
bool memory_budget_holds(uint64_t memory_bytes, uint64_t write_bytes_max, uint64_t loops,
                         struct memory_budget budget);

#endif
