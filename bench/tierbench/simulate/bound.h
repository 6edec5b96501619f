/* The lower bound for the misses in a study, which is one run of `tierbench simulate`. The bound is
 * the result of Belady's algorithm at each capacity. It needs the whole trace in memory, at up to
 * 20 bytes for each request, so the trace's length is limited. */
#ifndef TIERKV_BENCH_TIERBENCH_SIMULATE_BOUND_H
#define TIERKV_BENCH_TIERBENCH_SIMULATE_BOUND_H

#include "tierbench/simulate/study.h"

/* Returns the length of the longest trace, in requests, for which the lower bound is calculated. */
uint64_t bound_requests_max(const struct study *study);

/* Stores the misses of Belady's algorithm on one round's `trace`, for each capacity of the study.
 * Deletes count as in the simulations, and TTLs are ignored. Returns 0, -ECANCELED after a signal,
 * or another negative errno for trace_explain(). */
int bound_find(const struct study *study, const struct trace *trace, uint64_t *ret_misses);

#endif
