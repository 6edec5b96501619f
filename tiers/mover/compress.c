/* Trains zstd dictionaries, and runs the sweep that compresses the values already stored in the
 * warm tier.
 *
 * The cold tier adopts each dictionary of the warm tier. So even its first segment has a
 * dictionary, and demotion can copy compressed values as they are. The cold tier also trains its
 * own dictionaries, since it compresses shorter values too.
 *
 * Failures: without space or memory the sweep pauses. Any other failure stops the engine.
 */
#include "mover/private.h"
#include "warm/purge.h"
#include "warm/sweep.h"

#define RETRY_MS 10000

void mover_compress_open(struct mover *mover)
{
    struct cold_dictionary *newest = warm_dictionary_newest(mover->tiers->warm);
    if (newest != NULL && cold_dictionary_current(mover->tiers->cold) == NULL) {
        cold_dictionary_use(mover->tiers->cold, newest);
    }
}

bool mover_dictionary_train(struct mover *mover)
{
    struct tiers *tiers = mover->tiers;
    unsigned saved_percent = 0;
    bool for_warm = warm_dictionary_due(tiers->warm);
    if (!for_warm && !cold_dictionary_due(tiers->cold)) {
        return false;
    }
    int error;
    if (for_warm) {
        error = warm_dictionary_train(tiers->warm, &saved_percent);
    } else {
        error = cold_dictionary_train(tiers->cold, &saved_percent);
    }
    if (error) {
        return true;
    }
    if (for_warm) {
        cold_dictionary_use(tiers->cold, warm_dictionary_newest(tiers->warm));
    }
    /* Store the keys whose values have trained the dictionary, because a purge (which erases all
     * traces of a value) must know them. A lack of space or memory is tolerated here: it only costs
     * the next purge more work. */
    error = warm_sample_keys_put(tiers->warm, cold_dictionary_current(tiers->cold));
    if (error && error != TIERS_NO_SPACE && error != TIERS_NO_MEMORY) {
        engine_fail(tiers, error, "a dictionary could not be stored");
    }
    engine_count(&tiers->counters.cold_dictionaries, 1);
    engine_event(tiers, TIERS_EVENT_INFO, "dictionary_trained",
                 "a new dictionary saves %u percent of small values in %snew cold segments",
                 saved_percent, for_warm ? "the warm tier and in " : "");
    return true;
}

bool mover_sweep_step(struct mover *mover)
{
    struct tiers *tiers = mover->tiers;
    /* The sweep waits while a checkpoint (a snapshot of the store, counted in `exports`) is open. A
     * checkpoint keeps LMDB from reusing pages, so rewriting values would make the warm tier's file
     * grow. */
    if (!warm_sweep_due(tiers->warm) || atomic_load(&tiers->exports) > 0 ||
        engine_now_ms(tiers) < mover->compression.retry_ms || mover_flush_due(mover)) {
        return false;
    }
    int error = warm_sweep_step(tiers->warm);
    if (error == TIERS_NO_SPACE || error == TIERS_NO_MEMORY) {
        mover->compression.retry_ms = engine_now_ms(tiers) + RETRY_MS;
    } else if (error) {
        engine_fail(tiers, error, "warm values could not be compressed");
    }
    return error == 0;
}
