/* A purge erases the replaced and deleted values of some keys from all files of the engine (see
 * include/tiers/purge.h).
 *
 * One *pass* serves all waiting requests. It gets one step in each step of the mover, and goes
 * through the phases of mover/purge.h:
 *
 * - Flush, and remove the old versions that are kept for the history.
 * - Stop using compression dictionaries that may contain pieces of the values, and recompress what
 *   needs them.
 * - Merge the key ranges, which drops their old versions from the runs of the warm tier.
 * - Zero the unused bytes in used pages, and wipe the free pages.
 * - Rewrite the affected cold segments (purge_cold.c). The cold tier comes last, so that a failing
 *   cold disk does not keep the warm tier from being cleaned.
 * - Store the serial number of the last request as done.
 *
 * Two things may stay: the names of deleted keys, and up to 14 unused bytes that LMDB copies along
 * with a page that changes during a pass.
 *
 * Failures: without space or memory a step is retried. Any other failure of the warm tier stops the
 * engine. A pass that could not clean a segment does not count, and is repeated with exponential
 * backoff. No progress is stored: after a restart the program asks again.
 */
#include "tiers/purge.h"

#include "base/damage_site.h"
#include "base/number.h"
#include "kept/kept_versions.h"
#include "mover/private.h"
#include "repair/damage.h"
#include "warm/lmdb/holes.h"
#include "warm/lmdb/scrub.h"
#include "warm/lmdb/slack.h"
#include "warm/merge.h"
#include "warm/purge.h"
#include "warm/sweep.h"

#include <assert.h>
#include <stdlib.h>

/* The pause after a failed step. It also applies between two passes, so that more requests can
 * share a pass. */
#define PAUSE_MS     1000
#define PAUSE_MS_MAX 3600000
/* Merging a key range costs at least one commit. If a pass has more ranges than this, it merges one
 * range that spans them all. */
#define MERGED_RANGES_MAX 16
#define WIPED_BYTES       (2u << 20)

/* ---- Functions for threads other than the mover ---- */

int tiers_purge(struct tiers *tiers, uint64_t serial, const void *from, size_t from_len,
                const void *to, size_t to_len)
{
    return tiers_purge_at(tiers, serial, tiers->applying.revision, from, from_len, to, to_len);
}

int tiers_purge_at(struct tiers *tiers, uint64_t serial, uint64_t revision, const void *from,
                   size_t from_len, const void *to, size_t to_len)
{
    struct mover *mover = tiers->mover;
    struct purge_requests *waiting = &mover->purge.waiting;
    if (serial == 0 || (from == NULL && from_len > 0) || (to == NULL && to_len > 0)) {
        return TIERS_INVALID;
    }
    thread_lock(&mover->thread);
    if (serial > waiting->serial) {
        if (serial - waiting->serial > 1) {
            record_ranges_add_all(&waiting->keys);
            kept_erase_all(tiers, revision);
        }
        kept_erase(tiers, serial, revision, from, from_len, to, to_len);
        record_ranges_add(&waiting->keys, from, from_len, to, to_len);
        waiting->serial = serial;
        waiting->index = tiers->applying.index;
    }
    thread_unlock(&mover->thread);
    mover_wake(mover);
    return atomic_load(&tiers->stopped) != 0 ? TIERS_STOPPED : 0;
}

uint64_t tiers_purged(const struct tiers *tiers)
{
    return atomic_load(&tiers->mover->purge.done);
}

uint64_t tiers_purge_last(struct tiers *tiers)
{
    thread_lock(&tiers->mover->thread);
    const uint64_t serial = tiers->mover->purge.waiting.serial;
    thread_unlock(&tiers->mover->thread);
    return serial;
}

bool tiers_purge_is_stuck(struct tiers *tiers)
{
    return tiers_purged(tiers) < tiers_purge_last(tiers) &&
           (atomic_load(&tiers->mover->purge.has_failed) ||
            atomic_load(&cold_health_of(tiers->cold)->suspended));
}

static void keys_copy(struct record_ranges *to, const struct record_ranges *from)
{
    if (from->is_all) {
        record_ranges_add_all(to);
    }
    for (size_t i = 0; i < from->n; i++) {
        const struct record_range *range = &from->items[i];
        record_ranges_add(to, range->from.bytes, range->from.len, range->to.bytes, range->to.len);
    }
}

