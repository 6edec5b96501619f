/* Schedules the rewriting of volumes, for erasures and for repairs. A pass goes once through all
 * volumes, and removes the values of the pending erasures. It may wait while a copy of the history
 * arrives from another member. erasing.h lists the steps and failures.
 *
 * history.h defines the terms.
 */
#include "history/upkeep/erasing.h"

#include "base/clock.h"
#include "base/number.h"
#include "history/number_file.h"
#include "runtime/log.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>

/* With this many pending erasures, a pass no longer waits for a copy of the history to arrive. */
#define HELD_MAX (ERASURES_MAX / 4)
/* Bounds of the pause before retrying a volume whose reads fail. */
#define PAUSE_MS_MIN 1000
#define PAUSE_MS_MAX 60000

int erasing_open(struct erasing *erasing, const struct period *present)
{
    return number_file_read(present->journal.options.directory, NUMBER_FILE_ERASED, 0,
                            &erasing->done);
}

static int store_progress(struct erasing *erasing, const struct period *present, uint64_t serial)
{
    const int error =
        number_file_write(present->journal.options.directory, NUMBER_FILE_ERASED, serial);
    erasing->done = error == 0 ? serial : erasing->done;
    erasures_drop(&erasing->waiting, erasing->done);
    return error;
}

int erasing_restart(struct erasing *erasing, const struct period *present)
{
    if (erasing->done > erasing->waiting.serial) {
        return store_progress(erasing, present, erasing->waiting.serial);
    }
    return 0;
}

/* Returns the serial of the last erasure that can be carried out now: the history has stored all
 * log entries that precede it. */
static uint64_t reached(const struct erasing *erasing, const struct period *present)
{
    const struct erasures *waiting = &erasing->waiting;
    const struct history_place *place = &present->journal.writer.place;
    const bool has_all = waiting->all_revision <= place->revision;
    uint64_t serial = erasing->done;
    for (const struct erasure *each = waiting->first; each != NULL; each = each->next) {
        if (each->revision > place->revision || each->index > place->index ||
            (!has_all && each->serial > waiting->all_serial)) {
            return serial;
        }
        serial = each->serial;
    }
    return has_all && waiting->all_serial > serial ? waiting->all_serial : serial;
}

/* Whether a pass can begin. A pass normally waits while a copy of the history is expected from
 * another member. It does not wait if an erasure of all keys is pending, because the copy itself
 * waits for that erasure. */
bool erasing_begins(const struct erasing *erasing, const struct period *present)
{
    const struct erasures *waiting = &erasing->waiting;
    return !present->is_erasing &&
           (!erasing->is_held || waiting->all_serial != 0 || waiting->n >= HELD_MAX) &&
           reached(erasing, present) > erasing->done;
}

uint64_t erasing_covered(const struct erasing *erasing, const struct period *present)
{
    return present->is_erasing ? erasing->pass : erasing->done;
}

void erasing_close(struct erasing *erasing)
{
    rewrite_close(&erasing->rewrite);
    patches_clear(&erasing->patches);
}

/* Finds the next volume to rewrite, and returns false if there is none. Sets *ret_waits if some
 * volume has to wait for patches from members. */
static bool find_queued_volume(struct erasing *erasing, struct period *present,
                               struct period_volume *ret_suspect, bool *ret_waits)
{
    struct patches *patches = &erasing->patches;
    bool is_found = false, is_patched = false;
    for (struct period_volume at = {0};
         patches->state != PATCHES_IDLE && period_volume_next(present, &at);) {
        is_patched |= at.volume->is_patched;
    }
    if (patches->state != PATCHES_IDLE && !is_patched) {
        /* The volume that needed the patches was deleted. */
        patches_clear(patches);
    }
    *ret_waits = false;
    for (struct period_volume at = {0}; period_volume_next(present, &at);) {
        const struct volume *volume = at.volume;
        const bool waits = volume->health >= VOLUME_DAMAGED && is_patched &&
                           !(volume->is_patched && patches->state == PATCHES_READY);
        *ret_waits |= volume->rewrite == VOLUME_QUEUED && waits;
        if (volume->rewrite == VOLUME_REWRITING ||
            (volume->rewrite == VOLUME_QUEUED && !waits && !is_found)) {
            *ret_suspect = at;
            is_found = true;
        }
    }
    return is_found;
}

