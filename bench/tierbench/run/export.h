/* The machine-readable reports of `tierbench run`: CSV and JSON. */
#ifndef TIERKV_BENCH_TIERBENCH_RUN_EXPORT_H
#define TIERKV_BENCH_TIERBENCH_RUN_EXPORT_H

#include "tierbench/run/report.h"

#include <stdio.h>

/* These callbacks for output_write() print the summary and the time series as CSV. `context` is a
 * struct run_report. */
int run_report_csv(const void *context, FILE *out);
int run_report_series(const void *context, FILE *out);

/* Returns the report as a new JSON object, or NULL if out of memory. */
json_t *run_report_json(const struct run_report *report);

#endif
