/* The collected results of `tierbench run`, from which all report formats are written. A round is
 * one repetition of the measurement, for all eviction policies. */
#ifndef TIERKV_BENCH_TIERBENCH_RUN_REPORT_H
#define TIERKV_BENCH_TIERBENCH_RUN_REPORT_H

#include "tierbench/run/outcome.h"

struct run_report {
    const struct run_options *options;
    const char *load; /* One-line description of the workload */
    uint64_t keys;
    /* The replayed trace of requests; points to a zeroed struct if the workload has none. */
    const struct trace *trace;
    /* The value of --rounds. After an interruption, options->rounds is smaller. */
    uint64_t rounds_asked;
    bool same_requests; /* All rounds send the same requests */
    uint64_t seed;      /* Seed of the first round, unless `same_requests` */
    /* The results of each policy that completed all rounds. Never empty. */
    struct run_outcome *const *outcomes;
    size_t n_outcomes;
};

/* Names for the reports: of the kinds of engine calls (hot, warm and cold reads, and writes), and
 * of the latency quantiles. */
#define RUN_QUANTILES 4
extern const char *const run_call_names[RUN_CALLS];
extern const double run_quantiles[RUN_QUANTILES];
extern const char *const run_quantile_names[RUN_QUANTILES];

/* Describes the cold tier in `text`: its directory, and the modelled hard disk or the use of the
 * page cache. */
void run_report_cold(const struct run_report *report, char *text, size_t text_size);

#endif
