/* The results of `tierbench simulate` for people: tables and a chart. */
#ifndef TIERKV_BENCH_TIERBENCH_SIMULATE_REPORT_H
#define TIERKV_BENCH_TIERBENCH_SIMULATE_REPORT_H

#include "tierbench/simulate/study.h"

#include <stdio.h>

/* Writes the results as text tables. This is an output_writer, and `context` is a struct study. */
int simulate_table(const void *context, FILE *out);

/* Draws the miss ratio by capacity, one curve for each policy. Returns 0, or -1 after a message on
 * stderr. */
int simulate_plot(const struct study *study, const char *path);

#endif
