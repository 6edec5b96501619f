/* Changes the budgets of a running engine (tiers/resize.h), and caps its hot tier (tiers/memory.h).
 * All steps that can fail come first. Then the tiers get their new sizes, and the engine's threads
 * see the new budgets at their next step. */
#include "tiers/resize.h"

#include "base/error_text.h"
#include "base/number.h"
#include "engine/engine.h"
#include "fetcher/fetcher.h"
#include "fetcher/keep_warm.h"
#include "mover/mover.h"
#include "tiers/memory.h"

int tiers_resize(struct tiers *tiers, const struct tiers_options *options, char *error_text,
                 size_t error_text_size)
{
    struct tiers_options next = tiers->options;
    next.warm_dir = next.cold_dir = "";
    next.hot_bytes = options->hot_bytes;
    next.warm_bytes = options->warm_bytes;
    next.flush_bytes = options->flush_bytes;
    next.dirty_bytes_max = options->dirty_bytes_max;
    next.keep_warm = options->keep_warm;
    next.n_keep_warm = options->n_keep_warm;
    const int error = engine_options_complete(&next, error_text, error_text_size);
    if (error) {
        return error;
    }
    if (next.hot_bytes < hot_bytes_min(tiers->hot)) {
        error_text_print(error_text, error_text_size,
                         "hot_bytes must be at least %llu MiB until the next start",
                         (unsigned long long)(hot_bytes_min(tiers->hot) >> 20));
        return TIERS_INVALID;
    }
    if (!keep_warm_replace(tiers->keep_warm, next.keep_warm, next.n_keep_warm)) {
        error_text_print(error_text, error_text_size, "out of memory");
        return TIERS_NO_MEMORY;
    }
    /* engine_budgets_set resizes the access statistics, whose memory is deducted from the hot tier.
     * So shrink them before the hot tier, and grow them after it. The opposite order would evict
     * more records. */
    pthread_mutex_lock(&tiers->sizing.mutex);
    const uint64_t limit = number_min(next.hot_bytes, tiers->sizing.hot_cap_bytes);
    if (next.hot_bytes < tiers->budgets.hot_bytes) {
        tiers_flush_soon(tiers); /* Only flushed records can be evicted */
        engine_budgets_set(tiers, &next);
        hot_resize(tiers->hot, limit);
    } else {
        hot_resize(tiers->hot, limit);
        engine_budgets_set(tiers, &next);
    }
    engine_dirty_limit_lower(tiers);
    pthread_mutex_unlock(&tiers->sizing.mutex);
    atomic_store(&tiers->resized, true);
    mover_wake(tiers->mover);
    fetcher_wake(tiers->fetcher);
    return 0;
}

void tiers_hot_cap(struct tiers *tiers, uint64_t bytes)
{
    pthread_mutex_lock(&tiers->sizing.mutex);
    tiers->sizing.hot_cap_bytes = number_max(bytes, hot_bytes_min(tiers->hot));
    const uint64_t limit = number_min(tiers->budgets.hot_bytes, tiers->sizing.hot_cap_bytes);
    if (limit != tiers->budgets.hot_limit_bytes) {
        engine_limits_set(tiers);
        engine_dirty_limit_lower(tiers);
        if (dirty_bytes(tiers->dirty) > limit / 2) {
            tiers_flush_soon(tiers); /* Only flushed records can be evicted */
        }
        hot_resize(tiers->hot, limit);
    }
    pthread_mutex_unlock(&tiers->sizing.mutex);
}

void tiers_hot_memory_measure(struct tiers *tiers, struct tiers_hot_memory *ret_memory)
{
    struct hot_stats stats;

    pthread_mutex_lock(&tiers->sizing.mutex);
    hot_stats(tiers->hot, &stats);
    *ret_memory = (struct tiers_hot_memory){.used_bytes = stats.bytes,
                                            .limit_bytes = tiers->budgets.hot_limit_bytes,
                                            .budget_bytes = tiers->budgets.hot_bytes};
    pthread_mutex_unlock(&tiers->sizing.mutex);
}
