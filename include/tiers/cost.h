/* Finds the cheapest split of the data over memory, SSD and HDD that meets a target latency.
 *
 * The calculation needs no engine; tiers_cost_measure can fill in its input from a running one. Two
 * curves describe the load. Each gives the share of reads that a number of bytes can answer:
 *
 *   hot_curve     bytes of memory in the hot tier
 *   value_curve   bytes of values in the warm tier, if it holds those that are read most
 *
 * Between two points the curves are straight lines. The index with all keys always stays on the
 * SSD.
 *
 *   cost    = memory price * hot + SSD price * (warm + index) + HDD price * cold
 *   cold    = (data - warm) * hdd_bytes_per_byte
 *   latency = mean or quantile of the three latencies, weighted by the shares of reads
 *
 * Costs are per month, in the currency of the prices. 1 GB is 10^9 bytes.
 */
#ifndef TIERS_COST_H
#define TIERS_COST_H

#include "tiers/nodiscard.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
/* Some functions have the same name as a struct, which makes C++ compilers warn. */
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wshadow"
extern "C" {
#endif

#define TIERS_COST_POINTS_MAX 32

struct tiers_cost_point {
    double bytes;
    double share; /* Share of all reads, 0 to 1 */
};

/* A curve, with its points sorted by ascending bytes. If a point's share is lower than the previous
 * point's, the previous share is used. The curve begins at (0, 0), which need not be given. */
struct tiers_cost_curve {
    size_t n;
    struct tiers_cost_point points[TIERS_COST_POINTS_MAX];
};

struct tiers_cost_tiers { /* One price or latency for each storage medium */
    double memory;
    double ssd;
    double hdd;
};

struct tiers_cost_input {
    struct tiers_cost_tiers prices; /* Price per GB and month; 0 or more */
    /* Latency of one read, in microseconds; memory <= ssd <= hdd. */
    struct tiers_cost_tiers latencies;
    double target_us; /* The latency that a split may have at most */
    double quantile;  /* The quantile (below 1) to which target_us applies; 0 selects the mean */
    double hot_bytes_min;                /* Smallest hot tier to consider */
    double memory_bytes;                 /* Memory that all data would take, overhead included */
    double data_bytes;                   /* SSD space that all values would take */
    double index_bytes;                  /* SSD space that keys and metadata take in any case */
    struct tiers_cost_curve hot_curve;   /* Ends at (memory_bytes, 1), which need not be given */
    struct tiers_cost_curve value_curve; /* Ends at (data_bytes, 1), which need not be given */
    /* Bytes that values take on the HDD for each byte that they take on the SSD; 0 means 1. */
    double hdd_bytes_per_byte;
};

struct tiers_cost_split {
    bool feasible; /* False if no split meets the target; this split is then the fastest one */
    double hot_bytes;
    double warm_bytes; /* Values only, without the index */
    double cold_bytes;
    double cost;
    /* Read latency with this split: the mean, or the quantile that tiers_cost_input.quantile
     * selects. */
    double latency_us;
    double share_hot;
    double share_warm;
    double share_cold;
};

struct tiers_cost {
    struct tiers_cost_split cheapest;
    double memory_cost; /* Cost of holding all data in memory, without any disk */
};

/* Finds the cheapest split that meets the target latency. Returns 0, or TIERS_INVALID if a figure
 * is negative, not finite or out of order. */
TIERS_NODISCARD int tiers_cost(const struct tiers_cost_input *input, struct tiers_cost *ret_cost);

/* Computes the cost and latency of a given split, for comparisons. `warm_bytes` counts values only.
 * ret_split->feasible tells whether the split meets the target. Returns the same errors as
 * tiers_cost. */
TIERS_NODISCARD int tiers_cost_of(const struct tiers_cost_input *input, double hot_bytes,
                                  double warm_bytes, struct tiers_cost_split *ret_split);

struct tiers;

/* The present sizes of an engine, for tiers_cost_of. */
struct tiers_cost_measured {
    double hot_bytes;
    double warm_bytes; /* Values now in the warm tier, without the index */
};

/* Fills in the sizes and curves from a running engine. Prices, latencies, target and quantile stay
 * as they are. A value counts as each tier would hold it: uncompressed in memory, and compressed on
 * the disks. Sizes on the SSD include the free space in LMDB's pages, so they are comparable with
 * the option warm_bytes. Any thread. Returns 0, or TIERS_NOT_FOUND if nothing was read yet or the
 * engine keeps no curves. */
TIERS_NODISCARD int tiers_cost_measure(struct tiers *tiers, struct tiers_cost_input *input,
                                       struct tiers_cost_measured *ret_measured);

/* Replaces input->hot_curve, which tiers_cost_measure has filled in, by the curve that the engine
 * predicts for the eviction policy `policy`. Any thread may call this. Returns 0, or
 * TIERS_NOT_FOUND if the engine makes no prediction for a policy of this name. */
TIERS_NODISCARD int tiers_cost_measure_policy(struct tiers *tiers, const char *policy,
                                              struct tiers_cost_input *input);

/* Reads "MEMORY,SSD,HDD": three decimal numbers of 0 or more. Returns false if the text is anything
 * else. */
bool tiers_cost_tiers_parse(const char *text, struct tiers_cost_tiers *ret_tiers);

#ifdef __cplusplus
}
#pragma GCC diagnostic pop
#endif

#endif
