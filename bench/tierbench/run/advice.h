/* Recommends the cheapest split, that is, sizes of memory, SSD and disk, and says how reliable the
 * estimate is. Each function appends sentences to a JSON array. */
#ifndef TIERKV_BENCH_TIERBENCH_RUN_ADVICE_H
#define TIERKV_BENCH_TIERBENCH_RUN_ADVICE_H

#include "tierbench/run/report.h"
#include "tierbench/run/splits.h"

/* Appends the recommended split, its caveats and its costs. Chooses the policy with the cheapest
 * split, or the fastest policy if there is no target latency. */
void run_advice_tell(json_t *findings, const struct run_report *report);

/* Appends how far the cost model's prediction differs from the measurement. Also appends the
 * command-line options with which the user can measure the recommended tier sizes. `splits` must
 * hold a valid estimate: splits->unknown must be NULL. */
void run_advice_doubts(json_t *sentences, const struct run_outcome *outcome,
                       const struct run_splits *splits);

#endif
