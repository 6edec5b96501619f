/* The latency quantiles that the reports of `tierbench replay` show. */
#include "tierbench/replay/report.h"

const double replay_quantiles[REPLAY_QUANTILES] = {0.5, 0.9, 0.99, 0.999};
const char *const replay_quantile_names[REPLAY_QUANTILES] = {"p50", "p90", "p99", "p99.9"};