void mover_purge_keys(struct mover *mover, struct record_ranges *ret_keys)
{
    struct record_ranges keys = {0};
    thread_lock(&mover->thread);
    keys_copy(&keys, &mover->purge.pass.keys);
    keys_copy(&keys, &mover->purge.waiting.keys);
    thread_unlock(&mover->thread);
    record_ranges_take(ret_keys, &keys);
}

/* ---- One step of work for each phase of a pass ---- */

/* Returns PURGE_RESTS until all changes applied before the purge request are durable, and then 0.
 * Calls mover_flush_soon again whenever the durable index has moved, because any flush clears that
 * function's flag, even a flush of older changes. */
static int flush_step(struct mover *mover)
{
    struct mover_purge *purge = &mover->purge;
    struct tiers_position durable;
    tiers_position_durable(mover->tiers, &durable);
    if (durable.index >= purge->pass.index) {
        return 0;
    }
    if (purge->hand != durable.index + 1) {
        purge->hand = durable.index + 1;
        mover_flush_soon(mover);
    }
    return PURGE_RESTS;
}

static int kept_step(struct mover *mover)
{
    return mover_kept_erases(mover, mover->purge.pass.serial) ? PURGE_RESTS : 0;
}

/* Discards the sample values that were gathered for training compression dictionaries; later
 * samples cannot contain the erased values. Then begins to take out of use the dictionaries that
 * may have been trained on values of the purged keys. */
static int sample_keys_step(struct mover *mover)
{
    struct tiers *tiers = mover->tiers;
    cold_samples_forget(tiers->cold);
    warm_samples_forget(tiers->warm);
    sharing_samples_offer(&tiers->sharing, NULL, mover->purge.pass.serial);
    mover->compression.purged = mover->purge.pass.serial;
    const int error = warm_sample_keys_forget(tiers->warm, &mover->purge.pass.keys);
    if (error) {
        return error;
    }
    return warm_dictionaries_retire_if_needed(tiers->warm);
}

/* Does one step of rewriting the warm values whose compression dictionary is about to be removed.
 * Waits while a long-lived snapshot is open, because rewriting would then make the file grow. */
static int sweep_step(struct mover *mover)
{
    struct warm *warm = mover->tiers->warm;
    if (!warm_dictionaries_are_retiring(warm) || !warm_sweep_due(warm)) {
        return 0;
    }
    if (warm_is_pinned(warm)) {
        return PURGE_RESTS;
    }
    const int error = warm_sweep_step(warm);
    return error ? error : PURGE_GOES_ON;
}

/* Sets purge->span to the next key range to merge. The ranges of the pass come first, and then the
 * key space of the versions that are kept for the history. Returns TIERS_NOT_FOUND if no range is
 * left. */
static int span_next(struct mover *mover)
{
    struct mover_purge *purge = &mover->purge;
    const struct record_ranges *keys = &purge->pass.keys;
    struct record_range range = {0};
    uint64_t behind = UINT64_MAX;
    const bool is_all = keys->is_all || warm_dictionaries_are_retiring(mover->tiers->warm);
    if (purge->hand >= (is_all ? 1 : keys->n)) {
        if (purge->hand == UINT64_MAX || warm_kept_totals(mover->tiers->warm).until_max == 0) {
            return TIERS_NOT_FOUND;
        }
        purge->span = warm_span_new_kept();
    } else {
        if (is_all) {
            behind = 1;
        } else {
            behind = keys->n > MERGED_RANGES_MAX ? keys->n : purge->hand + 1;
            range =
                (struct record_range){keys->items[purge->hand].from, keys->items[behind - 1].to};
        }
        purge->span = warm_span_new(&range);
    }
    if (purge->span == NULL) {
        return TIERS_NO_MEMORY;
    }
    purge->hand = behind;
    return 0;
}

static int merge_step(struct mover *mover)
{
    struct mover_purge *purge = &mover->purge;
    if (purge->span == NULL) {
        const int error = span_next(mover);
        if (error) {
            return error == TIERS_NOT_FOUND ? 0 : error;
        }
    }
    bool is_done = false;
    if (!mover_merge_span(mover, purge->span, &is_done)) {
        return PURGE_RESTS;
    }
    if (is_done) {
        free(purge->span);
        purge->span = NULL;
    }
    return PURGE_GOES_ON;
}

