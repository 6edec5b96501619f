/* The sentences on the cheapest split: the answer, and how far it can be trusted. Each function
 * appends to a JSON array. */
#ifndef TIERKV_BENCH_TIERBENCH_RUN_ADVICE_H
#define TIERKV_BENCH_TIERBENCH_RUN_ADVICE_H

#include "tierbench/run/report.h"
#include "tierbench/run/splits.h"

/* The answer, its doubts and its costs. It is for the policy with the cheapest split; without a
 * target, for the fastest policy. */
void run_advice_tell(json_t *findings, const struct run_report *report);

/* How far the model was off, and the options that check the cheapest split. The splits are
 * known. */
void run_advice_doubts(json_t *sentences, const struct run_outcome *outcome,
                       const struct run_splits *splits);

#endif
