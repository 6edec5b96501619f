/* Growth of counters during sliding windows. Keeps one reading of all counters for each second of
 * the longest window. Pure; one thread at a time.
 */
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

/* All zero: no reading yet. */
struct hit_windows {
    struct hit_windows_reading readings[HIT_WINDOWS_SECONDS_MAX + 1]; /* A ring */
    size_t n;
    size_t newest;
};

/* Stores a reading if the last one is at least a second old. Times must never go back. */
void hit_windows_read(struct hit_windows *windows, uint64_t now_ms,
                      const uint64_t totals[static HIT_WINDOWS_COUNTERS]);

/* The growth of the totals in the last `span_ms`, or since the oldest reading if that is later.
 * Returns the real span. It differs by at most the time between two readings. */
uint64_t hit_windows_growth(const struct hit_windows *windows, uint64_t now_ms, uint64_t span_ms,
                            const uint64_t totals[static HIT_WINDOWS_COUNTERS],
                            uint64_t ret_growth[static HIT_WINDOWS_COUNTERS]);

#endif