/* Returns 0 once no reader's snapshot can see the data that the earlier phases have removed. Until
 * then returns PURGE_RESTS, or an error. */
static int snapshots_await(struct mover *mover)
{
    struct mover_purge *purge = &mover->purge;
    struct warm *warm = mover->tiers->warm;
    if (purge->transaction == 0) {
        purge->transaction = warm_transaction(warm);
    }
    const int error = warm_transaction_leave(warm, purge->transaction);
    return error == TIERS_PENDING ? PURGE_RESTS : error;
}

static int retire_step(struct mover *mover)
{
    struct warm *warm = mover->tiers->warm;
    if (!warm_dictionaries_are_retiring(warm)) {
        return 0;
    }
    const int status = snapshots_await(mover);
    if (status != 0) {
        return status;
    }
    return warm_dictionaries_drop(warm);
}

/* Zeroes the slack, the unused bytes between and after the rows, in the next pages of the index. */
static int slack_step(struct mover *mover)
{
    struct mover_purge *purge = &mover->purge;
    struct warm *warm = mover->tiers->warm;
    struct warm_scrub_piece piece;
    if (purge->wiper == NULL) {
        const int error = warm_slack_begin(warm);
        if (error) {
            return error;
        }
        if (warm_scrub_open_wiper(warm, &purge->wiper) != 0) {
            return TIERS_BUSY;
        }
    }
    const int error = warm_scrub_step(purge->wiper, WIPED_BYTES, &piece);
    if (error == TIERS_IO) {
        /* Report a read error, and not damage: only a check of the file could prove damage. */
        mover->tiers->cause = TIERS_FOUND_READ_ERROR;
    }
    if ((error == TIERS_CORRUPT && !damage_tolerate(mover->tiers, error)) || error == TIERS_IO) {
        /* Clear this thread's note of which check has found damage, so that engine_fail does not
         * append it to the log message. The error text below says that already. */
        damage_site_clear();
        engine_fail(mover->tiers, error, warm_scrub_error_text(purge->wiper));
    }
    if (error == TIERS_NOT_FOUND) {
        warm_scrub_close(purge->wiper);
        purge->wiper = NULL;
        return 0;
    }
    return error ? error : PURGE_GOES_ON;
}

static int holes_step(struct mover *mover)
{
    const int status = snapshots_await(mover);
    if (status != 0) {
        return status;
    }
    const int error = warm_holes_wipe(mover->tiers->warm, &mover->purge.hand);
    return error == 0 ? PURGE_GOES_ON : error == TIERS_NOT_FOUND ? 0 : error;
}

static int record_step(struct mover *mover)
{
    struct mover_purge *purge = &mover->purge;
    if (purge->cold.has_kept) {
        return 0;
    }
    return warm_purged_put(mover->tiers->warm, purge->pass.serial);
}

static int (*const steps[PURGE_PHASES])(struct mover *mover) = {
    [PURGE_FLUSH] = flush_step,
    [PURGE_KEPT] = kept_step,
    [PURGE_SAMPLE_KEYS] = sample_keys_step,
    [PURGE_SWEEP] = sweep_step,
    [PURGE_MERGE] = merge_step,
    [PURGE_RETIRE] = retire_step,
    [PURGE_SLACK] = slack_step,
    [PURGE_HOLES] = holes_step,
    [PURGE_SEAL] = mover_purge_seal,
    [PURGE_COLD] = mover_purge_cold,
    [PURGE_RECORD] = record_step,
};

/* ---- Beginning a pass, advancing through its phases, and handling failures ---- */

void mover_purge_open(struct mover *mover)
{
    mover->purge.waiting.serial = warm_purged_get(mover->tiers->warm);
    atomic_store(&mover->purge.done, mover->purge.waiting.serial);
}

void mover_purge_close(struct mover *mover)
{
    struct mover_purge *purge = &mover->purge;
    record_ranges_clear(&purge->waiting.keys);
    record_ranges_clear(&purge->pass.keys);
    free(purge->span);
    warm_scrub_close(purge->wiper);
    mover_scan_close(mover, purge->cold.scan);
}

