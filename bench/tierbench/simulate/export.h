/* The results of `tierbench simulate` for programs. Counts are means over the rounds. */
#ifndef TIERKV_BENCH_TIERBENCH_SIMULATE_EXPORT_H
#define TIERKV_BENCH_TIERBENCH_SIMULATE_EXPORT_H

#include "tierbench/simulate/study.h"

#include <jansson.h>
#include <stdio.h>

/* Returns NULL if out of memory. */
json_t *simulate_json(const struct study *study);

/* An output_writer; its context is a study. With several rounds it adds columns for the intervals. */
int simulate_csv(const void *context, FILE *out);

#endif
