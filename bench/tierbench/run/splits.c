/* Estimates the cheapest split, that is, sizes of memory, SSD and disk, for a target read latency.
 *
 * The model is the one of a node's advice (tiers/advice.h). A node measures its input on the running
 * engine, for the present policy. Here the input comes from simulations (cost.c), which count only
 * bytes of values, and assume that the warm tier has the most popular ones. So this file first fits
 * the input to the run:
 *
 * - how much SSD a value really takes;
 * - how much memory the engine needs to reach the simulated hit rate;
 * - how near the tiers came to holding the most popular values.
 *
 * It then searches the fitted model for the cheapest split. There is no estimate if the hot tier
 * answered all reads or none, or if the simulation failed.
 *
 * The model needs a latency for each tier, and no tier may be faster than the tier above. A short
 * run may lack a latency, or measure them out of order. Latencies are then only raised, never
 * lowered. The options also set a minimum for each tier, because the page cache makes disks look
 * fast.
 */
#include "tierbench/run/splits.h"

#include "tiers/advice.h"

#include <math.h>

#define COST_STEP_MIN  1e-6 /* Splits whose costs differ by less than this share count as equal */
#define WARM_BYTES_MIN 1048576.0
/* Disk bytes that the cold tier needs for each byte of current data. A file of the cold tier is
 * compacted only when half of its content is obsolete, unless space is short. */
#define DISK_PER_LIVE 2

/* The model assumes that the engine needs at most this many times the simulation's memory for the
 * same hit rate. The hot tier's shards, unflushed records and admission rules cost memory. A larger
 * factor has another cause, such as a short warm-up. */
#define MEMORY_FACTOR_MAX 2.5
#define BISECTIONS        20

struct model {
    /* Input of tiers_cost(). The SSD and disk prices are multiplied by the two factors below: the
     * space that one byte of a value takes on that medium. */
    struct tiers_cost_input input;
    double ssd_per_byte, disk_per_byte;
    struct tiers_advice advice; /* `input`, fitted to the cold reads of the run */
    /* If the workload covers only a sample of the keys, the factor that scales sizes up to all
     * keys; otherwise 1. */
    double scale;
    /* The cold tier answered reads. If false, the model treats the cold tier as more SSD. */
    bool cold;
    bool raised; /* A measured latency was raised to the minimum in the options */
    const char *unknown, *caveat;
    /* For the run's tier sizes: the predicted mean read latency, and the share of cold reads with
     * an ideal warm tier. */
    double predicted_us, share_cold_best;
};

/* Whether scheduling pauses distort the mean latency of hot reads. A read from memory waits for no
 * disk. So if the mean exceeds p99, or a lower tier seems faster, the thread was preempted during
 * some reads. */
static bool hot_reads_stalled(const struct latency *latencies)
{
    double mean_us = latency_mean_us(&latencies[TIERS_TIER_HOT]);
    bool stalled = mean_us > latency_quantile_us(&latencies[TIERS_TIER_HOT], 0.99);

    for (size_t tier = TIERS_TIER_WARM; tier <= TIERS_TIER_COLD; tier++) {
        stalled |= latencies[tier].count > 0 && mean_us >= latency_mean_us(&latencies[tier]);
    }
    return stalled;
}

/* Sets the model's latency of each tier to the measured latency, but at least to `least`. Sets
 * model->unknown and returns false if the measurements allow no estimate. */
