/* Samples the request rates and the tiers' shares of reads during a replay. A separate thread asks
 * the nodes, so that a slow response cannot delay the end of the measurement. */
#ifndef TIERKV_BENCH_TIERBENCH_REPLAY_SERIES_H
#define TIERKV_BENCH_TIERBENCH_REPLAY_SERIES_H

#include "tierbench/replay/metrics.h"
#include "tierbench/replay/worker.h"

#include <pthread.h>

/* Capacity of the array of samples; must be even. When the array is full, every second sample is
 * removed and the time between samples doubles. */
#define REPLAY_SAMPLES_MAX 1000

struct replay_sample {
    double seconds; /* Since the requests began, warm-up included */
    uint64_t completed, failures;
    uint64_t hot, warm, cold;
    uint64_t gaps; /* Intervals so far for which `hot`, `warm` and `cold` could not be counted */
};

/* The samples of one replay. Zero the struct before use. Read the samples only after
 * replay_series_stop(). */
struct replay_series {
    struct replay_sample samples[REPLAY_SAMPLES_MAX];
    size_t n;
    /* For each node: a counter in its /metrics has decreased, which means that the node restarted.
     */
    bool restarted[REPLAY_TARGETS_MAX];

    /* For series.c only: */
    struct replay *replay;
    struct replay_sample sums;
    /* For each node, the HTTP status of the last request for /metrics, and the last counters
     * received. */
    struct replay_reading last;
    double interval;
    pthread_t thread;
    pthread_mutex_t lock;
    pthread_cond_t stopped;
    bool runs;
};

/* Starts the sampling thread. `before` has the nodes' counters from before the first request. An
 * interval is counted in replay_sample.gaps if no node answers, or if a node leaves, returns or
 * restarts in it. If the thread cannot be created, ends the replay with replay_fail(). */
void replay_series_start(struct replay_series *series, struct replay *replay,
                         const struct replay_reading *before);

/* Ends the thread, if there is one. */
void replay_series_stop(struct replay_series *series);

/* Adds the last sample, after replay_series_stop(). */
void replay_series_finish(struct replay_series *series, const struct replay_reading *after,
                          double seconds);

#endif
