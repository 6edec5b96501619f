/* The chart of `tierbench run`: two panels over time, a curve for each policy. */
#ifndef TIERKV_BENCH_TIERBENCH_RUN_PLOT_H
#define TIERKV_BENCH_TIERBENCH_RUN_PLOT_H

#include "tierbench/run/report.h"

/* Draws the chart into the file `path`. Returns 0, or -1 after a message on stderr. */
int run_report_plot(const struct run_report *report, const char *path);

#endif
