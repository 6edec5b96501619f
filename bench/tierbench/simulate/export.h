/* Writes the results of `tierbench simulate` as JSON or CSV. If the simulation was repeated
 * ("rounds"), each count is the mean of the repetitions. */
#ifndef TIERKV_BENCH_TIERBENCH_SIMULATE_EXPORT_H
#define TIERKV_BENCH_TIERBENCH_SIMULATE_EXPORT_H

#include "tierbench/simulate/study.h"

#include <jansson.h>
#include <stdio.h>

/* Returns the results as a new JSON object, or NULL if out of memory. */
json_t *simulate_json(const struct study *study);

/* Prints the results as CSV. This is an output_writer; `context` is a struct study. With several
 * rounds, it adds columns for the confidence intervals. */
int simulate_csv(const void *context, FILE *out);

#endif
