/* Tells how much a set of counters grew during sliding time windows. Keeps one reading of all
 * counters for each second of the longest window. Not thread-safe. */
#ifndef TIERS_PROFILER_HIT_WINDOWS_H
#define TIERS_PROFILER_HIT_WINDOWS_H

#include <stddef.h>
#include <stdint.h>

#define HIT_WINDOWS_COUNTERS    4
#define HIT_WINDOWS_SECONDS_MAX 300

struct hit_windows_reading {
    uint64_t at_ms;
    uint64_t totals[HIT_WINDOWS_COUNTERS];
};

/* The stored readings. A zeroed struct is valid and empty. */
struct hit_windows {
    /* A ring buffer of `n` readings that ends at index `newest`. */
    struct hit_windows_reading readings[HIT_WINDOWS_SECONDS_MAX + 1];
    size_t n;
    size_t newest;
};

/* Stores a reading if the last one is at least a second old. Times must never go back. */
void hit_windows_read(struct hit_windows *windows, uint64_t now_ms,
                      const uint64_t totals[static HIT_WINDOWS_COUNTERS]);

/* Computes how much the totals grew in the last `span_ms`, or since the oldest reading if that is
 * later. Returns the period that the result really covers. That period exceeds `span_ms` by at most
 * the time between two readings. */
uint64_t hit_windows_growth(const struct hit_windows *windows, uint64_t now_ms, uint64_t span_ms,
                            const uint64_t totals[static HIT_WINDOWS_COUNTERS],
                            uint64_t ret_growth[static HIT_WINDOWS_COUNTERS]);

#endif
