/* Measures the input of the cost model (include/tiers/cost.h) and the advice
 * (include/tiers/advice.h) on a running engine: the sizes of the data from its statistics, and the
 * curves from its outlook (outlook.h). Any thread. Fails only while there are no measurements.
 */
#include "tiers/cost.h"

#include "cold/pack.h"
#include "cold/record.h"
#include "profiler/advice.h"
#include "profiler/outlook.h"
#include "profiler/profiler.h"
#include "warm/block/codec.h"

#include <math.h>
#include <string.h>

#define TYPICAL_KEY_BYTES 36
/* What a small value adds to its pack (cold/pack.h): its part of the header and of the list of keys. */
#define PACKED_BYTES_PER_KEY 8
/* The warm tier leaves some garbage even at rest, which counts against its budget. */
#define WITH_GARBAGE (33.0 / 32)
/* A warm tier whose values take this share of their room is full. It gets emptier and fuller with
 * each round of demotion. */
#define FULL_SHARE    0.75
#define HOT_BYTES_MIN (1u << 20)

double tiers_advice_cold_extra_bytes(double keys, double key_bytes, double value_bytes)
{
    if (value_bytes <= keys * COLD_PACK_VALUE_BYTES_MAX) {
        return keys * PACKED_BYTES_PER_KEY;
    }
    /* Each value has a record of its own, with a header, the key and padding. */
    return keys * (COLD_RECORD_HEADER_BYTES + key_bytes + COLD_RECORD_ALIGN - 1);
}

/* Estimates the bytes that the cold values would take in the warm tier. They may compress
 * differently from the warm values, so the worse of the two tiers' compression ratios is used. */
static double cold_stored_bytes(const struct tiers_stats *stats)
{
    double plain = (double)stats->cold_value_bytes, keys = (double)stats->cold_keys;
    double stored = (double)stats->cold_live_bytes -
                    tiers_advice_cold_extra_bytes(keys, TYPICAL_KEY_BYTES, plain);

    if (plain < keys * WARM_COMPRESSED_VALUE_MIN) {
        return plain;
    }
    if (stats->warm_value_bytes > 0) {
        stored = fmax(stored,
                      plain * (double)stats->warm_stored_bytes / (double)stats->warm_value_bytes);
    }
    return fmin(fmax(stored, 0), plain);
}

/* Fills in the sizes of `advice` that concern the disks. */
static void sizes_measure(const struct tiers_stats *stats, struct tiers_advice *advice)
{
    struct tiers_cost_input *input = &advice->input;
    const double stored = (double)stats->warm_stored_bytes;
    const double live = (double)stats->warm_used_bytes - (double)stats->warm_garbage_bytes;
    const double values = fmax(live - (double)stats->warm_index_bytes, 0);
    const double per_byte =
        stored > 0 ? fmin(fmax(values / stored, 1), TIERS_ADVICE_SSD_PER_BYTE_MAX) : 1;

    input->index_bytes = fmax(live - stored * per_byte, 0) / TIERS_ADVICE_WARM_FILL;
    const double room = tiers_advice_value_room(advice, (double)stats->warm_budget_bytes);
    const double held = stored * per_byte / TIERS_ADVICE_WARM_FILL;
    const bool is_full = stats->cold_keys > 0 && held >= room * FULL_SHARE;
    advice->measured.warm_bytes = is_full ? room : held;

    const double cold_on_ssd =
        cold_stored_bytes(stats) * per_byte * WITH_GARBAGE / TIERS_ADVICE_WARM_FILL;
    input->data_bytes = fmax(held, advice->measured.warm_bytes) + cold_on_ssd;
    /* Without cold values to measure, assume that a value takes the same on both disks. */
    const double cold = input->data_bytes - advice->measured.warm_bytes;
    input->hdd_bytes_per_byte = cold > 0 ? (double)stats->cold_live_bytes / cold : 1;
}

int tiers_advice_measure(struct tiers *tiers, struct tiers_advice *advice)
{
    struct outlook_view view;
    struct tiers_stats stats;

    profiler_outlook(tiers->profiler, &view);
    const double reads = view.reads.hot + view.reads.warm + view.reads.cold;
    if (reads <= 0) {
        return TIERS_NOT_FOUND;
    }
    tiers_stats(tiers, &stats);
    sizes_measure(&stats, advice);
    advice->measured.hot_bytes = (double)tiers->budgets.hot_bytes;
    advice->warm_budget_bytes = (double)stats.warm_budget_bytes;
    advice->warm_keys_share = 1 - (double)stats.cold_keys / fmax((double)stats.warm_keys, 1);
    advice->loan_bytes = (double)tiers->loan_bytes;
    advice->listed_share =
        view.reads.cold > 0 ? fmin(view.reads.cold_listed / view.reads.cold, 1) : 0;
    advice->enough_reads = view.enough_reads;
    advice->hot_has_room = view.enough_reads && atomic_load(&tiers->hot_has_room);
    advice->input.hot_bytes_min = HOT_BYTES_MIN;
    advice->input.memory_bytes = view.memory_bytes;
    advice->input.hot_curve = view.hot_curve;
    advice->joint_curve = view.joint_curve;
    for (size_t i = 0; i < view.joint_curve.n; i++) {
        advice->joint_curve.points[i].bytes *= advice->input.data_bytes;
    }
    tiers_advice_fit(advice, view.reads.cold / reads);
    return 0;
}

int tiers_cost_measure(struct tiers *tiers, struct tiers_cost_input *input,
                       struct tiers_cost_measured *ret_measured)
{
    struct tiers_advice advice = {.input = *input};
    const int error = tiers_advice_measure(tiers, &advice);

    if (error != 0) {
        return error;
    }
    *input = advice.input;
    *ret_measured = advice.measured;
    return 0;
}

/* Converts a policy's predicted hit rates into a curve for the cost model. */
static struct tiers_cost_curve curve_of(const struct tiers_curve *curve, size_t policy)
{
    struct tiers_cost_curve result = {0};

    for (size_t i = 0; i < TIERS_CURVE_POINTS; i++) {
        if (curve->points[i].reads > 0) {
            result.points[result.n++] =
                (struct tiers_cost_point){.bytes = (double)curve->points[i].hot_bytes,
                                          .share = curve->policies[policy].hit_rate[i]};
        }
    }
    return result;
}

int tiers_cost_measure_policy(struct tiers *tiers, const char *policy,
                              struct tiers_cost_input *input)
{
    struct tiers_curve curve;

    tiers_curve(tiers, &curve);
    for (size_t i = 0; i < curve.n_policies; i++) {
        if (strcmp(curve.policies[i].name, policy) == 0) {
            input->hot_curve = curve_of(&curve, i);
            return 0;
        }
    }
    return TIERS_NOT_FOUND;
}
