/* Calculates what the measured load would cost in a month. */
#ifndef TIERKV_BENCH_TIERBENCH_RUN_COST_H
#define TIERKV_BENCH_TIERBENCH_RUN_COST_H

#include "tierbench/run/result.h"

struct run_cost {
    double tiered; /* For the memory, SSD and HDD that the run used */
    double memory; /* With all data in memory, in a store with the same overhead */
    double memory_bytes;
};

/* `result` must be complete. The currency is that of the prices. */
void run_cost(const struct run_options *options, const struct source *source,
              const struct run_result *result, struct run_cost *ret_cost);

/* Finds the cheapest split that meets options->target_us. It uses the measured latencies, and
 * simulates `result`'s policy with other sizes of memory. Runs for some seconds.
 *
 * Returns 0, TIERS_NO_MEMORY or TIERS_INVALID. The latter means that no read reached one of the
 * tiers, so that its latency is not known.
 */
int run_cost_cheapest(const struct run_options *options, struct source *source,
                      const struct run_result *result, struct tiers_cost *ret_cost);

#endif
