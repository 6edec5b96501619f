/* Belady's algorithm: the fewest misses that a cache of equally large objects can have. It inserts
 * each missed key, and evicts the key whose next request is farthest away. */
#ifndef TIERKV_BENCH_TIERBENCH_SIMULATE_BELADY_H
#define TIERKV_BENCH_TIERBENCH_SIMULATE_BELADY_H

#include <stddef.h>
#include <stdint.h>

/* Replays `n` requests through an empty cache of `capacity` objects, and counts the misses after
 * the first `warmup` requests. With a capacity of 0, every request misses. keys[i] is the integer
 * ID of the key of request i. Allocates about 4 bytes for each request, and 4 for each ID up to the
 * largest. Any thread may call this. Returns 0, -ENOMEM, or -E2BIG if `n` is 2^32 or more. */
int belady_misses(const uint32_t *keys, size_t n, size_t warmup, uint64_t capacity,
                  uint64_t *ret_misses);

#endif