bool erasing_is_due(struct erasing *erasing, struct period *present)
{
    bool waits = false;
    erasures_drop(&erasing->waiting, erasing->done);
    return erasing_begins(erasing, present) ||
           find_queued_volume(erasing, present, &(struct period_volume){0}, &waits) ||
           (present->is_erasing && !waits);
}

/* Syncs all periods, and queues every volume for the pass. If this node has lost track of some
 * erasure, it erases the old versions of all keys. That is more than the cluster has erased, so the
 * periods are then marked as incomplete up to that erasure's revision. */
static int pass_begin(struct erasing *erasing, struct period *present)
{
    assert(!present->is_erasing);
    int error = 0;
    erasing->pass = reached(erasing, present);
    for (struct period *period = present; period != NULL && error == 0; period = period->older) {
        const uint64_t all = erasing->waiting.all_revision, end = period_end(period);
        error = period_sync(period);
        if (error == 0) { /* A compaction that has paused may have buffered versions */
            error = version_store_flush(period->quiet.next);
        }
        if (error == 0) {
            error = period_mark_incomplete(period, all < end ? all : end);
        }
    }
    for (struct period_volume at = {0}; period_volume_next(present, &at);) {
        at.volume->rewrite = VOLUME_QUEUED;
    }
    present->is_erasing = true;
    return error;
}

/* Deletes a damaged volume that cannot be rewritten, and all older volumes of its folder. */
static int damage_remove(struct period_volume queued)
{
    struct volume_series *series = queued.series;
    const struct history_place place = series->writer.place;
    const size_t n = queued.i + 1;
    series->loss_site = damage_site_take();
    log_warning("the history gives up old versions to carry out an erasure: a file is damaged",
                LOG_TEXT("directory", series->options.directory),
                LOG_TEXT("found_at", series->loss_site.place));
    series->has_lost = true;
    int error;
    if (n > series->n_volumes) {
        error = volume_series_restart(series, &place);
    } else {
        error = volume_series_remove_oldest(series, n);
    }
    if (error != 0) {
        return error;
    }
    return period_mark_incomplete(queued.period, period_end(queued.period));
}

int erasing_step(struct erasing *erasing, struct period *present, uint64_t until_ms)
{
    struct period_volume queued;
    bool waits = false;
    int error = 0;
    if (erasing_begins(erasing, present)) {
        error = pass_begin(erasing, present);
    }
    while (error == 0 && find_queued_volume(erasing, present, &queued, &waits)) {
        /* If the damaged volume is still being written, finish it first: the rewrite needs its
         * index on disk. */
        if (queued.volume->health >= VOLUME_DAMAGED && queued.i == queued.series->n_volumes) {
            return volume_series_finish(queued.series);
        }
        error = rewrite_step(&erasing->rewrite, present, queued, &erasing->patches,
                             present->is_erasing, until_ms);
        if (error == -EAGAIN) {
            erasing->pause_ms = number_min(2 * erasing->pause_ms + PAUSE_MS_MIN, PAUSE_MS_MAX);
            return ERASING_UNREAD;
        }
        erasing->pause_ms = queued.volume->rewrite == VOLUME_CLEAN ? 0 : erasing->pause_ms;
        if (error == -ENOSPC) {
            return ERASING_NO_ROOM;
        }
        if (error == -EBADMSG && present->is_erasing) {
            return damage_remove(queued);
        }
        if (clock_now_ms() >= until_ms || queued.volume->health == VOLUME_DAMAGED) {
            return error;
        }
    }
    rewrite_close(&erasing->rewrite);
    if (waits || !present->is_erasing) {
        return error;
    }
    present->is_erasing = false;
    if (error != 0) {
        return error;
    }
    /* Sync first, so that no restart adds entries from before the erasure again. */
    error = volume_series_sync(&present->journal);
    if (error != 0) {
        return error;
    }
    return store_progress(erasing, present, erasing->pass);
}
