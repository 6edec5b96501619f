/* Opens one period of the history (past.h), reports what it covers, and makes room for its replaced
 * versions. */
#include "cluster/history/past.h"

#include "base/clock.h"
#include "base/number.h"
#include "cluster/history/ends.h"
#include "cluster/history/notes.h"

#include <errno.h>

/* Replaced versions may fill the whole size limit, but the last 1/RESERVE_SHARE is closed to busy
 * prefixes. */
#define RESERVE_SHARE 16
/* A prefix is busy if it has recently offered more than 1/BUSY_SHARE of the size limit to the store
 * of quiet keys. */
#define BUSY_SHARE 64
/* The journal keeps at least 1/ARCHIVE_SHARE of the size limit, however large the version stores
 * are. */
#define ARCHIVE_SHARE 4
/* A version that was replaced within this time is never dropped to make room for another. */
#define RECENT_MS 600000
/* A generous estimate of a stored version's size, without its key, value and note. */
#define VERSION_BYTES 256

static int lacks_write(struct past *past, uint64_t revision)
{
    past->lacks = revision;
    return note_write(past->archive.options.directory, NOTE_LACKS, revision);
}

/* Reads the period's stored numbers. A damaged NOTE_LACKS could have named any revision, so the
 * whole period then counts as incomplete. */
static int notes_read(struct past *past)
{
    const char *directory = past->archive.options.directory;
    int error = note_read(directory, NOTE_LACKS, UINT64_MAX, &past->lacks);
    if (error != 0) {
        return error;
    }
    if (past->lacks == UINT64_MAX) {
        error = lacks_write(past, past_end(past));
        if (error != 0) {
            return error;
        }
    }
    return note_read(directory, NOTE_RESUMES, 0, &past->resumes);
}

int past_open(struct past *past, const struct archive_options *options)
{
    *past = (struct past){.least_bytes = PAST_LEAST_BYTES, .page_ms = PAST_PAGE_MS};
    int error = archive_open(&past->archive, options);
    if (error != 0) {
        return error;
    }
    error = notes_read(past);
    if (error != 0) {
        return error;
    }
    error = shelf_open(&past->replaced, options, "replaced");
    past->archive.writer.volume.replaced_bytes = shelf_bytes(&past->replaced);
    if (error != 0) {
        return error;
    }
    error = ends_open(past);
    if (error != 0) {
        return error;
    }
    error = quiet_open(&past->quiet, &past->archive, QUIET_VALUES);
    if (error != 0) {
        return error;
    }
    return quiet_open(&past->origins, &past->archive, QUIET_ORIGINS);
}

void past_close(struct past *past)
{
    archive_close(&past->archive);
    shelf_close(&past->replaced);
    quiet_close(&past->quiet);
    quiet_close(&past->origins);
}

uint64_t past_kept_bytes(const struct past *past)
{
    return quiet_bytes(&past->quiet) + quiet_bytes(&past->origins) + past->ends_bytes;
}

static uint64_t shelves_bytes(const struct past *past)
{
    return shelf_bytes(&past->replaced) + past_kept_bytes(past);
}

/* Deletes all files but the journal's. Also forgets a recorded loss beyond `revision`. */
static int shelves_clear(struct past *past, uint64_t revision)
{
    int error = shelf_expire(&past->replaced, UINT64_MAX);
    if (error != 0) {
        return error;
    }
    error = quiet_expire(&past->quiet, UINT64_MAX);
    if (error != 0) {
        return error;
    }
    error = quiet_expire(&past->origins, UINT64_MAX);
    if (error != 0) {
        return error;
    }
    error = ends_remove(past);
    if (error != 0) {
        return error;
    }
    if (past->lacks > revision) {
        return lacks_write(past, 0);
    }
    return 0;
}

int past_restart(struct past *past, const struct history_place *place)
{
    const int error = shelves_clear(past, place->revision);
    past->lacking = past->aged = past->aging = 0;
    if (error != 0) {
        return error;
    }
    return archive_restart(&past->archive, place);
}

struct archive *past_part(struct past *past, enum history_part part)
{
    struct shelf *shelves[HISTORY_PARTS] = {NULL,
                                            &past->replaced,
                                            past->quiet.next,
                                            past->quiet.kept,
                                            past->origins.next,
                                            past->origins.kept};
    return part == PART_ARCHIVE     ? &past->archive
           : shelves[part]->is_open ? &shelves[part]->archive
                                    : NULL;
}

bool past_volume_next(struct past *present, struct past_volume *at)
{
    if (at->past == NULL) {
        *at = (struct past_volume){.past = present, .archive = &present->archive};
    } else {
        at->i++;
    }
    while (at->archive == NULL || at->i > at->archive->n_volumes) {
        at->i = 0;
        at->part = (at->part + 1) % HISTORY_PARTS;
        if (at->part == PART_ARCHIVE && (at->past = at->past->older) == NULL) {
            return false;
        }
        at->archive = past_part(at->past, at->part);
    }
    at->volume = archive_volume(at->archive, at->i);
    return true;
}

