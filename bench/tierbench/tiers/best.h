/* Recommends settings for tierkvd from the results of `tierbench tiers`: those of the best row that
 * a server can run. A row is one measured combination of policies and tier sizes. */
#ifndef TIERKV_BENCH_TIERBENCH_TIERS_BEST_H
#define TIERKV_BENCH_TIERBENCH_TIERS_BEST_H

#include "tierbench/tiers/result.h"

/* Adds two members to `results`, the JSON form of `result`, which must already contain the rows.
 * "server" has the settings, or is null if no row qualifies. "server_advice" has sentences about
 * them. Returns 0, or -1 if out of memory. */
int placement_best_add(const struct placement_result *result, json_t *results);

#endif
