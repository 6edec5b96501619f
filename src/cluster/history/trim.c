/* Keeps one period of the history within its limits: see period_trim in period.h.
 *
 * 1. Delete the versions of rarely changed keys that are too old.
 * 2. If the disk is short of space, delete something without copying, and stop.
 * 3. Finish the journal's newest volume if it is old.
 * 4. While the journal exceeds its limits, retire its oldest volumes: save the versions that are
 *    still needed (retire.c), sync them, and only then delete the volumes.
 *
 * A damaged volume is deleted all the same, and the period is recorded as incomplete.
 *
 * Terms:
 * - A period is a part of the history without a gap in its revisions.
 * - A volume is one file of the history: log entries, and an index of their keys.
 * - The journal is the series of volumes that holds the applied log entries.
 * - A version store holds single versions of keys that are older than the journal.
 * - Quiet keys are rarely changed keys, whose last versions are kept longer than the journal.
 */
#include "cluster/history/period.h"

#include "base/clock.h"
#include "base/number.h"

#include <assert.h>
#include <errno.h>

/* However large the version stores are, they count for at most 1 - 1/JOURNAL_SHARE of the size
 * limit when the journal is trimmed. The journal gets the rest, less what other periods take. */
#define JOURNAL_SHARE 4
/* A version that was replaced within this time is never dropped to make room for another. */
#define RECENT_MS 600000

/* Returns the bytes that will remain beside the journal after a trim. The replaced versions shrink
 * with the journal, so they count only up to their usual size. */
static uint64_t lasting_bytes(const struct period *period)
{
    const uint64_t replaced = version_store_bytes(&period->replaced),
                   usual = period->journal.options.bytes_max / 2;
    return period->other_bytes + period_kept_bytes(period) + (replaced < usual ? replaced : usual);
}

/* Does one step of compacting the version stores for quiet keys and for authorship (who wrote a
 * version, and when). Does nothing while they are being copied to another member or a backup. */
static int compact_stores(struct period *period, uint64_t now_ms, bool hurries)
{
    if (clock_now_ms() < period->copied_until_ms) {
        return 0;
    }
    period->authorship.find = period->quiet.find;
    period->authorship.context = period->quiet.context;
    const int error = quiet_compact(&period->quiet, now_ms, hurries);
    if (error != 0) {
        return error;
    }
    return quiet_compact(&period->authorship, now_ms, false);
}

/* Saves the needed versions of the n oldest volumes, syncs them, and then deletes the volumes. If
 * the last of them is very large, only its older part may be deleted. A damaged volume is deleted
 * too, although versions are lost with it. */
static int oldest_retire(struct period *period, size_t n, uint64_t now_ms, uint64_t oldest_ms)
{
    assert(n > 0 && n <= period->journal.n_volumes);
    const struct volume *last = &period->journal.volumes[n - 1];
    struct volume rest;
    const bool cuts =
        last->last_ms >= oldest_ms &&
        volume_series_cut_prepare(&period->journal, n - 1, lasting_bytes(period), &rest);
    const uint64_t begin = cuts ? rest.tree.revision : last->last_revision;
    bool is_damaged = false;
    int error = 0;
    for (size_t i = 0; i < n - cuts; i++) {
        period->journal.volumes[i].replaced_bytes = 0;
    }
    for (size_t i = 0; i < n && error == 0; i++) {
        error = compact_stores(period, now_ms, true);
        if (error != 0) {
            break;
        }
        error = period_retire(period, i, begin, oldest_ms);
        if (error == -EBADMSG) {
            is_damaged = true;
            period->journal.loss_site = damage_site_take();
            error = 0;
        }
    }
    period->journal.has_lost |= is_damaged;
    if (error != 0) {
        return error;
    }
    if (is_damaged) {
        error = period_mark_incomplete(period, period_end(period));
        if (error != 0) {
            return error;
        }
    }
    error = version_store_sync(&period->replaced, true);
    if (error != 0) {
        return error;
    }
    error = version_store_sync(period->authorship.kept, false);
    if (error != 0) {
        return error;
    }
    error = period_sync(period);
    if (error != 0) {
        return error;
    }
    rest.replaced_bytes = last->replaced_bytes;
    if (cuts) {
        error = volume_series_cut(&period->journal, n - 1, &rest);
    } else {
        error = volume_series_remove_oldest(&period->journal, n);
    }
    if (error != 0) {
        return error;
    }
    return version_store_expire(&period->replaced, volume_series_begin(&period->journal));
}

