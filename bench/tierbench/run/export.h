/* The reports of `tierbench run` for programs. */
#ifndef TIERKV_BENCH_TIERBENCH_RUN_EXPORT_H
#define TIERKV_BENCH_TIERBENCH_RUN_EXPORT_H

#include "tierbench/run/report.h"

#include <stdio.h>

/* Writers for output_write(). The context is a struct run_report. */
int run_report_csv(const void *context, FILE *out);
int run_report_series(const void *context, FILE *out);

/* NULL if out of memory. */
json_t *run_report_json(const struct run_report *report);

#endif
