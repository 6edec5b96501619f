/* Opens one period of the history (period.h), reports what it covers, and makes room for its
 * replaced versions.
 *
 * history.h defines the terms.
 */
#include "history/period.h"

#include "base/clock.h"
#include "base/number.h"
#include "history/number_file.h"
#include "history/versions/delete_summary.h"

#include <assert.h>
#include <errno.h>

/* Replaced versions may fill the history's whole size limit, but keys under a frequently written
 * ("busy") prefix may not use the last 1/RESERVE_SHARE of it. */
#define RESERVE_SHARE 16
/* A key prefix is busy if its recently replaced versions add up to more than 1/BUSY_SHARE of the
 * size limit. */
#define BUSY_SHARE 64
/* A generous estimate of a stored version's size, without its key, its value, and the note that the
 * writer attached to the change. */
#define VERSION_BYTES 256

static int write_incomplete_upto(struct period *period, uint64_t revision)
{
    period->incomplete_upto = revision;
    return number_file_write(period->journal.options.directory, NUMBER_FILE_INCOMPLETE, revision);
}

/* Reads the period's small files that hold one number each. NUMBER_FILE_INCOMPLETE has the revision
 * up to which versions may be lost. If that file is damaged, the whole period counts as incomplete.
 */
static int read_number_files(struct period *period)
{
    const char *directory = period->journal.options.directory;
    int error =
        number_file_read(directory, NUMBER_FILE_INCOMPLETE, UINT64_MAX, &period->incomplete_upto);
    if (error != 0) {
        return error;
    }
    if (period->incomplete_upto == UINT64_MAX) {
        error = write_incomplete_upto(period, period_end(period));
        if (error != 0) {
            return error;
        }
    }
    return number_file_read(directory, NUMBER_FILE_RESUMES, 0, &period->resumes);
}

int period_open(struct period *period, const struct volume_series_options *options)
{
    *period = (struct period){.least_bytes = PERIOD_LEAST_BYTES, .page_ms = PERIOD_PAGE_MS};
    int error = volume_series_open(&period->journal, options);
    if (error != 0) {
        return error;
    }
    error = read_number_files(period);
    if (error != 0) {
        return error;
    }
    error = version_store_open(&period->replaced, options, "replaced");
    period->journal.writer.volume.replaced_bytes = version_store_bytes(&period->replaced);
    if (error != 0) {
        return error;
    }
    error = delete_summary_open(period);
    if (error != 0) {
        return error;
    }
    error = quiet_open(&period->quiet, &period->journal, QUIET_VALUES);
    if (error != 0) {
        return error;
    }
    return quiet_open(&period->authorship, &period->journal, QUIET_AUTHORSHIP);
}

void period_close(struct period *period)
{
    assert(period->retirement == NULL);
    volume_series_close(&period->journal);
    version_store_close(&period->replaced);
    quiet_close(&period->quiet);
    quiet_close(&period->authorship);
}

uint64_t period_kept_bytes(const struct period *period)
{
    return quiet_bytes(&period->quiet) + quiet_bytes(&period->authorship) +
           period->delete_summary_bytes;
}

static uint64_t stores_bytes(const struct period *period)
{
    return version_store_bytes(&period->replaced) + period_kept_bytes(period);
}

/* Deletes all files but the journal's. Also forgets a recorded loss beyond `revision`. */
static int stores_clear(struct period *period, uint64_t revision)
{
    int error = version_store_expire(&period->replaced, UINT64_MAX);
    if (error != 0) {
        return error;
    }
    error = quiet_expire(&period->quiet, UINT64_MAX);
    if (error != 0) {
        return error;
    }
    error = quiet_expire(&period->authorship, UINT64_MAX);
    if (error != 0) {
        return error;
    }
    error = delete_summary_remove(period);
    if (error != 0) {
        return error;
    }
    if (period->incomplete_upto > revision) {
        return write_incomplete_upto(period, 0);
    }
    return 0;
}

int period_restart(struct period *period, const struct history_place *place)
{
    assert(period->retirement == NULL);
    const int error = stores_clear(period, place->revision);
    period->unsynced_incomplete_upto = period->aged = period->aging = 0;
    if (error != 0) {
        return error;
    }
    return volume_series_restart(&period->journal, place);
}

struct volume_series *period_part(struct period *period, enum history_part part)
{
    assert(part < HISTORY_PARTS);
    struct version_store *stores[HISTORY_PARTS] = {NULL,
                                                   &period->replaced,
                                                   period->quiet.next,
                                                   period->quiet.kept,
                                                   period->authorship.next,
                                                   period->authorship.kept};
    return part == FOLDER_PART_JOURNAL ? &period->journal
           : stores[part]->is_open     ? &stores[part]->series
                                       : NULL;
}

bool period_volume_next(struct period *present, struct period_volume *at)
{
    assert(present != NULL);
    if (at->period == NULL) {
        *at = (struct period_volume){.period = present, .series = &present->journal};
    } else {
        at->i++;
    }
    while (at->series == NULL || at->i > at->series->n_volumes) {
        at->i = 0;
        at->part = (at->part + 1) % HISTORY_PARTS;
        if (at->part == FOLDER_PART_JOURNAL && (at->period = at->period->older) == NULL) {
            return false;
        }
        at->series = period_part(at->period, at->part);
    }
    at->volume = volume_series_at(at->series, at->i);
    return true;
}

uint64_t period_bytes(const struct period *period)
{
    return volume_series_bytes(&period->journal) + stores_bytes(period);
}

uint64_t period_complete_after(const struct period *period)
{
    const uint64_t begin = volume_series_begin(&period->journal);
    return period->incomplete_upto > begin ? period->incomplete_upto : begin;
}

