/* The reports of `tierbench run`. */
#ifndef TIERKV_BENCH_TIERBENCH_RUN_REPORT_H
#define TIERKV_BENCH_TIERBENCH_RUN_REPORT_H

#include "tierbench/run/outcome.h"

#include <stdio.h>

struct run_report {
    const struct run_options *options;
    const char *load; /* One line that describes it */
    uint64_t keys;
    uint64_t trace_requests;             /* 0 without a trace */
    uint64_t rounds_asked;               /* After an interruption, options->rounds is less */
    bool same_requests;                  /* In each round */
    uint64_t seed;                       /* Else: that of the first round */
    struct run_outcome *const *outcomes; /* One for each policy, with all rounds; at least one */
    size_t n_outcomes;
};

/* Checks before the run whether the files in the options can be written. Changes none of them.
 * Returns 0, or -1 after a message on stderr. */
int run_report_check(const struct run_options *options);

/* Writes all reports that the options ask for. Returns 0, or -1 after a message on stderr. */
int run_report(const struct run_report *report);

/* Writers for output_write(). The context is a struct run_report. */
int run_report_csv(const void *context, FILE *out);
int run_report_series(const void *context, FILE *out);

/* The results as JSON, and two arrays of sentences in them. NULL if out of memory. */
json_t *run_report_json(const struct run_report *report);
json_t *run_report_findings(const struct run_report *report);
json_t *run_report_notes(const struct run_report *report);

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
