/* Two yardsticks for placement: one cache of equally large values under LRU, and under Belady's
 * algorithm. LRU sees what the engine sees: first a write of each key, then the requests. */
#ifndef TIERKV_BENCH_TIERBENCH_TIERS_IDEAL_H
#define TIERKV_BENCH_TIERBENCH_TIERS_IDEAL_H

#include "tierbench/tiers/result.h"

/* Each fills in the figures of a cache of `values`, and returns 0 or a negative errno. A write puts its
 * key into the cache. Only reads of existing keys count. */
int placement_lru(struct source *source, uint64_t values, struct placement_figures *ret_figures);
int placement_belady(struct source *source, uint64_t values, struct placement_figures *ret_figures);

#endif
