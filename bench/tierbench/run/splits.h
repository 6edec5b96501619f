/* Cost against latency: the cheapest sizes of the tiers for each mean latency of reads. They follow
 * from a model of the load that is fitted to what a run measured. No I/O.
 *
 * Sizes are those to provide: warm_bytes is a value for --warm-bytes, and cold_bytes has room for
 * dead records and for the newest segment. Sizes and costs are for all keys, also if the trace is a
 * sample. Costs leave out what does not grow with the data: that segment, and the engine's fixed
 * memory. */
#ifndef TIERKV_BENCH_TIERBENCH_RUN_SPLITS_H
#define TIERKV_BENCH_TIERBENCH_RUN_SPLITS_H

#include "tierbench/run/outcome.h"

#define RUN_FRONTIER_MAX 33

/* The engine's default for cold_segment_bytes. The newest segment keeps its dead records until it
 * is full, however few values are cold. */
#define RUN_SEGMENT_BYTES (256.0 * 1048576)

struct run_splits {
    const char *unknown; /* A sentence that says why the rest has no meaning; or NULL */
    const char *caveat;  /* A sentence on a latency that had to be assumed; or NULL */
    struct tiers_cost_tiers latencies; /* Of one read, as the splits take them */
    bool raised; /* A tier answered faster than options->latencies_min_us allows */
    double target_us;
    double memory_cost;
    struct tiers_cost_split
        measured;           /* What the run used and measured; if `raised`, with `latencies` */
    double predicted_us;    /* The model's mean read for the sizes of the run */
    double share_cold_best; /* For these sizes, with the most popular values in the warm tier */
    struct tiers_cost_split cheapest;
    struct tiers_cost_split least, most; /* Only sizes: the range of `cheapest` over the rounds */
    struct tiers_cost_split frontier[RUN_FRONTIER_MAX]; /* By rising cost */
    size_t n_frontier;
};

/* Without options->target_us, the target is the latency of `measured`. */
void run_splits(const struct run_options *options, const struct run_outcome *outcome,
                struct run_splits *ret_splits);

/* A split that meets its target is better than one that does not. Then the cheaper one is; of two
 * that miss it, the faster one. */
bool run_split_better(const struct tiers_cost_split *split, const struct tiers_cost_split *than);

#endif