static bool set_latencies(struct model *model, const struct latency *latencies,
                          const struct tiers_cost_tiers *least)
{
    const struct latency *hot = &latencies[TIERS_TIER_HOT];
    double hot_us =
        hot_reads_stalled(latencies) ? latency_quantile_us(hot, 0.5) : latency_mean_us(hot);
    double warm_us = latency_mean_us(&latencies[TIERS_TIER_WARM]);
    double cold_us = latency_mean_us(&latencies[TIERS_TIER_COLD]);
    bool warm = latencies[TIERS_TIER_WARM].count > 0;

    model->cold = latencies[TIERS_TIER_COLD].count > 0;
    if (latencies[TIERS_TIER_HOT].count == 0) {
        model->unknown = "The hot tier answered no read, so that its latency is unknown.";
        return false;
    }
    if (!warm && !model->cold) {
        model->unknown = "The hot tier answered every read, so that the latency of the disks is "
                         "unknown. Lower --hot-bytes, or use more keys.";
        return false;
    }
    model->raised = hot_us < least->memory || (warm && warm_us < least->ssd) ||
                    (model->cold && cold_us < least->hdd);
    hot_us = fmax(hot_us, least->memory);
    warm_us = fmax(warm_us, least->ssd);
    cold_us = model->cold ? fmax(cold_us, least->hdd) : 0;
    if (!model->cold) {
        model->caveat = "The cold tier answered no read, so that the splits use only memory and "
                        "SSD. Lower --warm-bytes to include the cold tier.";
    } else if (!warm) {
        model->caveat = "The warm tier answered no read. The splits assume that it is as slow as "
                        "the cold tier.";
        warm_us = cold_us;
    } else if (hot_us > warm_us || warm_us > cold_us) {
        model->caveat = "A lower tier was faster than the one above it, as happens with the page "
                        "cache. The splits assume that it is as slow as that one.";
    }
    model->input.latencies.memory = hot_us;
    model->input.latencies.ssd = fmax(hot_us, warm_us);
    model->input.latencies.hdd = fmax(model->input.latencies.ssd, cold_us);
    return true;
}

/* Derives from the run how much SSD and disk a byte of a value takes, and scales the prices by
 * these factors. */
static void set_space(struct model *model, const struct tiers_cost_tiers *prices,
                      const struct tiers_stats *stats)
{
    struct tiers_cost_input *input = &model->input;
    double used_bytes = (double)stats->warm_used_bytes, stored = (double)stats->warm_stored_bytes;
    double per_stored =
        stored > 0 ? (used_bytes - input->index_bytes) / stored : TIERS_ADVICE_SSD_PER_BYTE_MAX;
    double compression = stored > 0 ? stored / (double)stats->warm_value_bytes : 1;

    per_stored = fmin(fmax(per_stored, 1), TIERS_ADVICE_SSD_PER_BYTE_MAX);
    double per_byte = per_stored * compression;
    /* Attribute to the key index all used SSD space that the values do not take. */
    input->index_bytes = fmax(input->index_bytes, used_bytes - per_stored * stored) / per_byte;
    model->ssd_per_byte = per_byte / TIERS_ADVICE_WARM_FILL;
    const double extra_bytes = tiers_advice_cold_extra_bytes((double)stats->warm_keys,
                                                             WORKLOAD_KEY_BYTES, input->data_bytes);
    model->disk_per_byte = DISK_PER_LIVE * (compression + extra_bytes / fmax(input->data_bytes, 1));
    input->prices.memory = prices->memory;
    input->prices.ssd = prices->ssd * model->ssd_per_byte;
    input->prices.hdd = model->cold ? prices->hdd * model->disk_per_byte : input->prices.ssd;
}

static double share_of(const struct latency *latencies, enum tiers_tier tier)
{
    return (double)latencies[tier].count /
           (double)(latencies[TIERS_TIER_HOT].count + latencies[TIERS_TIER_WARM].count +
                    latencies[TIERS_TIER_COLD].count);
}

static struct tiers_cost_input with_memory_factor(struct tiers_cost_input input, double factor)
{
    for (size_t i = 0; i < input.hot_curve.n; i++) {
        input.hot_curve.points[i].bytes *= factor;
    }
    return input;
}

/* Fits the hot curve (simulated hit rate by memory size) to the run. Finds, by bisection, the
 * factor for the curve's sizes at which it predicts the measured `share_hot` at `hot_bytes`. Sizes
 * are scaled rather than misses, because only the factor for memory is nearly the same at all
 * sizes. A node also forces its curve through the measured point. This fit does not, so that the
 * report can tell when the model is far off. */
