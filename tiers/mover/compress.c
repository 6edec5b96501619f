/* Trains zstd dictionaries, and runs the sweep that compresses the values already stored in the
 * warm tier.
 *
 * The cold tier adopts each dictionary of the warm tier. So even its first segment has a
 * dictionary, and demotion can copy compressed values as they are. The cold tier also trains its
 * own dictionaries, since it compresses shorter values too.
 *
 * An engine that shares its dictionary with other nodes (tiers/frames.h) trains none. It offers its
 * samples to the program, and adds the shared dictionary to the warm tier.
 *
 * Failures: without space or memory the sweep pauses. Any other failure stops the engine.
 */
#include "base/number.h"
#include "mover/private.h"
#include "tiers/purge.h"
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

/* Stores the keys whose values have trained the cold tier's new dictionary, because a purge must
 * know them. A lack of space or memory is tolerated: it only costs the next purge more work. */
static void sample_keys_store(struct tiers *tiers)
{
    const int error = warm_sample_keys_put(tiers->warm, cold_dictionary_current(tiers->cold));
    if (error && error != TIERS_NO_SPACE && error != TIERS_NO_MEMORY) {
        engine_fail(tiers, error, "a dictionary could not be stored");
    }
    engine_count(&tiers->counters.cold_dictionaries, 1);
}

/* Makes both tiers use a dictionary. Returns false if memory is short. */
static bool dictionary_add(struct tiers *tiers, struct cold_dictionary *dictionary)
{
    if (warm_dictionary_add(tiers->warm, dictionary) != 0) {
        return false;
    }
    cold_dictionary_use(tiers->cold, dictionary);
    sample_keys_store(tiers);
    return true;
}

static void training_report(const struct tiers *tiers, unsigned saved_percent, const char *where)
{
    engine_event(tiers, TIERS_EVENT_INFO, "dictionary_trained",
                 "a new dictionary saves %u percent of small values in %s", saved_percent, where);
}

static void warm_train(struct tiers *tiers, struct cold_samples *samples)
{
    struct cold_dictionary *dictionary = NULL;
    unsigned saved_percent = 0;
    const int error = cold_samples_train(samples, warm_dictionary_newest(tiers->warm), &dictionary,
                                         &saved_percent);
    cold_samples_free(samples);
    if (error == 0 && dictionary_add(tiers, dictionary)) {
        training_report(tiers, saved_percent, "the warm tier and in new cold segments");
    }
    cold_dictionary_release(dictionary);
}

static void cold_train(struct tiers *tiers)
{
    unsigned saved_percent = 0;
    if (cold_dictionary_train(tiers->cold, &saved_percent) == 0) {
        sample_keys_store(tiers);
        training_report(tiers, saved_percent, "new cold segments");
    }
}

/* Offers the samples, which may be NULL, and adds the shared dictionary if it is new. */
static bool share(struct mover *mover, struct cold_samples *samples)
{
    struct tiers *tiers = mover->tiers;
    if (samples != NULL) {
        const uint64_t purged = number_max(mover->compression.purged, tiers_purged(tiers));
        sharing_samples_offer(&tiers->sharing, samples, purged);
    }
    /* The cold tier does not train either. If a purge has taken its dictionary, it gets the warm
     * tier's. */
    cold_samples_forget(tiers->cold);
    mover_compress_open(mover);
    struct tiers_shared *shared = sharing_dictionary(&tiers->sharing);
    warm_samples_begin_anew(tiers->warm, shared == NULL);
    const bool is_added = shared != NULL &&
                          warm_dictionary_is_wanted(tiers->warm, shared->trained) &&
                          dictionary_add(tiers, shared->trained);
    tiers_shared_release(shared);
    return is_added;
}

bool mover_dictionary_step(struct mover *mover)
{
    struct tiers *tiers = mover->tiers;
    struct cold_samples *samples = warm_samples_take(tiers->warm);
    if (tiers->sharing.is_on) {
        return share(mover, samples);
    }
    if (samples != NULL) {
        warm_train(tiers, samples);
        return true;
    }
    if (cold_dictionary_due(tiers->cold)) {
        cold_train(tiers);
        return true;
    }
    return false;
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
