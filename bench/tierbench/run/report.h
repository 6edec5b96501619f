/* What all reports of `tierbench run` are made from. */
#ifndef TIERKV_BENCH_TIERBENCH_RUN_REPORT_H
#define TIERKV_BENCH_TIERBENCH_RUN_REPORT_H

#include "tierbench/run/outcome.h"

struct run_report {
    const struct run_options *options;
    const char *load; /* One line that describes it */
    uint64_t keys;
    const struct trace *trace;           /* All zeros if the load has none */
    uint64_t rounds_asked;               /* After an interruption, options->rounds is less */
    bool same_requests;                  /* In each round */
    uint64_t seed;                       /* Else: that of the first round */
    struct run_outcome *const *outcomes; /* One for each policy, with all rounds; at least one */
    size_t n_outcomes;
};

/* The names of the RUN_CALLS kinds of calls, and the quantiles in the reports. */
#define RUN_QUANTILES 4
extern const char *const run_call_names[RUN_CALLS];
extern const double run_quantiles[RUN_QUANTILES];
extern const char *const run_quantile_names[RUN_QUANTILES];

/* Writes "hdd modelled: ...", or where the cold tier really was. */
void run_report_cold(const struct run_report *report, char *text, size_t text_size);

#endif
