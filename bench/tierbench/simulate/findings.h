/* Says in plain sentences what a study found, and how it was made. */
#ifndef TIERKV_BENCH_TIERBENCH_SIMULATE_FINDINGS_H
#define TIERKV_BENCH_TIERBENCH_SIMULATE_FINDINGS_H

#include "tierbench/simulate/study.h"

#include <jansson.h>

/* Each returns an array of strings, or NULL if out of memory. */

/* Which policy misses least at up to five capacities, and whether its lead is noise. */
json_t *simulate_findings(const struct study *study);

/* What the trace has, what was left out, and what the intervals mean. */
json_t *simulate_notes(const struct study *study);

/* What the user may not have meant: a capacity above the trace, odd times, unused columns. */
json_t *simulate_warnings(const struct study *study);

#endif
