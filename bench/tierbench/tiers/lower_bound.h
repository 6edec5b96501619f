/* Computes a lower bound on the cold reads, which `tierbench tiers` reports as `belady`. The bound
 * holds for any policy that keeps within the sizes of memory and SSD, and that moves a value there
 * only when it is read or written. */
#ifndef TIERKV_BENCH_TIERBENCH_TIERS_LOWER_BOUND_H
#define TIERKV_BENCH_TIERBENCH_TIERS_LOWER_BOUND_H

#include "tierbench/tiers/result.h"

/* Computes the bound for the trace and tier sizes in `of`. Memory and SSD are treated as one cache,
 * whose hits and content are reported as `warm_reads` and `warm_values`. Only reads of existing
 * keys count. Returns 0 or a negative errno. */
int placement_belady(const struct placement_case *of, struct placement_figures *ret_figures);

#endif
