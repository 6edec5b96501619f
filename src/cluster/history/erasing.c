/* Schedules the rewriting of volumes, for erasures and for repairs. erasing.h lists the steps and
 * failures. */
#include "cluster/history/erasing.h"

#include "base/clock.h"
#include "base/number.h"
#include "cluster/history/notes.h"
#include "runtime/log.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>

/* With this many pending erasures, a pass no longer waits for a copy of the history to arrive. */
#define HELD_MAX (ERASURES_MAX / 4)
/* Bounds of the pause before retrying a volume whose reads fail. */
#define PAUSE_MS_MIN 1000
#define PAUSE_MS_MAX 60000

int erasing_open(struct erasing *erasing, const struct past *present)
{
    return note_read(present->archive.options.directory, NOTE_ERASED, 0, &erasing->done);
}

static int done_note(struct erasing *erasing, const struct past *present, uint64_t serial)
{
    const int error = note_write(present->archive.options.directory, NOTE_ERASED, serial);
    erasing->done = error == 0 ? serial : erasing->done;
    erasures_drop(&erasing->waiting, erasing->done);
    return error;
}

int erasing_restart(struct erasing *erasing, const struct past *present)
{
    if (erasing->done > erasing->waiting.serial) {
        return done_note(erasing, present, erasing->waiting.serial);
    }
    return 0;
}

/* Returns the serial of the last erasure for which the journal has all preceding entries. */
static uint64_t reached(const struct erasing *erasing, const struct past *present)
{
    const struct erasures *waiting = &erasing->waiting;
    const struct history_place *place = &present->archive.writer.place;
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

/* Whether a pass can begin. An expected copy does not delay an erasure of all keys, because the
 * copy itself waits for that erasure. */
bool erasing_begins(const struct erasing *erasing, const struct past *present)
{
    const struct erasures *waiting = &erasing->waiting;
    return !present->is_marked &&
           (!erasing->is_held || waiting->all_serial != 0 || waiting->n >= HELD_MAX) &&
           reached(erasing, present) > erasing->done;
}

uint64_t erasing_covered(const struct erasing *erasing, const struct past *present)
{
    return present->is_marked ? erasing->pass : erasing->done;
}

void erasing_close(struct erasing *erasing)
{
    sweep_close(&erasing->sweep);
    patches_clear(&erasing->patches);
}

/* Finds the next volume to rewrite, and returns false if there is none. Sets *ret_waits if some
 * volume has to wait for patches from members. */
static bool suspect_find(struct erasing *erasing, struct past *present,
                         struct past_volume *ret_suspect, bool *ret_waits)
{
    struct patches *patches = &erasing->patches;
    bool is_found = false, is_patched = false;
    for (struct past_volume at = {0};
         patches->state != PATCHES_IDLE && past_volume_next(present, &at);) {
        is_patched |= at.volume->is_patched;
    }
    if (patches->state != PATCHES_IDLE && !is_patched) {
        /* The volume that needed the patches was deleted. */
        patches_clear(patches);
    }
    *ret_waits = false;
    for (struct past_volume at = {0}; past_volume_next(present, &at);) {
        const struct volume *volume = at.volume;
        const bool waits = volume->health >= VOLUME_DAMAGED && is_patched &&
                           !(volume->is_patched && patches->state == PATCHES_READY);
        *ret_waits |= volume->sweep == VOLUME_SUSPECT && waits;
        if (volume->sweep == VOLUME_SWEEPING ||
            (volume->sweep == VOLUME_SUSPECT && !waits && !is_found)) {
            *ret_suspect = at;
            is_found = true;
        }
    }
    return is_found;
}

bool erasing_is_due(struct erasing *erasing, struct past *present)
{
    bool waits = false;
    erasures_drop(&erasing->waiting, erasing->done);
    return erasing_begins(erasing, present) ||
           suspect_find(erasing, present, &(struct past_volume){0}, &waits) ||
           (present->is_marked && !waits);
}

/* Syncs all periods, and queues every volume for the pass. An erasure of all keys removes more than
 * the cluster has erased, so the periods are marked as incomplete up to its revision. */
static int pass_begin(struct erasing *erasing, struct past *present)
{
    assert(!present->is_marked);
    int error = 0;
    erasing->pass = reached(erasing, present);
    for (struct past *past = present; past != NULL && error == 0; past = past->older) {
        const uint64_t all = erasing->waiting.all_revision, end = past_end(past);
        error = past_sync(past);
        if (error == 0) {
            error = past_lack(past, all < end ? all : end);
        }
    }
    for (struct past_volume at = {0}; past_volume_next(present, &at);) {
        at.volume->sweep = VOLUME_SUSPECT;
    }
    present->is_marked = true;
    return error;
}

/* Deletes a damaged volume that cannot be rewritten, and all older volumes of its folder. */
static int damage_remove(struct past_volume suspect)
{
    struct archive *archive = suspect.archive;
    const struct history_place place = archive->writer.place;
    const size_t n = suspect.i + 1;
    char event[160];
    archive->loss_site = damage_site_take();
    snprintf(event, sizeof(event),
             "the history gives up old versions to carry out an erasure: a file is damaged%s",
             archive->loss_site.text);
    log_warning(event, LOG_TEXT("directory", archive->options.directory));
    archive->has_lost = true;
    int error;
    if (n > archive->n_volumes) {
        error = archive_restart(archive, &place);
    } else {
        error = archive_remove_oldest(archive, n);
    }
    if (error != 0) {
        return error;
    }
    return past_lack(suspect.past, past_end(suspect.past));
}

int erasing_step(struct erasing *erasing, struct past *present, uint64_t until_ms)
{
    struct past_volume suspect;
    bool waits = false;
    int error = 0;
    if (erasing_begins(erasing, present)) {
        error = pass_begin(erasing, present);
    }
    while (error == 0 && suspect_find(erasing, present, &suspect, &waits)) {
        /* Finish a damaged volume before the rewrite, which needs its index on disk. */
        if (suspect.volume->health >= VOLUME_DAMAGED && suspect.i == suspect.archive->n_volumes) {
            return archive_finish(suspect.archive);
        }
        error = sweep_step(&erasing->sweep, present, suspect, &erasing->patches, present->is_marked,
                           until_ms);
        if (error == -EAGAIN) {
            erasing->pause_ms = number_least(2 * erasing->pause_ms + PAUSE_MS_MIN, PAUSE_MS_MAX);
            return ERASING_UNREAD;
        }
        erasing->pause_ms = suspect.volume->sweep == VOLUME_CLEAN ? 0 : erasing->pause_ms;
        if (error == -ENOSPC) {
            return ERASING_NO_ROOM;
        }
        if (error == -EBADMSG && present->is_marked) {
            return damage_remove(suspect);
        }
        if (clock_now_ms() >= until_ms || suspect.volume->health == VOLUME_DAMAGED) {
            return error;
        }
    }
    sweep_close(&erasing->sweep);
    if (waits || !present->is_marked) {
        return error;
    }
    present->is_marked = false;
    if (error != 0) {
        return error;
    }
    /* Sync first, so that no restart adds entries from before the erasure again. */
    error = archive_sync(&present->archive);
    if (error != 0) {
        return error;
    }
    return done_note(erasing, present, erasing->pass);
}
