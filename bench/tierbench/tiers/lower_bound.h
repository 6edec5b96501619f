/* The row `belady`: a lower bound on the cold reads. The bound holds for any policy that keeps
 * within the sizes of memory and SSD, and that moves a value there only when it is read or written.
 */
#ifndef TIERKV_BENCH_TIERBENCH_TIERS_LOWER_BOUND_H
#define TIERKV_BENCH_TIERBENCH_TIERS_LOWER_BOUND_H

#include "tierbench/tiers/result.h"

/* Computes the bound. Memory and SSD are one cache, whose reads and values count as warm. Only
 * reads of existing keys count. Returns 0 or a negative errno. */
int placement_belady(const struct placement_case *of, struct placement_figures *ret_figures);

#endif
