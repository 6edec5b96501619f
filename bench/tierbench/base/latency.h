/* A histogram of durations with logarithmic buckets. It needs constant memory. Its relative error
 * is below 1/32, from a nanosecond to hours. Use one histogram for each thread, and merge them
 * after the measurement. */
#ifndef TIERKV_BENCH_TIERBENCH_BASE_LATENCY_H
#define TIERKV_BENCH_TIERBENCH_BASE_LATENCY_H

#include <stdint.h>

#define LATENCY_STEPS   32 /* Buckets between two powers of two */
#define LATENCY_BUCKETS (44 * LATENCY_STEPS)

struct latency {
    uint64_t count;
    uint64_t sum_ns;
    uint64_t max_ns;
    uint64_t buckets[LATENCY_BUCKETS];
};

void latency_add(struct latency *latency, uint64_t duration_ns);
void latency_merge(struct latency *into, const struct latency *from);

/* Returns the duration that a `share` (0 to 1) of all samples do not exceed. The error is the width
 * of a bucket at most. The result never exceeds the longest sample, and is 0 without samples. */
uint64_t latency_quantile_ns(const struct latency *latency, double share);

/* These functions return a quantile and the mean, in microseconds. */
double latency_quantile_us(const struct latency *latency, double share);
double latency_mean_us(const struct latency *latency);

#endif
