/* Measures the rows of `tierbench tiers` on all cores. */
#ifndef TIERKV_BENCH_TIERBENCH_TIERS_JOBS_H
#define TIERKV_BENCH_TIERBENCH_TIERS_JOBS_H

#include "tierbench/tiers/result.h"

/* Fills in the state and the figures of each row, and returns how many are done. Tells on stderr why
 * a row failed, and the progress. Returns early after a signal (base/ending_signals.h). Leaves no process and
 * no data behind. The caller has no other thread. */
size_t placement_jobs_run(struct placement_result *result);

#endif
