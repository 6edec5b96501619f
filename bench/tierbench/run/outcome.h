/* Collects the results of one eviction policy over all rounds of `tierbench run`. A round is one
 * repetition of the measurement. A figure is a metric with one number for each round, such as reads
 * per second. No I/O. */
#ifndef TIERKV_BENCH_TIERBENCH_RUN_OUTCOME_H
#define TIERKV_BENCH_TIERBENCH_RUN_OUTCOME_H

#include "tierbench/base/figure.h"
#include "tierbench/run/cost.h"

/* The results of one policy. Zero the struct before use. */
struct run_outcome {
    size_t n_rounds;
    /* The result of each round. Only round 0 keeps `samples`, its time series of counters. */
    struct run_result *rounds[STATISTICS_ROUNDS_MAX];
    struct run_cost costs[STATISTICS_ROUNDS_MAX];
    struct figure_values figures[FIGURES_N];
    /* Totals over all rounds: */
    struct latency latencies[RUN_CALLS];
    struct latency reads;
    double seconds;
};

/* Adds a copy of a complete result as the next round. Returns 0 or TIERS_NO_MEMORY. */
int run_outcome_add(struct run_outcome *outcome, const struct run_result *result,
                    const struct run_cost *cost);

/* Forgets all rounds after the first `n_rounds`. */
void run_outcome_keep(struct run_outcome *outcome, size_t n_rounds);

/* Frees the rounds. The outcome is then empty again. */
void run_outcome_clear(struct run_outcome *outcome);

/* The mean of a figure over the rounds; 0 if it was not measured. */
double run_outcome_mean(const struct run_outcome *outcome, enum figure_id id);

#endif
