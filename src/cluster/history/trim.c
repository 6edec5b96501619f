/* Keeps one period of the history within its limits: see past_trim in past.h.
 *
 * 1. Delete the versions of rarely changed keys that are too old.
 * 2. If the disk is short of space, delete something without copying, and stop.
 * 3. Finish the journal's newest volume if it is old.
 * 4. While the journal exceeds its limits, retire its oldest volumes: save the versions that are
 *    still needed (retire.c), sync them, and only then delete the volumes.
 *
 * A damaged volume is deleted all the same, and the period is recorded as incomplete.
 */
#include "cluster/history/past.h"

#include "base/clock.h"
#include "base/number.h"

#include <assert.h>
#include <errno.h>

/* The journal keeps at least 1/ARCHIVE_SHARE of the size limit, however large the version stores
 * are. */
#define ARCHIVE_SHARE 4
/* A version that was replaced within this time is never dropped to make room for another. */
#define RECENT_MS 600000

/* Returns the bytes that will remain beside the journal after a trim. The replaced versions shrink
 * with the journal, so they count only up to their usual size. */
static uint64_t lasting_bytes(const struct past *past)
{
    const uint64_t replaced = shelf_bytes(&past->replaced),
                   usual = past->archive.options.bytes_max / 2;
    return past->other_bytes + past_kept_bytes(past) + (replaced < usual ? replaced : usual);
}

/* Does a step of compacting the stores of quiet keys and of authorship, unless they are being
 * copied. */
static int sift(struct past *past, uint64_t now_ms, bool hurries)
{
    if (clock_now_ms() < past->copied_until_ms) {
        return 0;
    }
    past->origins.find = past->quiet.find;
    past->origins.context = past->quiet.context;
    const int error = quiet_sift(&past->quiet, now_ms, hurries);
    if (error != 0) {
        return error;
    }
    return quiet_sift(&past->origins, now_ms, false);
}

/* Saves the needed versions of the n oldest volumes, syncs them, and then deletes the volumes. The
 * last may only be cut. Damage costs versions, but does not keep a volume. */
static int oldest_retire(struct past *past, size_t n, uint64_t now_ms, uint64_t oldest_ms)
{
    assert(n > 0 && n <= past->archive.n_volumes);
    const struct volume *last = &past->archive.volumes[n - 1];
    struct volume rest;
    const bool cuts = last->last_ms >= oldest_ms &&
                      archive_cut_prepare(&past->archive, n - 1, lasting_bytes(past), &rest);
    const uint64_t begin = cuts ? rest.tree.revision : last->last_revision;
    bool is_damaged = false;
    int error = 0;
    for (size_t i = 0; i < n - cuts; i++) {
        past->archive.volumes[i].replaced_bytes = 0;
    }
    for (size_t i = 0; i < n && error == 0; i++) {
        error = sift(past, now_ms, true);
        if (error != 0) {
            break;
        }
        error = past_retire(past, i, begin, oldest_ms);
        if (error == -EBADMSG) {
            is_damaged = true;
            past->archive.loss_site = damage_site_take();
            error = 0;
        }
    }
    past->archive.has_lost |= is_damaged;
    if (error != 0) {
        return error;
    }
    if (is_damaged) {
        error = past_lack(past, past_end(past));
        if (error != 0) {
            return error;
        }
    }
    error = shelf_sync(&past->replaced, true);
    if (error != 0) {
        return error;
    }
    error = shelf_sync(past->origins.kept, false);
    if (error != 0) {
        return error;
    }
    error = past_sync(past);
    if (error != 0) {
        return error;
    }
    rest.replaced_bytes = last->replaced_bytes;
    if (cuts) {
        error = archive_cut(&past->archive, n - 1, &rest);
    } else {
        error = archive_remove_oldest(&past->archive, n);
    }
    if (error != 0) {
        return error;
    }
    return shelf_expire(&past->replaced, archive_begin(&past->archive));
}

/* Deletes the oldest volume. The loss is recorded last, because that write needs disk space. */
int past_give_up_oldest(struct past *past)
{
    int error = archive_remove_oldest(&past->archive, 1);
    if (error != 0) {
        return error;
    }
    error = shelf_expire(&past->replaced, archive_begin(&past->archive));
    if (error != 0) {
        return error;
    }
    return past_lack(past, past_end(past));
}

/* Frees disk space without copying anything. Drops only one kind of store or one volume, because
 * the shortage may be brief. */
static int space_make(struct past *past)
{
    struct archive *archive = &past->archive;
    if (quiet_bytes(&past->origins) > 0) {
        return quiet_expire(&past->origins, UINT64_MAX);
    }
    if (quiet_bytes(&past->quiet) > 0) {
        return quiet_expire(&past->quiet, UINT64_MAX);
    }
    if (archive->n_volumes == 0) {
        const struct history_place place = archive->writer.place;
        return past_restart(past, &place);
    }
    return past_give_up_oldest(past);
}

/* Returns how many of the journal's finished volumes exceed the limits. */
static size_t surplus(const struct past *past, uint64_t oldest_ms)
{
    const uint64_t bytes_max = past->archive.options.bytes_max;
    const uint64_t shelves =
        number_least(shelf_bytes(&past->replaced) + past_kept_bytes(past) + past->engine_bytes,
                     bytes_max - bytes_max / ARCHIVE_SHARE);
    return archive_surplus(&past->archive, oldest_ms, past->other_bytes + shelves);
}

/* Returns how many volumes to retire together. A version that is replaced within the batch need not
 * be copied. */
static size_t batch(const struct past *past, uint64_t oldest_ms, uint64_t horizon)
{
    const struct archive *archive = &past->archive;
    size_t n = archive_surplus(archive, oldest_ms, lasting_bytes(past));
    while (n > 1 && archive->volumes[n - 1].last_revision > horizon) {
        n--;
    }
    return n > 1 ? n : 1;
}

int past_trim(struct past *past, uint64_t now_ms, uint64_t horizon, uint64_t *ret_wanted)
{
    struct archive *archive = &past->archive;
    const struct archive_options *options = &archive->options;
    const uint64_t oldest_ms = now_ms > options->age_ms_max ? now_ms - options->age_ms_max : 0;
    *ret_wanted = 0;
    if (now_ms >= past->aging_ms + RECENT_MS) {
        past->aged = past->aging;
        past->aging = past_end(past);
        past->aging_ms = now_ms;
    }
    int error = quiet_expire(&past->quiet, oldest_ms);
    const struct archive_room room = archive_room(archive);
    if (error != 0) {
        return error;
    }
    if (room.is_short && past_bytes(past) > past->least_bytes) {
        return space_make(past);
    }
    if (room.is_short && room.bytes == 0) {
        return -ENOSPC;
    }
    error = sift(past, now_ms, false);
    if (error != 0) {
        return error;
    }
    if (archive_is_aged(archive, now_ms)) {
        error = archive_finish(archive);
    }
    for (size_t n; error == 0 && (n = surplus(past, oldest_ms)) > 0;) {
        if (archive->volumes[0].last_revision > horizon) {
            *ret_wanted = archive->volumes[n - 1].last_revision;
            break;
        }
        error = oldest_retire(past, batch(past, oldest_ms, horizon), now_ms, oldest_ms);
        if (error != 0) {
            return error;
        }
        error = sift(past, now_ms, false);
    }
    return error;
}
