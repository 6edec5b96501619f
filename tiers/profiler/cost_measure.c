/* Measures the input of the cost model (include/tiers/cost.h) on a running engine: the sizes of the
 * data, and *curves*, which give the share of reads that a tier of each size would answer.
 *
 * The warm tier's curve is derived from the hit rates that the profiler predicts for LRU, with
 * bytes of memory converted to bytes on the SSD. One measured point is added: the share of reads
 * that did not need the cold tier. Any thread. Fails only while there are no measurements.
 */
#include "tiers/cost.h"

#include "tiers/tiers.h"
#include "warm/codec.h"

#include <math.h>
#include <string.h>

/* Estimated bytes in LMDB for one key with its metadata and its pointer to the cold tier, including
 * free space in pages. */
#define INDEX_BYTES_PER_KEY 120.0
/* Estimated bytes of a record without its value: in memory, and in a segment of the cold tier. Both
 * assume a key of typical length. */
#define MEMORY_BYTES_PER_KEY 200.0
#define COLD_BYTES_PER_KEY   115.0
/* SSD bytes used for each stored byte of a value. After random inserts, LMDB's leaf pages are 69 %
 * full, which gives LEAF_PER_BYTE. A value above half a page has pages of its own, and the last one
 * may be almost empty. This is the worst case, PER_BYTE_MAX. */
#define LEAF_PER_BYTE   1.45
#define PER_BYTE_MAX    2.1
#define HALF_PAGE_BYTES 2048.0
/* When the warm tier exceeds its budget (the setting warm_bytes), values move to the cold tier
 * until only this share of the budget is used. */
#define WARM_FILL     (15.0 / 16)
#define HOT_BYTES_MIN (1u << 20)
/* The measured share of cold reads is used only after this many reads, because it is unreliable
 * with fewer. */
#define READS_MIN 1000

/* Estimates the bytes that the cold values would take in the warm tier. They may compress
 * differently from the warm values, so the worse of the two tiers' compression ratios is used. */
static double cold_stored_bytes(const struct tiers_stats *stats)
{
    double plain = (double)stats->cold_value_bytes, keys = (double)stats->cold_keys;
    double stored = (double)stats->cold_live_bytes - keys * COLD_BYTES_PER_KEY;

    if (plain < keys * WARM_COMPRESSED_VALUE_MIN) {
        return plain;
    }
    if (stats->warm_value_bytes > 0) {
        stored = fmax(stored,
                      plain * (double)stats->warm_stored_bytes / (double)stats->warm_value_bytes);
    }
    return fmin(fmax(stored, 0), plain);
}

/* Fills in the sizes of `input` and `measured` from the engine's statistics. */
static void sizes_measure(struct tiers *tiers, const struct tiers_placement *placement,
                          struct tiers_cost_input *input, struct tiers_cost_measured *measured)
{
    struct tiers_stats stats;
    tiers_stats(tiers, &stats);
    double keys = (double)stats.warm_keys, used = (double)stats.warm_used_bytes;
    double stored = fmin((double)stats.warm_stored_bytes, used), cold = cold_stored_bytes(&stats);
    double per_byte = stored > 0 ? (used - keys * INDEX_BYTES_PER_KEY) / stored : PER_BYTE_MAX;

    /* Clamp the SSD bytes per stored byte to a plausible range. All used space beyond the values is
     * counted as index. */
    per_byte = fmin(fmax(per_byte, 1), PER_BYTE_MAX);
    input->index_bytes = (used - stored * per_byte) / WARM_FILL;
    measured->warm_bytes = stored * per_byte / WARM_FILL;
    measured->hot_bytes = (double)placement->hot.budget_bytes;
    /* Estimate the space that the cold values would take on the SSD. Inserting them would split
     * LMDB pages, so assume partly empty pages even if the present pages are full. */
    double split = fmin(cold * LEAF_PER_BYTE, cold + (double)stats.cold_keys * HALF_PAGE_BYTES);
    double cold_on_ssd = fmax(cold * per_byte, split) / WARM_FILL;
    input->data_bytes = measured->warm_bytes + cold_on_ssd;
    /* Compute the bytes on the cold disk for each byte that the same values would take on the SSD.
     * Without cold values to measure, assume 1: a cold record's header takes about as much as the
     * free space in pages on the SSD. */
    input->hdd_bytes_per_byte = cold_on_ssd > 0 ? (double)stats.cold_live_bytes / cold_on_ssd : 1;
    input->memory_bytes =
        (double)(stats.warm_value_bytes + stats.cold_value_bytes) + keys * MEMORY_BYTES_PER_KEY;
    input->hot_bytes_min = HOT_BYTES_MIN;
}

