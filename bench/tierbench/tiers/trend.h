/* Tells whether a trace ended before the tiers had settled. */
#ifndef TIERKV_BENCH_TIERBENCH_TIERS_TREND_H
#define TIERKV_BENCH_TIERBENCH_TIERS_TREND_H

#include "tierbench/tiers/result.h"

/* Appends a warning to the sentences in `advice` if the `figures` of a row with the engine show
 * that the trace named `title` is too short. */
void placement_trend_tell(const char *title, const struct placement_figures *figures,
                          json_t *advice);

#endif
