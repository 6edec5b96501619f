/* Estimates the cheapest split, that is, sizes of the three tiers, for each mean read latency. The
 * estimates come from a model of the load that is fitted to a run's measurements. No I/O.
 *
 * The sizes include overhead: warm_bytes is a value for --warm-bytes, and cold_bytes has room for
 * dead records and for the newest segment. Sizes and costs are for all keys, even if the trace is a
 * sample. Costs omit the newest segment and the engine's fixed memory, which do not grow with the
 * data.
 */
#ifndef TIERKV_BENCH_TIERBENCH_RUN_SPLITS_H
#define TIERKV_BENCH_TIERBENCH_RUN_SPLITS_H

#include "tierbench/run/outcome.h"

#define RUN_FRONTIER_MAX 33

/* The default size of a segment, which is one append-only file of the cold tier. The newest segment
 * keeps its obsolete records until it is full, however few values are cold. */
#define RUN_SEGMENT_BYTES (256.0 * 1048576)

struct run_splits {
    /* Why there is no estimate, or NULL. If set, the other fields are invalid. */
    const char *unknown;
    /* A warning for the report if a tier's latency had to be assumed; or NULL. */
    const char *caveat;
    struct tiers_cost_tiers latencies; /* The read latency that the model uses for each tier */
    /* A measured latency was below options->latencies_min_us, and was raised to that minimum. */
    bool raised;
    double target_us;
    double memory_cost;
    /* The tier sizes and results that the run really had. If `raised`, the mean latency is
     * calculated from `latencies`. */
    struct tiers_cost_split measured;
    double predicted_us; /* The model's mean read latency for the run's tier sizes */
    /* Share of cold reads for the run's tier sizes, if the warm tier had the most popular values.
     */
    double share_cold_best;
    struct tiers_cost_split cheapest;
    /* The smallest and largest tier sizes of the cheapest split, if it is estimated separately from
     * each repetition of the measurement. Only the size fields are valid. */
    struct tiers_cost_split least, most;
    /* The cheapest splits for a series of target latencies, by rising cost. */
    struct tiers_cost_split frontier[RUN_FRONTIER_MAX];
    size_t n_frontier;
};

/* Estimates the splits for one policy. Without options->target_us, the target is the latency of
 * `measured`. */
void run_splits(const struct run_options *options, const struct run_outcome *outcome,
                struct run_splits *ret_splits);

/* Whether `split` is better than `than`. A split that meets the target beats a split that misses
 * it. If both meet it, the cheaper wins. If both miss it, the faster wins. */
bool run_split_better(const struct tiers_cost_split *split, const struct tiers_cost_split *than);

#endif
