/* Calculates what the measured load would cost in a month. */
#ifndef TIERKV_BENCH_TIERBENCH_RUN_COST_H
#define TIERKV_BENCH_TIERBENCH_RUN_COST_H

#include "tierbench/run/result.h"

struct run_cost {
    double tiered; /* Cost of the memory, SSD and HDD that the run used */
    double memory; /* Cost if all data were in memory, with the hot tier's overhead for each key */
    double memory_bytes;
    /* Cost of the memory that the engine uses outside the hot tier. It is included in `tiered`, but
     * not in `memory`. */
    double fixed;
    double fixed_bytes;
};

/* Calculates the monthly cost of a run, in the currency of the prices. `result` must be complete.
 */
void run_cost(const struct run_options *options, const struct source *source,
              const struct run_result *result, struct run_cost *ret_cost);

/* Fills the cost model with the data's sizes and the curves of hit rate by tier size. The caller
 * adds prices, latencies and the target latency. Simulates the policy with several sizes of memory,
 * which takes about a second at most. Nobody else may use the source meanwhile. Returns 0 or
 * TIERS_NO_MEMORY. */
int run_cost_model(const struct run_options *options, struct source *source, const char *policy,
                   struct tiers_cost_input *ret_model);

#endif
