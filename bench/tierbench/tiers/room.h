/* The bytes that the engine needs for the keys and values of a case. The rows without an engine pay the
 * same. These functions follow the engine's formats, and depend on no result. */
#ifndef TIERKV_BENCH_TIERBENCH_TIERS_ROOM_H
#define TIERKV_BENCH_TIERBENCH_TIERS_ROOM_H

#include "tierbench/load/source.h"

#include <stdbool.h>
#include <stdint.h>

#define ROOM_INDEX_BYTES 35 /* A cold key on the SSD */

/* Asks the engine how much memory a value takes, with its key and as the allocator rounds it. Returns a
 * table by the value's size, filled for the sizes of `source`. The caller frees it. NULL if out of memory. */
uint32_t *room_hot_charges(const struct source *source);

/* The memory's bytes for such charges, beside what its eviction policy takes. */
uint64_t room_in_memory(uint64_t hot_bytes, uint64_t policy_bytes);

/* A value on the SSD, beyond the entry that a cold key has in the index. */
uint32_t room_warm_bytes(uint32_t value_bytes);

/* The SSD's bytes for values, beside the index of `keys`. `is_demoting`: up to the low watermark, around
 * which the engine stays once the SSD has been full. */
uint64_t room_for_values(uint64_t warm_bytes, uint64_t keys, bool is_demoting);

/* The inverse of room_for_values() while demoting: the SSD's size that has `room` for values. */
uint64_t room_budget_for(uint64_t room, uint64_t keys);

#endif
