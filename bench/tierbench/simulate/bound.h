/* The lower bound for the misses in a study, which is one run of `tierbench simulate`. By objects it is
 * the result of Belady's algorithm. By bytes it may be lower than any policy can reach. It needs the
 * whole trace in memory, at up to 20 bytes for each request (28 by bytes), so the trace's length is
 * limited. */
#ifndef TIERKV_BENCH_TIERBENCH_SIMULATE_BOUND_H
#define TIERKV_BENCH_TIERBENCH_SIMULATE_BOUND_H

#include "tierbench/simulate/study.h"

/* Returns the length of the longest trace, in requests, for which the lower bound is calculated. */
uint64_t bound_requests_max(const struct study *study);

/* Stores the lower bound of misses on one round's `trace`, for each capacity of the study.
 * Deletes count as in the simulations, and TTLs are ignored. Returns 0, -ECANCELED after a signal,
 * or another negative errno for trace_explain(). */
int bound_find(const struct study *study, const struct trace *trace, uint64_t *ret_misses);

#endif
