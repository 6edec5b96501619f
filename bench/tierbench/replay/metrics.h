/* Reads from a node's /metrics which tier answered its reads, and how fast. Any thread. */
#ifndef TIERKV_BENCH_TIERBENCH_REPLAY_METRICS_H
#define TIERKV_BENCH_TIERBENCH_REPLAY_METRICS_H

#include "tierbench/replay/options.h"

#define REPLAY_TIERS   3
#define REPLAY_BUCKETS 32

extern const char *const replay_tier_names[REPLAY_TIERS];

/* Read latencies of one tier, measured inside a node. Bucket i counts times above 2^(i-1) up to 2^i
 * us. */
struct replay_histogram {
    uint64_t count;
    uint64_t sum_us;
    uint64_t buckets[REPLAY_BUCKETS];
};

struct replay_hits {
    /* Reads since the node started: those answered by each tier, and those of absent keys. */
    uint64_t hot, warm, cold, misses;
    uint64_t flushed_bytes, demoted_bytes, compacted_bytes;
    struct replay_histogram latencies[REPLAY_TIERS];
};

/* One snapshot of the metrics of all nodes that --http names. */
struct replay_reading {
    int statuses[REPLAY_TARGETS_MAX];            /* HTTP status; 0: no response */
    struct replay_hits hits[REPLAY_TARGETS_MAX]; /* Valid only if the status is 200 */
};

/* Fetches /metrics from every node. Returns the number of nodes that sent their counters. Blocks
 * for each node at most for `timeout_seconds` and the time to connect. */
size_t replay_metrics_ask(const struct replay_options *options, double timeout_seconds,
                          struct replay_reading *ret_reading);

/* Adds what was counted between `before` and `after` to *sum. Returns false if a counter has
 * fallen, as after a restart; *sum then has no meaning. */
bool replay_hits_add(struct replay_hits *sum, const struct replay_hits *before,
                     const struct replay_hits *after);

/* These functions return the mean and a quantile of a histogram, which must not be empty. The
 * quantile assumes that times are spread evenly within a bucket. */
double replay_histogram_mean_us(const struct replay_histogram *histogram);
double replay_histogram_quantile_us(const struct replay_histogram *histogram, double share);

/* Parses the text of /metrics into *ret_hits. Missing counters become 0. */
void replay_metrics_parse(const char *text, struct replay_hits *ret_hits);

#endif