/* Deletes the oldest volume. The loss is recorded last, because that write needs disk space. */
int period_give_up_oldest(struct period *period)
{
    int error = volume_series_remove_oldest(&period->journal, 1);
    if (error != 0) {
        return error;
    }
    error = version_store_expire(&period->replaced, volume_series_begin(&period->journal));
    if (error != 0) {
        return error;
    }
    return period_mark_incomplete(period, period_end(period));
}

/* Frees disk space without copying anything. Drops only one kind of store or one volume, because
 * the shortage may be brief. */
static int space_make(struct period *period)
{
    struct volume_series *journal = &period->journal;
    if (quiet_bytes(&period->authorship) > 0) {
        return quiet_expire(&period->authorship, UINT64_MAX);
    }
    if (quiet_bytes(&period->quiet) > 0) {
        return quiet_expire(&period->quiet, UINT64_MAX);
    }
    if (journal->n_volumes == 0) {
        const struct history_place place = journal->writer.place;
        return period_restart(period, &place);
    }
    return period_give_up_oldest(period);
}

/* Returns how many of the journal's finished volumes exceed the limits. */
static size_t surplus(const struct period *period, uint64_t oldest_ms)
{
    const uint64_t bytes_max = period->journal.options.bytes_max;
    const uint64_t stores = number_least(version_store_bytes(&period->replaced) +
                                             period_kept_bytes(period) + period->engine_bytes,
                                         bytes_max - bytes_max / JOURNAL_SHARE);
    return volume_series_surplus(&period->journal, oldest_ms, period->other_bytes + stores);
}

/* Returns how many volumes to retire together. A version that is replaced within the batch need not
 * be copied. */
static size_t batch(const struct period *period, uint64_t oldest_ms, uint64_t report_limit)
{
    const struct volume_series *journal = &period->journal;
    size_t n = volume_series_surplus(journal, oldest_ms, lasting_bytes(period));
    while (n > 1 && journal->volumes[n - 1].last_revision > report_limit) {
        n--;
    }
    return n > 1 ? n : 1;
}

int period_trim(struct period *period, uint64_t now_ms, uint64_t report_limit, uint64_t *ret_wanted)
{
    struct volume_series *journal = &period->journal;
    const struct volume_series_options *options = &journal->options;
    const uint64_t oldest_ms = now_ms > options->age_ms_max ? now_ms - options->age_ms_max : 0;
    *ret_wanted = 0;
    if (now_ms >= period->aging_ms + RECENT_MS) {
        period->aged = period->aging;
        period->aging = period_end(period);
        period->aging_ms = now_ms;
    }
    int error = quiet_expire(&period->quiet, oldest_ms);
    const struct volume_series_disk_room room = volume_series_disk_room(journal);
    if (error != 0) {
        return error;
    }
    if (room.is_short && period_bytes(period) > period->least_bytes) {
        return space_make(period);
    }
    if (room.is_short && room.bytes == 0) {
        return -ENOSPC;
    }
    error = compact_stores(period, now_ms, false);
    if (error != 0) {
        return error;
    }
    if (volume_series_is_aged(journal, now_ms)) {
        error = volume_series_finish(journal);
    }
    for (size_t n; error == 0 && (n = surplus(period, oldest_ms)) > 0;) {
        if (journal->volumes[0].last_revision > report_limit) {
            *ret_wanted = journal->volumes[n - 1].last_revision;
            break;
        }
        error = oldest_retire(period, batch(period, oldest_ms, report_limit), now_ms, oldest_ms);
        if (error != 0) {
            return error;
        }
        error = compact_stores(period, now_ms, false);
    }
    return error;
}
