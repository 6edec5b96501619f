/* Code shared by demotion (moving values from the warm to the cold tier) and compaction (rewriting
 * cold segments). Both append copies of values to the cold tier, sync them, and then point the
 * index to them. Runs on the mover thread.
 *
 * The index has a row with the size of each segment. A sync reports the segments that grew. Their
 * rows are written in the same transaction as the first pointers to the new records. If that
 * transaction fails, the next transaction writes the rows. So the index soon knows every file.
 *
 * Failures: on a full disk the batch is abandoned, and the work pauses. That is safe, because
 * nothing points to its copies yet. A failed sync stops the engine, unless the program monitors the
 * cold disk (tiers/cold_disk.h).
 */
#include "base/damage_site.h"
#include "mover/private.h"
#include "repair/damage.h"

#include <string.h>

#define RETRY_MS 2000

void mover_copies_open(struct mover *mover)
{
    const struct tiers *tiers = mover->tiers;
    rate_init(&mover->copies.rate, tiers->options.cold_write_bytes_per_second_max, RATE_SAVED_MS,
              engine_now_ms(tiers));
}

bool mover_copies_paused(const struct mover *mover, uint64_t now_ms)
{
    return now_ms < mover->copies.retry_ms ||
           atomic_load(&cold_health_of(mover->tiers->cold)->suspended);
}

uint64_t mover_copies_wait_ms(struct mover *mover, uint64_t now_ms)
{
    return rate_wait_ms(&mover->copies.rate, now_ms);
}

/* ---- Syncing and accounting for the copies ---- */

void cold_copies_sync(struct cold_copies *copies, struct cold *cold, bool any)
{
    copies->n_touched = 0;
    if (copies->error == 0 && any) {
        size_t n = COLD_TOUCHED_MAX;
        copies->step = COLD_COPIES_SYNC;
        copies->error = cold_sync(cold, copies->touched, &n);
        copies->n_touched = copies->error ? 0 : n;
    }
    if (copies->error != 0) {
        cold_packing_cancel(cold);
    }
    copies->appended_bytes = cold_appended_bytes(cold);
}

static void pending_add(struct mover_copies *copies, const struct cold_known *segment)
{
    for (size_t i = 0; i < copies->n_pending; i++) {
        if (copies->pending[i].id == segment->id) {
            copies->pending[i].bytes = segment->bytes;
            return;
        }
    }
    /* The list is full only after many failed commits in a row. Then forget the oldest segment; the
     * next start finds its file and deletes it. */
    if (copies->n_pending == MOVER_PENDING_MAX) {
        memmove(copies->pending, copies->pending + 1,
                (MOVER_PENDING_MAX - 1) * sizeof(copies->pending[0]));
        copies->n_pending--;
    }
    copies->pending[copies->n_pending++] = *segment;
}

void mover_copies_forget(struct mover *mover, uint64_t segment)
{
    struct mover_copies *copies = &mover->copies;
    size_t n = 0;
    for (size_t i = 0; i < copies->n_pending; i++) {
        if (copies->pending[i].id != segment) {
            copies->pending[n++] = copies->pending[i];
        }
    }
    copies->n_pending = n;
}

/* Handles a failed append or sync. Stops the engine if an fsync has failed and the program does not
 * monitor the cold disk. Otherwise discards the unsynced records, and pauses demotion for RETRY_MS.
 */
static void copying_failed(struct mover *mover, const struct cold_copies *copies, const char *what)
{
    struct tiers *tiers = mover->tiers;
    /* TIERS_STOPPED means that an fsync has failed during an append. */
    if (copies->error == TIERS_STOPPED ||
        (copies->step == COLD_COPIES_SYNC && copies->error == TIERS_IO &&
         !atomic_load(&cold_health_of(tiers->cold)->watched))) {
        engine_fail(tiers, TIERS_IO, what);
        return;
    }
    engine_event(tiers, TIERS_EVENT_WARNING, "cold_paused", "%s, nothing is lost: %s", what,
                 cold_error_text(tiers->cold));
    mover_cold_enter(mover);
    cold_abandon(tiers->cold);
    mover_cold_leave(mover);
    mover->copies.retry_ms = engine_now_ms(tiers) + RETRY_MS;
}

bool mover_copies_take(struct mover *mover, const struct cold_copies *copies,
                       const struct cold_copies_texts *texts)
{
    uint64_t appended_bytes = copies->appended_bytes - mover->copies.appended_bytes;
    rate_pay(&mover->copies.rate, appended_bytes);
    engine_count(&mover->tiers->counters.cold_written_bytes, appended_bytes);
    mover->copies.appended_bytes = copies->appended_bytes;
    for (size_t i = 0; i < copies->n_touched; i++) {
        pending_add(&mover->copies, &copies->touched[i]);
    }
    if (copies->error && copies->step == COLD_COPIES_LOOK_UP) {
        /* Clear the thread-local record of where damage was found, so that it is not logged with
         * this error. The failed look-up may have run on another thread. */
        damage_site_clear();
        mover_index_failed(mover, copies->error, texts->look_up);
    } else if (copies->error) {
        copying_failed(mover, copies,
                       copies->step == COLD_COPIES_APPEND ? texts->append : texts->sync);
    }
    return copies->error == 0;
}

/* ---- Pointing the index to the copies ---- */

static int rows_write(const struct mover_copies *copies, struct warm_write *write)
{
    int error = 0;
    for (size_t i = 0; i < copies->n_pending && error == 0; i++) {
        error = warm_segment_put(write, copies->pending[i].id, copies->pending[i].bytes);
    }
    return error;
}

int mover_copies_commit(struct mover *mover, struct warm_write *write, int error)
{
    if (error == 0) {
        error = rows_write(&mover->copies, write);
    }
    error = warm_write_end(write, error);
    if (error == 0) {
        mover->copies.n_pending = 0;
    }
    return error;
}

bool mover_copies_pointed(struct mover *mover, int error, const char *what)
{
    mover->copies.one_by_one = error != 0;
    if (error) {
        mover_index_failed(mover, error, what);
    }
    return error == 0;
}

void mover_index_failed(struct mover *mover, int error, const char *what)
{
    struct tiers *tiers = mover->tiers;
    if (error != TIERS_NO_SPACE && error != TIERS_NO_MEMORY && error != TIERS_BUSY &&
        !damage_tolerate(tiers, error)) {
        engine_fail(tiers, error, what);
        return;
    }
    mover->copies.retry_ms = engine_now_ms(tiers) + RETRY_MS;
    engine_event(tiers, TIERS_EVENT_WARNING, "warm_paused", "%s: %s; nothing is lost%s", what,
                 error == TIERS_BUSY && tiers_index_is_damaged(tiers) ? "the index is damaged"
                                                                      : tiers_strerror(error),
                 engine_damage_site(error).text);
}

int cold_copies_owner_find(struct warm_read *read, const struct cold_item *record)
{
    const enum tiers_space spaces[] = {record->space, WARM_SPACE_KEPT};
    for (size_t i = 0; i < 1u + warm_read_has_kept(read); i++) {
        struct warm_item item;
        const int error = warm_get(read, spaces[i], record->key, record->key_len, &item);
        if (error == TIERS_NOT_FOUND) {
            continue;
        }
        if (error) {
            return error;
        }
        if (item.cold && cold_copies_same_place(&item.location, &record->location)) {
            return 0;
        }
    }
    return TIERS_NOT_FOUND;
}
