/* What all reports of `tierbench replay` are made from. */
#ifndef TIERKV_BENCH_TIERBENCH_REPLAY_REPORT_H
#define TIERKV_BENCH_TIERBENCH_REPLAY_REPORT_H

#include "tierbench/base/figure.h"
#include "tierbench/replay/series.h"

/* What /metrics has shown of a node. */
struct replay_node {
    bool absent; /* It did not answer before the first round */
    bool lost;   /* It answered, and later did not */
    bool restarted;
};

/* Counts and durations are sums over all rounds. */
struct replay_report {
    const struct replay_options *options;
    char load[512]; /* One line that describes it */
    uint64_t keys;
    bool same_requests;             /* In each round */
    uint64_t seed;                  /* Else: that of the first round */
    bool interrupted;               /* `options` has only the rounds that were finished */
    const char *failure;            /* Then: the cause; NULL for a signal */
    uint64_t rounds_unanswered;     /* With requests, but without a good answer */
    uint64_t rounds_idle;           /* Without a request in the measured time */
    const struct trace *trace;      /* All zeros if the load has none */
    uint64_t sent_least, sent_most; /* In a round */
    double silence_seconds;         /* Longest time without a good answer */
    struct replay_counts counts;
    double load_seconds; /* 0 if nothing was loaded */
    double seconds;
    struct replay_hits hits;  /* During the requests, for the nodes given by --http */
    const char *hits_unknown; /* Why they are not known, in a few words; NULL if they are */
    size_t nodes_counted;     /* The fewest of any round */
    struct replay_node nodes[REPLAY_TARGETS_MAX];
    struct figure_values figures[FIGURES_N];
    struct replay_series series; /* Of the first round */
};

#define REPLAY_QUANTILES 4
extern const double replay_quantiles[REPLAY_QUANTILES];
extern const char *const replay_quantile_names[REPLAY_QUANTILES];

#endif
