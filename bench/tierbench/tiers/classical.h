/* Simulates memory and SSD as two ordinary caches with eviction policies such as LRU, for
 * comparison with the real storage engine. Both have the same usable space as in the engine
 * (room.h). The workload is the same too: a write of each key, then the requests of a trace. */
#ifndef TIERKV_BENCH_TIERBENCH_TIERS_CLASSICAL_H
#define TIERKV_BENCH_TIERBENCH_TIERS_CLASSICAL_H

#include "tierbench/tiers/result.h"

/* Simulates the policies in `row` with the trace and tier sizes in `of`. Counts the reads of
 * existing keys in the trace's second half, by tier. Returns 0 or -ENOMEM. */
int placement_classical(const struct placement_case *of, const struct placement_row *row,
                        struct placement_figures *ret_figures);

#endif
