/* Finds the best row of `tierbench tiers` that tierkvd can run, and its settings. */
#ifndef TIERKV_BENCH_TIERBENCH_TIERS_BEST_H
#define TIERKV_BENCH_TIERBENCH_TIERS_BEST_H

#include "tierbench/tiers/result.h"

/* Adds two members to `results`, which have the rows of `result`. "server" has the settings, or is null if
 * no row qualifies. "server_advice" has sentences about them. Returns 0, or -1 if out of memory. */
int placement_best_add(const struct placement_result *result, json_t *results);

#endif