static void fit_memory(struct model *model, double hot_bytes, double share_hot)
{
    double low = 1, high = MEMORY_FACTOR_MAX;

    for (int i = 0; i < BISECTIONS; i++) {
        double factor = (low + high) / 2;
        struct tiers_cost_input input = with_memory_factor(model->input, factor);
        struct tiers_cost_split split;
        if (tiers_cost_of(&input, hot_bytes, 0, &split) == 0 && split.share_hot > share_hot) {
            low = factor;
        } else {
            high = factor;
        }
    }
    model->input = with_memory_factor(model->input, low);
}

/* Fits the model to a measurement. `first` is the result of the benchmark's first repetition, which
 * has the simulated hit-rate curves. `latencies` are the measured read latencies, and `stats` the
 * engine's counters at the end of a repetition. On failure, stores the reason in model->unknown and
 * returns false. */
static bool fit(struct model *model, const struct run_options *options,
                const struct run_result *first, const struct latency *latencies,
                const struct tiers_stats *stats)
{
    *model = (struct model){.input = first->model, .scale = 1 / first->sample_share};
    if (!set_latencies(model, latencies, &options->latencies_min_us)) {
        return false;
    }
    /* Memory beyond the size of all data stays unused. */
    double hot_bytes = fmin((double)options->hot_bytes,
                            fmax(model->input.memory_bytes, model->input.hot_bytes_min));
    double value_bytes = (double)stats->warm_value_bytes;
    struct tiers_cost_split best, predicted = {0};

    set_space(model, &options->prices_each, stats);
    fit_memory(model, hot_bytes, share_of(latencies, TIERS_TIER_HOT));
    if (!first->modelled || tiers_cost_of(&model->input, hot_bytes, value_bytes, &best) != 0) {
        model->unknown = "The load could not be simulated with other sizes of memory.";
        return false;
    }
    model->advice =
        (struct tiers_advice){.input = model->input,
                              .measured = {.hot_bytes = hot_bytes, .warm_bytes = value_bytes},
                              .joint_curve = model->input.value_curve};
    tiers_advice_fit(&model->advice, share_of(latencies, TIERS_TIER_COLD));
    (void)tiers_advice_of(&model->advice, hot_bytes, value_bytes, &predicted);
    model->predicted_us = predicted.latency_us;
    model->share_cold_best = best.share_cold;
    return true;
}

/* Converts a split from bytes of values to the tier sizes that a user must provide: with overhead,
 * and scaled to all keys. */
static struct tiers_cost_split to_tier_sizes(const struct model *model,
                                             struct tiers_cost_split split)
{
    if (!model->cold) {
        split.warm_bytes += split.cold_bytes;
        split.share_warm += split.share_cold;
        split.cold_bytes = split.share_cold = 0;
    }
    double warm_bytes = (split.warm_bytes + model->input.index_bytes) * model->ssd_per_byte;
    split.hot_bytes *= model->scale;
    split.warm_bytes = fmax(warm_bytes, WARM_BYTES_MIN) * model->scale;
    if (split.cold_bytes >= 1) {
        split.cold_bytes =
            split.cold_bytes * model->disk_per_byte * model->scale + RUN_SEGMENT_BYTES;
    } else {
        split.cold_bytes = 0;
    }
    split.cost *= model->scale;
    return split;
}

/* Returns the cheapest split that meets `target_us`, or the fastest if none does. */
static struct tiers_cost_split cheapest_for(const struct model *model, double target_us)
{
    struct tiers_advice advice = model->advice;
    struct tiers_cost cost = {.cheapest = {.cost = INFINITY, .latency_us = INFINITY}};

    advice.input.target_us = target_us;
    (void)tiers_advice_cheapest(&advice, &cost); /* fit() has checked the input */
    return to_tier_sizes(model, cost.cheapest);
}

bool run_split_better(const struct tiers_cost_split *split, const struct tiers_cost_split *than)
{
    if (split->feasible != than->feasible) {
        return split->feasible;
    }
    return split->feasible ? split->cost < than->cost : split->latency_us < than->latency_us;
}

/* Collects the cheapest splits for a series of target latencies in splits->frontier. The targets
 * fall by a constant factor, from the latency of the cheapest split to the latency of memory. */
