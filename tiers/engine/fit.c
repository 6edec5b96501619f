/* Measures whether all data fits into the hot or the warm tier (tiers/fit.h). Compares the engine's
 * counters with the limits at which eviction and demotion begin. Reads no key or value, and cannot
 * fail. */
#include "tiers/fit.h"

#include "base/number.h"
#include "engine/engine.h"
#include "hot/shard.h"
#include "mover/private.h"

#include <math.h>

/* A value that nobody reads stays in memory only while 1/HOT_FREE_DIVISOR of the hot tier is free.
 */
#define HOT_FREE_DIVISOR 8
/* Memory that a record with a typical key needs in addition to its value. */
#define RECORD_OVERHEAD_BYTES 200

static uint64_t records_estimated_bytes(const struct warm_usage *warm)
{
    return warm->sums.value_bytes + warm->sums.cold_value_bytes +
           warm->keys * RECORD_OVERHEAD_BYTES;
}

/* The size of the hot tier at which its first shard is expected to be full. Keys spread at random,
 * so with a mean of m records in S shards, the fullest one has about m + sqrt(2 m ln S). This
 * function solves that for m. The larger the records are, the earlier a shard is full. */
static uint64_t memory_limit_bytes(const struct tiers *tiers, const struct warm_usage *warm)
{
    const uint64_t budget_bytes = tiers->budgets.hot_limit_bytes;
    const uint64_t room_bytes = budget_bytes - budget_bytes / HOT_FREE_DIVISOR;
    const uint64_t user_keys = warm->keys - warm->system_keys;

    if (user_keys == 0) {
        return room_bytes;
    }
    const double shards = (double)tiers->hot->n_shards;
    const double record_bytes = (double)records_estimated_bytes(warm) / (double)user_keys;
    const double records_max = (double)room_bytes / shards / record_bytes;
    const double spread = log(shards) / 2;
    const double mean_records = pow(sqrt(records_max + spread) - sqrt(spread), 2);
    return (uint64_t)llround(mean_records * shards * record_bytes);
}

static bool memory_holds_all(const struct hot_stats *hot, const struct warm_usage *warm)
{
    return hot->user_keys >= warm->keys - warm->system_keys;
}

static uint64_t memory_needed_bytes(const struct hot_stats *hot, const struct warm_usage *warm)
{
    if (memory_holds_all(hot, warm)) {
        return hot->bytes;
    }
    return number_max(hot->bytes, records_estimated_bytes(warm));
}

static bool memory_has_room(const struct tiers_fit_tier *fit, const struct hot_stats *hot,
                            const struct warm_usage *warm)
{
    /* Real evictions override the estimate, since one shard may be full before the others. After
     * evictions, report room only if the data needs at most a quarter of the limit, as after
     * deletes or with a larger budget. */
    if (hot->evictions > 0 && !memory_holds_all(hot, warm)) {
        return fit->bytes <= fit->moves_from_bytes / 4;
    }
    return fit->bytes <= fit->moves_from_bytes;
}

static bool warm_has_room(const struct tiers_fit_tier *fit, const struct warm_usage *warm)
{
    /* Check the index's share, too. An oversized index causes no demotion, but makes the tier
     * exceed its budget. */
    return warm->cold_keys == 0 && fit->bytes <= fit->moves_from_bytes &&
           warm->index_bytes <= engine_index_room(fit->moves_from_bytes);
}

static bool disk_fills_first(const struct tiers *tiers, const struct tiers_fit_tier *fit,
                             const struct warm_usage *warm)
{
    const uint64_t needed_bytes = fit->moves_from_bytes + atomic_load(&tiers->kept_free_bytes);
    const uint64_t own_bytes = warm->used_bytes + warm_usage_free_bytes(tiers->warm);
    return warm_disk_free_bytes(tiers->warm) < needed_bytes - number_min(needed_bytes, own_bytes);
}

void tiers_fit_measure(struct tiers *tiers, struct tiers_fit *ret_fit)
{
    struct hot_stats hot;
    struct warm_usage warm;

    warm_usage(tiers->warm, &warm);
    hot_stats(tiers->hot, &hot);
    struct tiers_fit fit = {
        .tier = TIERS_TIER_COLD,
        .hot = {.bytes = memory_needed_bytes(&hot, &warm),
                .moves_from_bytes = memory_limit_bytes(tiers, &warm)},
        .warm = {.bytes = mover_warm_load(tiers->mover, &warm),
                 .moves_from_bytes = mover_warm_budget(tiers->mover)},
    };
    if (warm_has_room(&fit.warm, &warm)) {
        fit.tier = memory_has_room(&fit.hot, &hot, &warm) ? TIERS_TIER_HOT : TIERS_TIER_WARM;
    }
    fit.disk_fills_first = disk_fills_first(tiers, &fit.warm, &warm);
    *ret_fit = fit;
}
