/* Changes the budgets of a running engine (tiers/resize.h). All steps that can fail come first.
 * Then the tiers get their new sizes, and the engine's threads see the new budgets at their next
 * step. */
#include "tiers/resize.h"

#include "base/error_text.h"
#include "engine.h"
#include "fetcher/fetcher.h"
#include "fetcher/keep_warm.h"
#include "mover/mover.h"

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
    if (next.hot_bytes < tiers->budgets.hot_bytes) {
        tiers_flush_soon(tiers); /* Only flushed records can be evicted */
        engine_budgets_set(tiers, &next);
        hot_resize(tiers->hot, next.hot_bytes);
    } else {
        hot_resize(tiers->hot, next.hot_bytes);
        engine_budgets_set(tiers, &next);
    }
    engine_dirty_limit_lower(tiers);
    atomic_store(&tiers->resized, true);
    mover_wake(tiers->mover);
    fetcher_wake(tiers->fetcher);
    return 0;
}