static void find_frontier(const struct model *model, struct run_splits *splits)
{
    splits->frontier[splits->n_frontier++] = cheapest_for(model, model->input.latencies.hdd);
    double slowest_us = splits->frontier[0].latency_us;

    for (size_t i = 1; i < RUN_FRONTIER_MAX && slowest_us > 0; i++) {
        double factor =
            pow(model->input.latencies.memory / slowest_us, (double)i / (RUN_FRONTIER_MAX - 1));
        struct tiers_cost_split split = cheapest_for(model, slowest_us * factor);
        if (split.cost > splits->frontier[splits->n_frontier - 1].cost * (1 + COST_STEP_MIN)) {
            splits->frontier[splits->n_frontier++] = split;
        }
    }
}

/* Fits the model separately to each repetition of the measurement, and finds the cheapest split for
 * each. Records the smallest and largest tier sizes among these splits. */
static void find_range(const struct run_options *options, const struct run_outcome *outcome,
                       struct run_splits *splits)
{
    struct tiers_cost_split *least = &splits->least, *most = &splits->most;

    *least = *most = splits->cheapest;
    for (size_t i = 0; i < outcome->n_rounds; i++) {
        const struct run_result *round = outcome->rounds[i];
        struct model model;
        if (fit(&model, options, outcome->rounds[0], round->latencies, &round->after)) {
            struct tiers_cost_split split = cheapest_for(&model, splits->target_us);
            least->hot_bytes = fmin(least->hot_bytes, split.hot_bytes);
            least->warm_bytes = fmin(least->warm_bytes, split.warm_bytes);
            least->cold_bytes = fmin(least->cold_bytes, split.cold_bytes);
            most->hot_bytes = fmax(most->hot_bytes, split.hot_bytes);
            most->warm_bytes = fmax(most->warm_bytes, split.warm_bytes);
            most->cold_bytes = fmax(most->cold_bytes, split.cold_bytes);
        }
    }
}

static struct tiers_cost_split measured_split(const struct run_outcome *outcome, double scale)
{
    struct tiers_cost_split split = {.latency_us = latency_mean_us(&outcome->reads),
                                     .share_hot = share_of(outcome->latencies, TIERS_TIER_HOT),
                                     .share_warm = share_of(outcome->latencies, TIERS_TIER_WARM),
                                     .share_cold = share_of(outcome->latencies, TIERS_TIER_COLD)};
    double weight = scale / (double)outcome->n_rounds;

    for (size_t i = 0; i < outcome->n_rounds; i++) {
        const struct tiers_stats *stats = &outcome->rounds[i]->after;
        split.hot_bytes += weight * (double)stats->hot_bytes;
        split.warm_bytes += weight * (double)stats->warm_used_bytes;
        split.cold_bytes += weight * (double)stats->cold_bytes;
        split.cost += weight * (outcome->costs[i].tiered - outcome->costs[i].fixed);
    }
    return split;
}

void run_splits(const struct run_options *options, const struct run_outcome *outcome,
                struct run_splits *ret_splits)
{
    const struct run_result *first = outcome->rounds[0];
    struct model model;

    if (!fit(&model, options, first, outcome->latencies, &first->after)) {
        *ret_splits = (struct run_splits){.unknown = model.unknown};
        return;
    }
    *ret_splits = (struct run_splits){.caveat = model.caveat,
                                      .memory_cost = outcome->costs[0].memory * model.scale,
                                      .measured = measured_split(outcome, model.scale),
                                      .predicted_us = model.predicted_us,
                                      .share_cold_best = model.share_cold_best};
    ret_splits->latencies = model.input.latencies;
    ret_splits->raised = model.raised;
    if (model.raised) {
        struct tiers_cost_split *measured = &ret_splits->measured;
        measured->latency_us = measured->share_hot * model.input.latencies.memory +
                               measured->share_warm * model.input.latencies.ssd +
                               measured->share_cold * model.input.latencies.hdd;
    }
    ret_splits->target_us =
        options->target_us > 0 ? options->target_us : ret_splits->measured.latency_us;
    ret_splits->cheapest = cheapest_for(&model, ret_splits->target_us);
    find_range(options, outcome, ret_splits);
    find_frontier(&model, ret_splits);
}
