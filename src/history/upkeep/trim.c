/* Keeps one period of the history within its limits: see period_trim in period.h.
 *
 * 1. Delete the versions of rarely changed keys that are too old.
 * 2. If the disk is short of space, delete something without copying, and stop.
 * 3. Finish the journal's newest volume if it is old.
 * 4. Go on with the compaction of the version stores, for one portion.
 * 5. If the journal exceeds its limits, retire its oldest volumes (retire.h), and delete their
 *    files.
 *
 * A trim that has paused repeats steps 1 and 2, and then goes on where it was.
 *
 * Replaced versions never push out the newest part of the journal (JOURNAL_SHARE), even after a
 * large delete. They may fill the size limit themselves, so the history can briefly be about 1.4
 * times that size. Needless versions that share a volume with needed ones may briefly take as much
 * room again.
 *
 * history.h defines the terms.
 */
#include "history/period.h"

#include "base/number.h"
#include "history/step.h"
#include "history/upkeep/retire.h"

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

/* Deletes the oldest volume. The loss is recorded last, because that write needs disk space. */
int period_give_up_oldest(struct period *period)
{
    retire_abandon(period);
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
    retire_abandon(period);
    if (volume_series_has_leftovers(journal)) {
        return volume_series_leftovers_remove(journal, STEP_UNLIMITED);
    }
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
    const uint64_t stores = number_min(version_store_bytes(&period->replaced) +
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

/* Begins to retire the volumes that exceed the limits, as far as the report limit allows. */
static int retirement_plan(struct period *period, uint64_t now_ms, uint64_t oldest_ms,
                           uint64_t report_limit, uint64_t *ret_wanted)
{
    const size_t n = surplus(period, oldest_ms);
    if (n == 0) {
        return 0;
    }
    if (period->journal.volumes[0].last_revision > report_limit) {
        *ret_wanted = period->journal.volumes[n - 1].last_revision;
        return 0;
    }
    const struct retire_plan plan = {.n_volumes = batch(period, oldest_ms, report_limit),
                                     .other_bytes = lasting_bytes(period),
                                     .now_ms = now_ms,
                                     .oldest_ms = oldest_ms};
    return retire_begin(period, &plan);
}

/* Works until the retirement has ended, or the step is over. The retirement waits whenever it has
 * allowed a compaction to make room. */
static int retirement_continue(struct period *period, uint64_t now_ms, uint64_t until_ms)
{
    int result;
    do {
        result = period_compact(period, now_ms, until_ms);
        if (result == 0) {
            result = retire_step(period, until_ms);
        }
    } while (result == 0 && period->retirement != NULL && !step_is_over(until_ms));
    period->is_trimming = period->retirement != NULL;
    return result < 0 ? result : STEP_PAUSED;
}

static int trim_begin(struct period *period, uint64_t now_ms)
{
    period->is_trimming = true;
    if (volume_series_is_aged(&period->journal, now_ms)) {
        const int error = volume_series_finish(&period->journal);
        if (error != 0) {
            return error;
        }
    }
    return period_compaction_allow(period, now_ms, false);
}

/* Does what precedes a retirement: steps 3 and 4 of this file's head, and the deletion of the files
 * that the last one has left. */
static int trim_prepare(struct period *period, uint64_t now_ms, uint64_t until_ms)
{
    int result = 0;
    if (!period->is_trimming) {
        result = trim_begin(period, now_ms);
    }
    if (result == 0) {
        result = volume_series_leftovers_remove(&period->journal, until_ms);
    }
    if (result == 0) {
        result = period_compact(period, now_ms, until_ms);
    }
    return result;
}

int period_trim(struct period *period, uint64_t now_ms, uint64_t report_limit, uint64_t until_ms,
                uint64_t *ret_wanted)
{
    const uint64_t age_ms_max = period->journal.options.age_ms_max;
    const uint64_t oldest_ms = now_ms > age_ms_max ? now_ms - age_ms_max : 0;
    *ret_wanted = 0;
    if (now_ms >= period->aging_ms + RECENT_MS) {
        period->aged = period->aging;
        period->aging = period_end(period);
        period->aging_ms = now_ms;
    }
    int result = quiet_expire(&period->quiet, oldest_ms);
    if (result != 0) {
        return result;
    }
    const struct volume_series_disk_room room = volume_series_disk_room(&period->journal);
    if (room.is_short && period_bytes(period) > period->least_bytes) {
        period->is_trimming = false;
        return space_make(period);
    }
    if (room.is_short && room.bytes == 0) {
        return -ENOSPC;
    }
    if (period->retirement == NULL) {
        result = trim_prepare(period, now_ms, until_ms);
        if (result == 0) {
            result = retirement_plan(period, now_ms, oldest_ms, report_limit, ret_wanted);
        }
        if (result != 0) {
            return result;
        }
    }
    if (period->retirement != NULL) {
        return retirement_continue(period, now_ms, until_ms);
    }
    period->is_trimming = false;
    return 0;
}
