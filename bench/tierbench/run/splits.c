/* See splits.h. The model needs a latency for each tier, and each at least that of the tier above.
 * A short run may lack one or measure them out of order. No assumption then makes a tier faster
 * than it was. */
#include "tierbench/run/splits.h"

#include <math.h>

#define COST_STEP_MIN 1e-6 /* A split that is dearer by less than this share is the same one */

/* Fills in prices and latencies. Returns false if they allow no split. */
static bool set_tiers(const struct run_options *options, const struct latency *latencies,
                      struct tiers_cost_input *input, struct run_splits *splits)
{
    double hot_us = latency_mean_us(&latencies[TIERS_TIER_HOT]);
    double warm_us = latency_mean_us(&latencies[TIERS_TIER_WARM]);
    double cold_us = latency_mean_us(&latencies[TIERS_TIER_COLD]);
    bool warm = latencies[TIERS_TIER_WARM].count > 0, cold = latencies[TIERS_TIER_COLD].count > 0;

    input->prices = options->prices_each;
    if (latencies[TIERS_TIER_HOT].count == 0) {
        splits->unknown = "The hot tier answered no read, so that its latency is unknown.";
        return false;
    }
    if (!warm && !cold) {
        splits->unknown = "The hot tier answered every read, so that the latency of the disks is "
                          "unknown. Lower --hot-bytes, or use more keys.";
        return false;
    }
    if (!cold) {
        splits->caveat = "The cold tier answered no read, so that the splits use only memory and "
                         "SSD. Lower --warm-bytes to include the cold tier.";
        input->prices.hdd = input->prices.ssd; /* The model's cold tier is more of the SSD */
    } else if (!warm) {
        splits->caveat = "The warm tier answered no read. The splits assume that it is as slow as "
                         "the cold tier.";
        warm_us = cold_us;
    } else if (hot_us > warm_us || warm_us > cold_us) {
        splits->caveat = "A lower tier was faster than the one above it, as happens with the page "
                         "cache. The splits assume that it is as slow as that one.";
    }
    input->latencies.memory = hot_us;
    input->latencies.ssd = fmax(hot_us, warm_us);
    input->latencies.hdd = fmax(input->latencies.ssd, cold_us);
    return true;
}

/* The targets fall from the latency of the cheapest split to that of memory, by a constant
 * factor. */
static int find_frontier(struct tiers_cost_input input, struct run_splits *splits)
{
    struct tiers_cost cost;

    input.target_us = input.latencies.hdd;
    int error = tiers_cost(&input, &cost);
    if (error != 0) {
        return error;
    }
    double slowest_us = cost.cheapest.latency_us;
    splits->frontier[splits->n_frontier++] = cost.cheapest;
    for (size_t i = 1; i < RUN_FRONTIER_MAX && error == 0 && slowest_us > 0; i++) {
        input.target_us = slowest_us * pow(input.latencies.memory / slowest_us,
                                           (double)i / (RUN_FRONTIER_MAX - 1));
        error = tiers_cost(&input, &cost);
        if (error == 0 && cost.cheapest.cost >
                              splits->frontier[splits->n_frontier - 1].cost * (1 + COST_STEP_MIN)) {
            splits->frontier[splits->n_frontier++] = cost.cheapest;
        }
    }
    return error;
}

static void move_cold_to_warm(struct tiers_cost_split *split)
{
    split->warm_bytes += split->cold_bytes;
    split->share_warm += split->share_cold;
    split->cold_bytes = split->share_cold = 0;
}

static int find_splits(const struct run_options *options, const struct tiers_stats *stats,
                       struct tiers_cost_input input, struct run_splits *splits)
{
    /* Memory beyond the size of all data stays unused. */
    double hot_bytes =
        fmin((double)options->hot_bytes, fmax(input.memory_bytes, input.hot_bytes_min));
    double cold_share =
        stats->warm_keys > 0 ? fmin((double)stats->cold_keys / (double)stats->warm_keys, 1) : 0;
    int error =
        tiers_cost_of(&input, hot_bytes, input.data_bytes * (1 - cold_share), &splits->measured);
    struct tiers_cost cost;

    input.target_us = options->target_us > 0 ? options->target_us : splits->measured.latency_us;
    if (error == 0) {
        error = tiers_cost(&input, &cost);
    }
    if (error != 0) {
        return error;
    }
    splits->target_us = input.target_us;
    splits->cheapest = cost.cheapest;
    splits->memory_cost = cost.memory_cost;
    return find_frontier(input, splits);
}

void run_splits(const struct run_options *options, const struct run_outcome *outcome,
                struct run_splits *ret_splits)
{
    const struct run_result *first = outcome->rounds[0];
    struct tiers_cost_input input = first->model;

    *ret_splits = (struct run_splits){0};
    if (!set_tiers(options, outcome->latencies, &input, ret_splits)) {
        return;
    }
    if (!first->modelled || find_splits(options, &first->after, input, ret_splits) != 0) {
        ret_splits->unknown = "The load could not be simulated with other sizes of memory.";
        return;
    }
    if (outcome->latencies[TIERS_TIER_COLD].count == 0) {
        move_cold_to_warm(&ret_splits->measured);
        move_cold_to_warm(&ret_splits->cheapest);
        for (size_t i = 0; i < ret_splits->n_frontier; i++) {
            move_cold_to_warm(&ret_splits->frontier[i]);
        }
    }
}
