/* Draws the chart of `tierbench run`: the shares of reads that the hot and the cold tier answered
 * over time, with a curve for each eviction policy. */
#ifndef TIERKV_BENCH_TIERBENCH_RUN_PLOT_H
#define TIERKV_BENCH_TIERBENCH_RUN_PLOT_H

#include "tierbench/run/report.h"

/* Draws the chart into the file `path`. Returns 0, or -1 after a message on stderr. */
int run_report_plot(const struct run_report *report, const char *path);

#endif
