/* The reports of `tierbench run`. */
#ifndef TIERKV_BENCH_TIERBENCH_RUN_REPORT_H
#define TIERKV_BENCH_TIERBENCH_RUN_REPORT_H

#include "tierbench/run/cost.h"

#include <stdio.h>

struct run_report {
    const struct run_options *options;
    struct source *source;
    struct run_result *const *results; /* One for each policy, complete; at least one */
    size_t n_results;
};

/* Checks before the run whether the files in the options can be written. Changes none of them.
 * Returns 0, or -1 after a message on stderr. */
int run_report_check(const struct run_options *options);

/* Writes all reports that the options ask for. Returns 0, or -1 after a message on stderr. */
int run_report(const struct run_report *report);

/* The single reports. They return 0, or -1 with errno. */
int run_report_csv(const struct run_report *report, FILE *out);
int run_report_json(const struct run_report *report, FILE *out);
int run_report_series(const struct run_report *report, FILE *out);

/* Returns 0, or -1 after a message on stderr. */
int run_report_plot(const struct run_report *report, const char *path);

/* The names of the RUN_CALLS kinds of calls, and the quantiles in the reports. */
#define RUN_QUANTILES 4
extern const char *const run_call_names[RUN_CALLS];
extern const double run_quantiles[RUN_QUANTILES];
extern const char *const run_quantile_names[RUN_QUANTILES];

/* Writes "hdd modelled: ...", or where the cold tier really was. */
void run_report_cold(const struct run_report *report, char *text, size_t text_size);

#endif
