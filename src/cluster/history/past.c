/* Opens one period of the history (past.h), reports what it covers, and makes room for its replaced
 * versions. */
#include "cluster/history/past.h"

#include "base/number.h"
#include "cluster/history/ends.h"
#include "cluster/history/notes.h"

#include <assert.h>
#include <errno.h>

/* Replaced versions may fill the whole size limit, but the last 1/RESERVE_SHARE is closed to busy
 * prefixes. */
#define RESERVE_SHARE 16
/* A prefix is busy if it has recently offered more than 1/BUSY_SHARE of the size limit to the store
 * of quiet keys. */
#define BUSY_SHARE 64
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
    assert(part < HISTORY_PARTS);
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