/* Begins a pass for the waiting requests, or repeats an incomplete pass. Returns false if no pass
 * is due. */
static bool pass_begin(struct mover *mover, uint64_t now_ms)
{
    struct mover_purge *purge = &mover->purge;
    thread_lock(&mover->thread);
    const struct purge_requests taken = purge->waiting;
    if (taken.serial != purge->pass.serial) {
        record_ranges_take(&purge->pass.keys, &purge->waiting.keys);
    }
    thread_unlock(&mover->thread);
    if (taken.serial == atomic_load(&purge->done) ||
        (taken.serial == purge->pass.serial && now_ms < purge->retry_ms + purge->pause_ms)) {
        return false;
    }
    purge->pass.serial = taken.serial;
    purge->pass.index = taken.index;
    purge->phase = PURGE_FLUSH;
    purge->begun_ms = now_ms;
    purge->has_warned = false;
    return true;
}

static void pass_end(struct mover *mover)
{
    struct mover_purge *purge = &mover->purge;
    assert(purge->pass.serial > atomic_load(&purge->done) && purge->cold.scan == NULL);
    const uint64_t now_ms = engine_now_ms(mover->tiers);
    purge->phase = PURGE_IDLE;
    purge->pause_ms =
        purge->cold.has_kept ? number_min(2 * purge->pause_ms + PAUSE_MS, PAUSE_MS_MAX) : 0;
    purge->retry_ms = now_ms + PAUSE_MS;
    if (purge->cold.has_kept) {
        return;
    }
    thread_lock(&mover->thread);
    record_ranges_clear(&purge->pass.keys);
    thread_unlock(&mover->thread);
    atomic_store(&purge->done, purge->pass.serial);
    engine_event(
        mover->tiers, TIERS_EVENT_INFO, "purge_done",
        "erased values have left the warm and the cold tier, up to erasure %llu, in %llu ms",
        (unsigned long long)purge->pass.serial, (unsigned long long)(now_ms - purge->begun_ms));
}

static void step_failed(struct mover *mover, int error)
{
    struct mover_purge *purge = &mover->purge;
    struct warm *warm = mover->tiers->warm;
    /* LMDB can reuse freed pages only after one more commit. Make an empty commit, since on a full
     * disk no other commit might ever succeed. */
    if (error == TIERS_NO_SPACE && !warm_is_pinned(warm)) {
        const int releasing = warm_pages_release(warm);
        error = releasing ? releasing : error;
    }
    if (error != TIERS_NO_SPACE && error != TIERS_NO_MEMORY && error != TIERS_BUSY &&
        !damage_tolerate(mover->tiers, error)) {
        engine_fail(mover->tiers, error, "erased values could not be purged from the warm tier");
    } else if (!purge->has_warned) {
        engine_event(mover->tiers, TIERS_EVENT_WARNING, "purge_paused",
                     "erased values cannot be purged yet: %s%s", tiers_strerror(error),
                     engine_damage_site(error).text);
    }
    purge->has_warned = true;
    purge->retry_ms = engine_now_ms(mover->tiers) + PAUSE_MS;
}

bool mover_purge_step(struct mover *mover)
{
    struct mover_purge *purge = &mover->purge;
    const uint64_t now_ms = engine_now_ms(mover->tiers);
    if (tiers_index_is_damaged(mover->tiers)) {
        /* The purge must wait, because a damaged block may still contain erased values. */
        return false;
    }
    if (now_ms < purge->retry_ms || atomic_load(&mover->tiers->stopped) != 0 ||
        (purge->phase == PURGE_IDLE && !pass_begin(mover, now_ms))) {
        return false;
    }
    const int status = steps[purge->phase](mover);
    if (status < 0) {
        step_failed(mover, status);
    } else if (status == 0) {
        /* A phase leaves nothing open for the next one. */
        assert(purge->span == NULL && purge->wiper == NULL);
        purge->hand = purge->transaction = 0;
        if (++purge->phase == PURGE_PHASES) {
            pass_end(mover);
        }
    }
    atomic_store(&purge->has_failed, status < 0 || purge->pause_ms != 0);
    return status == 0 || status == PURGE_GOES_ON;
}
