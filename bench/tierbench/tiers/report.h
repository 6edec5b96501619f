/* The results of `tierbench tiers` as a table and as JSON. */
#ifndef TIERKV_BENCH_TIERBENCH_TIERS_REPORT_H
#define TIERKV_BENCH_TIERBENCH_TIERS_REPORT_H

#include "tierbench/tiers/result.h"

#include <stdio.h>

/* An output_writer for a struct placement_result. */
int placement_table(const void *context, FILE *out);

/* NULL if out of memory. */
json_t *placement_json(const struct placement_result *result);

#endif
