/* The human-readable report of `tierbench run`. */
#ifndef TIERKV_BENCH_TIERBENCH_RUN_TABLE_H
#define TIERKV_BENCH_TIERBENCH_RUN_TABLE_H

#include <stdio.h>

/* Prints the report as plain text. This is a callback for output_write(); `context` is a struct
 * run_report. */
int run_report_table(const void *context, FILE *out);

#endif