uint64_t past_bytes(const struct past *past)
{
    return archive_bytes(&past->archive) + shelves_bytes(past);
}

uint64_t past_complete(const struct past *past)
{
    const uint64_t begin = archive_begin(&past->archive);
    return past->lacks > begin ? past->lacks : begin;
}

/* Returns the oldest period from which the history is complete up to the present. */
static const struct past *oldest_of(const struct past *past)
{
    const struct past *oldest = past;
    for (; past != NULL && past_reach(past) >= past_complete(oldest); past = past->older) {
        if (past_complete(past) < past_complete(oldest) &&
            oldest->lacks <= archive_begin(&oldest->archive)) {
            oldest = past;
        }
    }
    return oldest;
}

uint64_t past_oldest(const struct past *past)
{
    const uint64_t complete = past_complete(oldest_of(past));
    return (complete > past->lost ? complete : past->lost) + 1;
}

uint64_t past_oldest_ms(const struct past *past)
{
    const struct archive *archive = &oldest_of(past)->archive;
    return past_oldest(past) > archive_begin(archive) + 1 ? 0 : archive_begin_ms(archive);
}

/* ---- Keeping replaced versions ---- */

int past_lack(struct past *past, uint64_t revision)
{
    if (revision > past_complete(past)) {
        return lacks_write(past, revision);
    }
    return 0;
}

void past_lose(struct past *past, uint64_t revision, uint64_t n)
{
    past->lacking = number_most(past->lacking, revision);
    past->n_lost += n;
}

/* Charges the version to the volume whose change has replaced it. */
static void replaced_count(struct archive *archive, const struct archive_change *version)
{
    size_t i = archive->n_volumes;
    while (i > 0 && archive->volumes[i - 1].last_revision >= version->until) {
        i--;
    }
    archive_volume(archive, i)->replaced_bytes += VERSION_BYTES + 3 * version->key_len +
                                                  version->entry.op.value_len +
                                                  version->entry.note_len;
}

/* Returns the bytes of replaced versions that count against the size limit. A file stays while any
 * of its versions is needed. The needless ones do not count, up to once the limit. The volumes'
 * counts are uncompressed, so their sum may exceed the stored size. */
static uint64_t needed_bytes(const struct past *past)
{
    const struct archive *archive = &past->archive;
    const uint64_t stored = shelf_bytes(&past->replaced);
    uint64_t needed = archive->writer.volume.replaced_bytes;
    for (size_t i = 0; i < archive->n_volumes; i++) {
        needed += archive->volumes[i].replaced_bytes;
    }
    return needed < stored ? stored - number_least(stored - needed, archive->options.bytes_max)
                           : stored;
}

static bool is_full(const struct past *past, const void *key, size_t key_len)
{
    const uint64_t bytes_max = past->archive.options.bytes_max,
                   busy_max = bytes_max - bytes_max / RESERVE_SHARE;
    const uint64_t bytes = shelf_bytes(&past->replaced) > busy_max ? needed_bytes(past) : 0;
    return bytes > bytes_max ||
           (bytes > busy_max && prefixes_quiet_level(&past->quiet.prefixes, key, key_len,
                                                     bytes_max / BUSY_SHARE) == PREFIX_LEVELS);
}

/* Returns the last replacing revision in the oldest volume of replaced versions, if that volume is
 * old enough to be dropped. Otherwise returns 0. */
static uint64_t aged_stamp(const struct past *past)
{
    const struct archive *shelf = &past->replaced.archive;
    return shelf->n_volumes > 0 && shelf->volumes[0].last_ms <= past->aged
               ? shelf->volumes[0].last_ms
               : 0;
}

bool past_has_room(const struct past *past, const void *key, size_t key_len)
{
    return !is_full(past, key, key_len) || aged_stamp(past) != 0;
}

int past_keep_replaced(struct past *past, const struct archive_change *version)
{
    int error = 0;
    while (error == 0 && is_full(past, version->key, version->key_len)) {
        const uint64_t stamp = aged_stamp(past);
        if (stamp == 0) {
            past_lose(past, version->until, 1);
            return 0;
        }
        error = past_lack(past, stamp);
        if (error == 0) {
            error = shelf_expire(&past->replaced, stamp);
        }
    }
    replaced_count(&past->archive, version);
    if (error != 0) {
        return error;
    }
    return shelf_add(&past->replaced, version, version->until, 0);
}

int past_settle(struct past *past)
{
    const int error = shelf_settle(&past->replaced);
    if (error != 0) {
        return error;
    }
    return shelf_settle(past->quiet.kept);
}

int past_sync(struct past *past)
{
    int error = past_lack(past, past->lacking);
    if (error != 0) {
        return error;
    }
    error = shelf_sync(&past->replaced, false);
    if (error != 0) {
        return error;
    }
    return shelf_sync(past->quiet.kept, false);
}

/* ---- Removing ---- */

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
    const uint64_t shelves = number_least(shelves_bytes(past) + past->engine_bytes,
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