/* Returns the oldest period from which on the history lacks no change and no replaced version. */
static const struct period *oldest_of(const struct period *period)
{
    const struct period *oldest = period;
    for (; period != NULL && period_reach(period) >= period_complete_after(oldest);
         period = period->older) {
        if (period_complete_after(period) < period_complete_after(oldest) &&
            oldest->incomplete_upto <= volume_series_begin(&oldest->journal)) {
            oldest = period;
        }
    }
    return oldest;
}

uint64_t period_oldest(const struct period *period)
{
    const uint64_t complete = period_complete_after(oldest_of(period));
    return (complete > period->lost ? complete : period->lost) + 1;
}

uint64_t period_oldest_ms(const struct period *period)
{
    const struct volume_series *journal = &oldest_of(period)->journal;
    return period_oldest(period) > volume_series_begin(journal) + 1
               ? 0
               : volume_series_begin_ms(journal);
}

/* ---- Keeping replaced versions ---- */

int period_mark_incomplete(struct period *period, uint64_t revision)
{
    if (revision > period_complete_after(period)) {
        return write_incomplete_upto(period, revision);
    }
    return 0;
}

void period_count_lost(struct period *period, uint64_t revision, uint64_t n)
{
    period->unsynced_incomplete_upto = number_max(period->unsynced_incomplete_upto, revision);
    period->n_lost += n;
}

/* Charges the version to the volume whose change has replaced it. */
static void replaced_count(struct volume_series *journal,
                           const struct volume_series_change *version)
{
    const size_t i = volume_series_find(journal, version->until);
    volume_series_at(journal, i)->replaced_bytes += VERSION_BYTES + 3 * version->key_len +
                                                    version->entry.op.value_len +
                                                    version->entry.note_len;
}

/* Returns the bytes of replaced versions that count against the size limit. A file stays while any
 * of its versions is needed, so it may also hold needless ones. These are not counted, but at most
 * bytes_max is deducted for them. The volumes' `replaced_bytes` are uncompressed, so their sum may
 * exceed the stored size. */
static uint64_t needed_bytes(const struct period *period)
{
    const struct volume_series *journal = &period->journal;
    const uint64_t stored = version_store_bytes(&period->replaced);
    uint64_t needed = journal->writer.volume.replaced_bytes;
    for (size_t i = 0; i < journal->n_volumes; i++) {
        needed += journal->volumes[i].replaced_bytes;
    }
    return needed < stored ? stored - number_min(stored - needed, journal->options.bytes_max)
                           : stored;
}

static bool is_full(const struct period *period, const void *key, size_t key_len)
{
    const uint64_t bytes_max = period->journal.options.bytes_max,
                   busy_max = bytes_max - bytes_max / RESERVE_SHARE;
    const uint64_t bytes =
        version_store_bytes(&period->replaced) > busy_max ? needed_bytes(period) : 0;
    return bytes > bytes_max ||
           (bytes > busy_max && prefixes_quiet_level(&period->quiet.prefixes, key, key_len,
                                                     bytes_max / BUSY_SHARE) == PREFIX_LEVELS);
}

/* Returns the last replacing revision in the oldest volume of replaced versions, if that volume is
 * old enough to be dropped. Otherwise returns 0. */
static uint64_t aged_stamp(const struct period *period)
{
    const struct volume_series *store = &period->replaced.series;
    return store->n_volumes > 0 && store->volumes[0].last_ms <= period->aged
               ? store->volumes[0].last_ms
               : 0;
}

bool period_has_room(const struct period *period, const void *key, size_t key_len)
{
    return !is_full(period, key, key_len) || aged_stamp(period) != 0;
}

int period_keep_replaced(struct period *period, const struct volume_series_change *version)
{
    int error = 0;
    while (error == 0 && is_full(period, version->key, version->key_len)) {
        const uint64_t stamp = aged_stamp(period);
        if (stamp == 0) {
            period_count_lost(period, version->until, 1);
            return 0;
        }
        error = period_mark_incomplete(period, stamp);
        if (error == 0) {
            error = version_store_expire(&period->replaced, stamp);
        }
    }
    replaced_count(&period->journal, version);
    if (error != 0) {
        return error;
    }
    return version_store_add(&period->replaced, version, version->until, 0);
}

int period_flush(struct period *period)
{
    const int error = version_store_flush(&period->replaced);
    if (error != 0) {
        return error;
    }
    return version_store_flush(period->quiet.kept);
}

int period_sync(struct period *period)
{
    int error = period_mark_incomplete(period, period->unsynced_incomplete_upto);
    if (error != 0) {
        return error;
    }
    error = version_store_sync(&period->replaced, false);
    if (error != 0) {
        return error;
    }
    return version_store_sync(period->quiet.kept, false);
}

/* ---- Compacting the stores for quiet keys and for authorship ---- */

static bool is_being_copied(const struct period *period)
{
    return clock_now_ms() < period->copied_until_ms;
}

int period_compaction_allow(struct period *period, uint64_t now_ms, bool hurries)
{
    if (is_being_copied(period)) {
        return 0;
    }
    const int error = quiet_compact_allow(&period->quiet, now_ms, hurries);
    if (error != 0) {
        return error;
    }
    return quiet_compact_allow(&period->authorship, now_ms, false);
}

int period_compact(struct period *period, uint64_t now_ms, uint64_t until_ms)
{
    if (is_being_copied(period)) {
        return 0;
    }
    period->authorship.find = period->quiet.find;
    period->authorship.context = period->quiet.context;
    const int result = quiet_compact(&period->quiet, now_ms, until_ms);
    if (result != 0) {
        return result;
    }
    return quiet_compact(&period->authorship, now_ms, until_ms);
}
