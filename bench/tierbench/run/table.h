/* The report of `tierbench run` for people. */
#ifndef TIERKV_BENCH_TIERBENCH_RUN_TABLE_H
#define TIERKV_BENCH_TIERBENCH_RUN_TABLE_H

#include <stdio.h>

/* A writer for output_write(). The context is a struct run_report. */
int run_report_table(const void *context, FILE *out);

#endif
