/* The lower bound of a study: the misses of Belady's algorithm at each capacity. It needs the whole
 * trace in memory, at up to 20 bytes for each request, so that the length has a limit. */
#ifndef TIERKV_BENCH_TIERBENCH_SIMULATE_BOUND_H
#define TIERKV_BENCH_TIERBENCH_SIMULATE_BOUND_H

#include "tierbench/simulate/study.h"

/* Returns the largest number of requests for which the study has a bound. */
uint64_t bound_requests_max(const struct study *study);

/* Stores the misses for each capacity of the study. `trace` is that of a round. Deletes count as
 * in the simulations, and TTLs are ignored. Returns 0, -ECANCELED after a signal, or another
 * negative errno for trace_explain(). */
int bound_find(const struct study *study, const struct trace *trace, uint64_t *ret_misses);

#endif