/* Returns the index of the named policy in curve->policies. A policy without a curve, such as a
 * user's own, gets index 0, which is LRU. */
static size_t policy_row(const struct tiers_curve *curve, const char *name)
{
    size_t i = curve->n_policies - 1;

    while (i > 0 && strcmp(curve->policies[i].name, name) != 0) {
        i--;
    }
    return i;
}

static void point_add(struct tiers_cost_curve *curve, double bytes, double share)
{
    size_t i = curve->n;

    for (; i > 0 && curve->points[i - 1].bytes > bytes; i--) {
        curve->points[i] = curve->points[i - 1];
    }
    curve->points[i] = (struct tiers_cost_point){.bytes = bytes, .share = share};
    curve->n++;
}

/* Converts a policy's predicted hit rates into a curve for the cost model. The sizes, which are
 * bytes of memory, are multiplied by `scale`. */
static struct tiers_cost_curve curve_of(const struct tiers_curve *curve, const char *policy,
                                        double scale)
{
    const double *hit_rates = curve->policies[policy_row(curve, policy)].hit_rate;
    struct tiers_cost_curve result = {0};

    for (size_t i = 0; i < TIERS_CURVE_POINTS; i++) {
        if (curve->points[i].reads > 0) {
            point_add(&result, (double)curve->points[i].hot_bytes * scale, hit_rates[i]);
        }
    }
    return result;
}

/* Adds a measured point to the curve. The predicted shares of all smaller sizes are capped at the
 * measured share. */
static void point_measure(struct tiers_cost_curve *curve, double bytes, double share)
{
    for (size_t i = 0; i < curve->n && curve->points[i].bytes <= bytes; i++) {
        curve->points[i].share = fmin(curve->points[i].share, share);
    }
    point_add(curve, bytes, share);
}

int tiers_cost_measure(struct tiers *tiers, struct tiers_cost_input *input,
                       struct tiers_cost_measured *ret_measured)
{
    struct tiers_curve curve;
    struct tiers_cost_input filled = *input;

    tiers_curve(tiers, &curve);
    struct tiers_placement placement;
    tiers_placement(tiers, &placement);
    if (curve.n_policies == 0 || curve.points[curve.point_now].reads <= 0) {
        return TIERS_NOT_FOUND;
    }
    struct tiers_cost_measured measured;
    sizes_measure(tiers, &placement, &filled, &measured);
    double disk_bytes_per_memory_byte =
        filled.memory_bytes > 0 ? filled.data_bytes / filled.memory_bytes : 1;
    filled.hot_curve = curve_of(&curve, placement.policy.name, 1);
    filled.value_curve = curve_of(&curve, "lru", disk_bytes_per_memory_byte);
    const struct tiers_placement_hits *hits = &placement.windows[TIERS_PLACEMENT_WINDOWS - 1];
    uint64_t reads = hits->hot + hits->warm + hits->cold;
    if (placement.cold.keys > 0 && reads >= READS_MIN) {
        /* Add the share of reads that did not reach the cold tier as a point of the curve. Its size
         * is that of the warm tier, or of the hot tier if that holds more values. */
        double held = fmax(measured.warm_bytes, measured.hot_bytes * disk_bytes_per_memory_byte);
        point_measure(&filled.value_curve, held, 1 - (double)hits->cold / (double)reads);
    }
    *input = filled;
    *ret_measured = measured;
    return 0;
}

int tiers_cost_measure_policy(struct tiers *tiers, const char *policy,
                              struct tiers_cost_input *input)
{
    struct tiers_curve curve;

    tiers_curve(tiers, &curve);
    if (curve.n_policies == 0 ||
        strcmp(curve.policies[policy_row(&curve, policy)].name, policy) != 0) {
        return TIERS_NOT_FOUND;
    }
    input->hot_curve = curve_of(&curve, policy, 1);
    return 0;
}
