/* Estimates the space that the engine needs for keys and values, so that simulations without the
 * engine can charge the same. The estimates follow the engine's formats, and depend on no
 * placement. */
#ifndef TIERKV_BENCH_TIERBENCH_TIERS_ROOM_H
#define TIERKV_BENCH_TIERBENCH_TIERS_ROOM_H

#include "tierbench/load/source.h"

#include <stdint.h>

#define ROOM_INDEX_BYTES 18 /* Size of a cold key's index entry on the SSD */

/* Returns an array whose element n is the memory that a value of n bytes takes in the hot tier,
 * with its key and the allocator's rounding. Only the sizes that occur in `source` are filled in.
 * The caller frees the array. Returns NULL if out of memory. */
uint32_t *room_hot_charges(const struct source *source);

/* Returns the part of `hot_bytes` that is left for keys and values, after the fixed overhead and
 * the eviction policy's `policy_bytes`. */
uint64_t room_in_memory(uint64_t hot_bytes, uint64_t policy_bytes);

/* Returns the SSD bytes of the index, for keys that are requested and others that never are. */
uint64_t room_index_bytes(uint64_t requested_keys, uint64_t unread_keys);

/* Returns the SSD bytes that a value takes, in addition to ROOM_INDEX_BYTES. */
uint32_t room_warm_bytes(uint32_t value_bytes);

/* Returns the SSD bytes that are left for values beside an index of `index_bytes`. With
 * `is_demoting`, only 15/16 of `warm_bytes` count: once the SSD has been full, demotion to the cold
 * tier keeps it near that level. */
uint64_t room_for_values(uint64_t warm_bytes, uint64_t index_bytes, bool is_demoting);

/* Returns the size that the warm tier needs for an index of `index_bytes` and `room` bytes of values.
 * This is the inverse of room_for_values() with `is_demoting` set. */
uint64_t room_budget_for(uint64_t room, uint64_t index_bytes);

#endif
