/* Describes the results and the method of `tierbench simulate` in plain sentences. */
#ifndef TIERKV_BENCH_TIERBENCH_SIMULATE_FINDINGS_H
#define TIERKV_BENCH_TIERBENCH_SIMULATE_FINDINGS_H

#include "tierbench/simulate/study.h"

#include <jansson.h>

/* Each function returns a JSON array of strings, or NULL if out of memory. */

/* Reports which policy misses least at up to five capacities, and whether its advantage is
 * statistically significant. */
json_t *simulate_findings(const struct study *study);

/* Describes the trace, the parts of it that were ignored, and the meaning of the confidence
 * intervals. */
json_t *simulate_notes(const struct study *study);

/* Warns of likely mistakes: a capacity larger than the trace's data, odd timestamps, or unused
 * columns. */
json_t *simulate_warnings(const struct study *study);

#endif
