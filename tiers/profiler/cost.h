/* The part of the cost model (tiers/cost.h) that only the advice needs. Only computes. */
#ifndef TIERS_PROFILER_COST_H
#define TIERS_PROFILER_COST_H

#include "tiers/cost.h"

#define COST_GB_BYTES 1e9 /* Prices are for a GB */

/* Like tiers_cost, among the splits with at most `hot_bytes_max` of memory. That may be infinite. */
[[nodiscard]] int cost_cheapest(const struct tiers_cost_input *input, double hot_bytes_max,
                                struct tiers_cost *ret_cost);

#endif
