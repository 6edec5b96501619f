/* Measures the rows of `tierbench tiers` in parallel child processes. A row is one combination of
 * trace, tier sizes and policies. */
#ifndef TIERKV_BENCH_TIERBENCH_TIERS_JOBS_H
#define TIERKV_BENCH_TIERBENCH_TIERS_JOBS_H

#include "tierbench/tiers/result.h"

/* Measures each row, and fills in its `state` and `figures`. Returns how many rows succeeded.
 * Prints the progress and the reasons of failures on stderr. Returns early after a termination
 * signal. Leaves no process and no data behind. The calling process must have only one thread. */
size_t placement_jobs_run(struct placement_result *result);

#endif
