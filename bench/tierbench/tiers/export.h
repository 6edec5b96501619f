/* The results of `tierbench tiers` as JSON, from which all other reports are made, and as CSV. A
 * row is one measured combination of trace, tier sizes and policies. */
#ifndef TIERKV_BENCH_TIERBENCH_TIERS_EXPORT_H
#define TIERKV_BENCH_TIERBENCH_TIERS_EXPORT_H

#include "tierbench/tiers/result.h"

#include <stdio.h>

/* Returns the results as JSON, with the completed rows only. Returns NULL if out of memory. */
json_t *placement_json(const struct placement_result *result);

/* Writes the result of placement_json() as CSV, with a line for each row. This is an output_writer.
 */
int placement_csv(const void *results, FILE *out);

#endif
