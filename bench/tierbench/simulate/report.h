/* Writes the results of `tierbench simulate` as a table, CSV, JSON or a chart. */
#ifndef TIERKV_BENCH_TIERBENCH_SIMULATE_REPORT_H
#define TIERKV_BENCH_TIERBENCH_SIMULATE_REPORT_H

#include "tierbench/simulate/jobs.h"
#include "tierbench/simulate/options.h"

#include <stdio.h>

struct simulate_report {
    const struct simulate_options *options;
    const struct trace *trace;
    const struct simulate_job *jobs; /* All policies with the first capacity, then with the next */
};

/* Uses the format in the options. Returns 0, or -1 with errno. */
int simulate_report_write(const struct simulate_report *report, FILE *out);

/* Draws the miss ratio by capacity, one curve for each policy. Returns 0, or -1 after a message on
 * stderr. */
int simulate_report_plot(const struct simulate_report *report, const char *path);

#endif
