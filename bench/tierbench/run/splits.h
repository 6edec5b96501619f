/* Cost against latency: the cheapest sizes of the tiers for each mean latency of reads. They follow
 * from a model of the load and from the latencies that a run measured. No I/O. */
#ifndef TIERKV_BENCH_TIERBENCH_RUN_SPLITS_H
#define TIERKV_BENCH_TIERBENCH_RUN_SPLITS_H

#include "tierbench/run/outcome.h"

#define RUN_FRONTIER_MAX 33

struct run_splits {
    const char *unknown; /* A sentence that says why the rest has no meaning; or NULL */
    const char *caveat;  /* A sentence on a latency that had to be assumed; or NULL */
    double target_us;
    double memory_cost;
    struct tiers_cost_split measured; /* The model's figures for the sizes of the run */
    struct tiers_cost_split cheapest;
    struct tiers_cost_split frontier[RUN_FRONTIER_MAX]; /* By rising cost */
    size_t n_frontier;
};

/* Without options->target_us, the target is the latency of `measured`. */
void run_splits(const struct run_options *options, const struct run_outcome *outcome,
                struct run_splits *ret_splits);

#endif
