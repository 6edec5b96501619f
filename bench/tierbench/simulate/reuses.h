/* An upper bound on the hits of a cache whose entries differ in size: PFOO-L (Berger, Beckmann and
 * Harchol-Balter, 2018). A hit costs the entry's size times the time since its last use. The budget
 * is the cache's size times the total time, and is spent on the cheapest hits. */
#ifndef TIERKV_BENCH_TIERBENCH_SIMULATE_REUSES_H
#define TIERKV_BENCH_TIERBENCH_SIMULATE_REUSES_H

#include <stddef.h>
#include <stdint.h>

/* A request that hits if the cache has held `bytes` for the preceding `time`. */
struct reuse {
    uint32_t bytes, time;
};

/* Sorts the reuses by their cost. */
void reuses_sort(struct reuse *reuses, size_t n);

/* Returns the most hits that a cache of `bytes` can have among the sorted reuses, all of which lie
 * within `time`. */
uint64_t reuses_hits_max(const struct reuse *reuses, size_t n, double bytes, uint64_t time);

#endif
