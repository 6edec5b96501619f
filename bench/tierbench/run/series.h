/* How the figures of `tierbench run` change over time: samples of counters, and rates between two
 * samples. No I/O. */
#ifndef TIERKV_BENCH_TIERBENCH_RUN_SERIES_H
#define TIERKV_BENCH_TIERBENCH_RUN_SERIES_H

#include "tiers/tiers.h"

struct run_sample {
    double seconds; /* Since the requests began, warm-up included */
    uint64_t writes;
    struct tiers_stats stats;
};

struct run_rates {
    double seconds; /* End of the interval, counted from the start of the requests */
    double reads_per_second, writes_per_second;
    /* Each tier's share of the reads that found a value; 0 without such reads. */
    double share_hot, share_warm, share_cold;
    /* Bytes per second that were flushed to the warm tier, moved to the cold tier, and rewritten by
     * compaction. */
    double flushed_per_second, demoted_per_second, compacted_per_second;
    /* Values per second that moved from the cold to the warm tier, and that reads added to the hot
     * tier. */
    double promoted_warm_per_second, promoted_hot_per_second;
    uint64_t hot_bytes, warm_bytes, cold_bytes; /* Tier sizes at the end of the interval */
};

/* Calculates the rates between two samples of one run; `from` is the earlier one. All rates are 0
 * if no time has passed. */
void run_series_rates(const struct run_sample *from, const struct run_sample *to,
                      struct run_rates *ret_rates);

/* Makes room for another sample in an array that holds *n of at most `max` samples. If the array is
 * full, removes every second sample and doubles *interval. The first sample always stays. `max`
 * must be even and at least 2. */
void run_series_make_room(struct run_sample *samples, size_t *n, size_t max, double *interval);

/* Bytes written for each byte put; 0 if none was put. */
double run_write_amplification(uint64_t written_bytes, uint64_t put_bytes);

#endif
