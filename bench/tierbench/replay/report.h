/* The collected results of `tierbench replay`, from which all report formats are written. A round
 * is one repetition of the measurement. */
#ifndef TIERKV_BENCH_TIERBENCH_REPLAY_REPORT_H
#define TIERKV_BENCH_TIERBENCH_REPLAY_REPORT_H

#include "tierbench/base/figure.h"
#include "tierbench/replay/series.h"

/* A node's availability, as seen by requests for its /metrics. */
struct replay_node {
    bool absent; /* The node did not answer before the first round */
    bool lost;   /* The node answered at first, but not later */
    bool restarted;
};

/* The results of a replay. Counts and durations are sums over all rounds. */
struct replay_report {
    const struct replay_options *options;
    char load[512]; /* One-line description of the load */
    uint64_t keys;
    bool same_requests; /* All rounds send the same requests */
    uint64_t seed;      /* Seed of the first round, unless `same_requests` */
    bool interrupted; /* The replay ended early; options->rounds counts only the finished rounds. */
    /* If `interrupted`, the error that ended the replay; NULL if a signal ended it. */
    const char *failure;
    uint64_t rounds_unanswered; /* Rounds that had requests, of which none succeeded */
    uint64_t rounds_idle;       /* Rounds without a request in the measured time */
    /* The replayed trace of requests; points to a zeroed struct if the workload has none. */
    const struct trace *trace;
    uint64_t sent_least, sent_most; /* Fewest and most requests in one round */
    double silence_seconds;         /* Longest time without a successful response */
    struct replay_counts counts;
    double load_seconds; /* Time spent loading keys; 0 if none were loaded */
    double seconds;
    /* Increase of the nodes' tier counters (/metrics) while the requests ran. */
    struct replay_hits hits;
    const char *hits_unknown; /* Short reason why `hits` is unknown; NULL if it is known */
    /* Number of nodes whose /metrics were counted. It is the minimum over the first probe and all
     * rounds. In a round, a node counts only if it answered both before and after. */
    size_t nodes_counted;
    struct replay_node nodes[REPLAY_TARGETS_MAX];
    struct figure_values figures[FIGURES_N];
    struct replay_series series; /* Samples over time, from the first round */
};

#define REPLAY_QUANTILES 4
extern const double replay_quantiles[REPLAY_QUANTILES];
extern const char *const replay_quantile_names[REPLAY_QUANTILES];

#endif
