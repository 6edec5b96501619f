/* The results of `tierbench tiers` as JSON, from which all other reports are made, and as CSV. */
#ifndef TIERKV_BENCH_TIERBENCH_TIERS_EXPORT_H
#define TIERKV_BENCH_TIERBENCH_TIERS_EXPORT_H

#include "tierbench/tiers/result.h"

#include <stdio.h>

/* Has the rows that are done. NULL if out of memory. */
json_t *placement_json(const struct placement_result *result);

/* An output_writer for what placement_json() returns: a line for each row. */
int placement_csv(const void *results, FILE *out);

#endif
