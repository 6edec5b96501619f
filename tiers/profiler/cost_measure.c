/* Measures the input of the cost model on a running engine: sizes and curves
 * (include/tiers/cost.h).
 *
 * The model needs the share of reads that a given amount of data on disk answers. It comes from the
 * curve of LRU, with bytes of memory converted to bytes on the SSD. The warm tier adds one measured
 * point: the share of reads that did not need the cold tier. Any thread. Fails only while there are
 * no measurements.
 */
#include "tiers/cost.h"

#include "tiers/tiers.h"
#include "warm/codec.h"

#include <math.h>
#include <string.h>

/* What LMDB needs for a key with metadata and pointer, with free space in pages. */
#define INDEX_BYTES_PER_KEY 120.0
/* What a record needs in memory, and in a segment, beside its value. Both have a usual key. */
#define MEMORY_BYTES_PER_KEY 200.0
#define COLD_BYTES_PER_KEY   115.0
/* SSD for each stored byte of a value. Random inserts leave leaves 69 % full. A value above half a
 * page has pages of its own, and the last one may be almost empty. */
#define LEAF_PER_BYTE   1.45
#define PER_BYTE_MAX    2.1
#define HALF_PAGE_BYTES 2048.0
/* Demotion empties the warm tier down to this share of warm_bytes. */
#define WARM_FILL     (15.0 / 16)
#define HOT_BYTES_MIN (1u << 20)
/* Fewer reads do not give a reliable share. */
#define READS_MIN 1000

/* The bytes that the cold values would have in the warm index. They may be of another kind than the
 * warm ones, so the worse of both tiers' compressions counts. */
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

static void sizes_measure(struct tiers *tiers, const struct tiers_placement *placement,
                          struct tiers_cost_input *input, struct tiers_cost_measured *measured)
{
    struct tiers_stats stats;
    tiers_stats(tiers, &stats);
    double keys = (double)stats.warm_keys, used = (double)stats.warm_used_bytes;
    double stored = fmin((double)stats.warm_stored_bytes, used), cold = cold_stored_bytes(&stats);
    double per_byte = stored > 0 ? (used - keys * INDEX_BYTES_PER_KEY) / stored : PER_BYTE_MAX;

    /* The pages that the values do not explain belong to the index. */
    per_byte = fmin(fmax(per_byte, 1), PER_BYTE_MAX);
    input->index_bytes = (used - stored * per_byte) / WARM_FILL;
    measured->warm_bytes = stored * per_byte / WARM_FILL;
    measured->hot_bytes = (double)placement->hot.budget_bytes;
    /* Promotion splits pages, also those that sorted writes have filled. */
    double split = fmin(cold * LEAF_PER_BYTE, cold + (double)stats.cold_keys * HALF_PAGE_BYTES);
    double cold_on_ssd = fmax(cold * per_byte, split) / WARM_FILL;
    input->data_bytes = measured->warm_bytes + cold_on_ssd;
    /* Without cold values to measure, a record's header takes about what free space takes here. */
    input->hdd_bytes_per_byte = cold_on_ssd > 0 ? (double)stats.cold_live_bytes / cold_on_ssd : 1;
    input->memory_bytes =
        (double)(stats.warm_value_bytes + stats.cold_value_bytes) + keys * MEMORY_BYTES_PER_KEY;
    input->hot_bytes_min = HOT_BYTES_MIN;
}

/* The index of the current policy's curve. A registered policy has none, and gets that of lru. */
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

/* `scale` converts bytes of memory to those of the result. */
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

/* No smaller size is promised more than was measured. */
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
        /* A memory that holds more values than the SSD has the credit for these hits. */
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
