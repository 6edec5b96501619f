/* Tells how much memory this process can use for the page cache, including the cache that it has
 * already. The system sets one limit, and the process's control groups (version 1 or 2) may set
 * others. */
#ifndef TIERS_READER_MEMORY_AVAILABLE_H
#define TIERS_READER_MEMORY_AVAILABLE_H

#include <stdint.h>

/* Returns the available memory in bytes, or UINT64_MAX if it is unknown. Reads a few small files of
 * the kernel. Any thread. */
uint64_t memory_available_bytes(void);

/* Variants of memory_available_bytes and tiers_memory_limits for tests. They read the kernel's
 * files below `root` instead of /. */
uint64_t memory_available_below(const char *root);
void memory_limits_below(const char *root, uint64_t *ret_groups_bytes, uint64_t *ret_machine_bytes);

#endif
