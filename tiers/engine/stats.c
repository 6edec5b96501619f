/* Collects the engine's figures from its parts: sizes, counters, and the state of the placement.
 * Changes nothing, and may run on any thread. Each part is asked in turn, so the figures of one
 * answer are not all from the same moment.
 */
#include "base/number.h"
#include "engine/engine.h"
#include "fetcher/fetcher.h"
#include "mover/mover.h"
#include "profiler/profiler.h"
#include "repair/damage.h"
#include "repair/damaged_segments.h"
#include "warm/lmdb/extents.h"
#include "warm/lmdb/written.h"

void tiers_stats(struct tiers *tiers, struct tiers_stats *ret_stats)
{
    struct hot_stats in_hot;
    hot_stats(tiers->hot, &in_hot);
    struct warm_usage in_warm;
    warm_usage(tiers->warm, &in_warm);
    const struct warm_written written = warm_written(tiers->warm);
    *ret_stats = (struct tiers_stats){
        .hot_bytes = in_hot.bytes,
        .hot_keys = in_hot.keys,
        .evictions = in_hot.evictions,
        .dirty_bytes = dirty_bytes(tiers->dirty),
        .warm_used_bytes = in_warm.used_bytes,
        .warm_keys = in_warm.keys,
        .warm_index_bytes = in_warm.index_bytes,
        .warm_garbage_bytes = in_warm.garbage_bytes,
        .warm_runs = in_warm.runs,
        .warm_unmigrated_keys = in_warm.rows,
        .warm_value_bytes = in_warm.sums.value_bytes,
        .warm_stored_bytes = in_warm.sums.stored_bytes,
        .cold_value_bytes = in_warm.sums.cold_value_bytes,
        .cold_keys = in_warm.cold_keys,
        /* The shares of packs are rounded up. */
        .cold_live_bytes = number_min(in_warm.cold_live_bytes, cold_bytes(tiers->cold)),
        .cold_bytes = cold_bytes(tiers->cold),
        .cold_segments = cold_segments(tiers->cold),
        .warm_free_bytes = warm_usage_free_bytes(tiers->warm),
        .io_uring = cold_io_uring_refusal(tiers->cold) == NULL,
        .warm_commits = written.commits,
        .warm_written_bytes = written.bytes,
        .warm_pages_flush = written.pages[WARM_CAUSE_FLUSH],
        .warm_pages_promotion = written.pages[WARM_CAUSE_PROMOTION],
        .warm_pages_demotion = written.pages[WARM_CAUSE_DEMOTION],
        .warm_pages_minor_merge = written.pages[WARM_CAUSE_MINOR_MERGE],
        .warm_pages_major_merge = written.pages[WARM_CAUSE_MAJOR_MERGE],
        .warm_pages_compaction = written.pages[WARM_CAUSE_COMPACTION],
        .warm_pages_other = written.pages[WARM_CAUSE_OTHER],
        .warm_pages_commit = written.pages[WARM_CAUSE_COMMIT],
    };
    ret_stats->warm_budget_bytes = tiers->budgets.warm_bytes;
    ret_stats->warm_index_over_budget =
        ret_stats->warm_index_bytes > engine_index_room(ret_stats->warm_budget_bytes);
    ret_stats->damaged_segments = damaged_segments_count(tiers->mover);
    damage_stats(tiers->damage, ret_stats);
    engine_counters_sum(tiers, ret_stats);
    profiler_stats(tiers->profiler, ret_stats);
    fetcher_stats(tiers->fetcher, ret_stats);
}

uint64_t tiers_reusable_bytes(struct tiers *tiers, enum tiers_tier tier)
{
    switch (tier) {
    case TIERS_TIER_WARM:
        /* While a checkpoint (a snapshot for a backup or another node) is being read, the warm tier
         * cannot reuse its free pages. They still count as reusable if a reserve of free disk space
         * is configured (kept_free_bytes), because the checkpoint is then aborted before writes run
         * out of space. */
        return atomic_load(&tiers->exports) > 0 && atomic_load(&tiers->kept_free_bytes) == 0
                   ? 0
                   : warm_extents_reusable_bytes(tiers->warm);
    case TIERS_TIER_COLD:
        return cold_dropped_bytes(tiers->cold);
    case TIERS_TIER_HOT:
        break;
    }
    return 0;
}

void tiers_curve(struct tiers *tiers, struct tiers_curve *ret_curve)
{
    profiler_curve(tiers->profiler, ret_curve);
}

void tiers_placement(struct tiers *tiers, struct tiers_placement *ret_placement)
{
    struct hot_stats in_hot;
    hot_stats(tiers->hot, &in_hot);
    struct warm_usage in_warm;
    warm_usage(tiers->warm, &in_warm);
    *ret_placement = (struct tiers_placement){
        .hot = {.bytes = in_hot.bytes,
                .budget_bytes = tiers->budgets.hot_bytes,
                .keys = in_hot.user_keys},
        .warm = {.bytes = in_warm.used_bytes,
                 .budget_bytes = tiers->budgets.warm_bytes,
                 .keys = in_warm.keys - in_warm.system_keys - in_warm.cold_keys},
        .cold = {.bytes = cold_bytes(tiers->cold), .keys = in_warm.cold_keys},
        .promote_heat_min = atomic_load(&tiers->promote_heat_min),
        .demote_heat_max = atomic_load(&tiers->demote_heat_max),
        .demoting = atomic_load(&tiers->demoting),
        .hot_has_room = atomic_load(&tiers->hot_has_room),
    };
    mover_placement(tiers->mover, ret_placement);
    profiler_placement(tiers->profiler, ret_placement);
}
