/* See past.h. */
#include "history/past.h"

#include <errno.h>

#define SHELVES (1 + QUIET_SHELVES)

int past_open(struct past *past, const struct archive_options *options)
{
    *past = (struct past){0};
    int error = archive_open(&past->archive, options);
    error = error == 0 ? shelf_open(&past->replaced, options, "replaced") : error;
    return error == 0 ? quiet_open(&past->quiet, &past->archive) : error;
}

void past_close(struct past *past)
{
    archive_close(&past->archive);
    shelf_close(&past->replaced);
    quiet_close(&past->quiet);
}

static uint64_t shelves_bytes(const struct past *past)
{
    return shelf_bytes(&past->replaced) + quiet_bytes(&past->quiet);
}

int past_restart(struct past *past, const struct history_place *place)
{
    int error = shelf_expire(&past->replaced, UINT64_MAX);
    error = error == 0 ? quiet_expire(&past->quiet, UINT64_MAX) : error;
    past->overflow = 0;
    return error == 0 ? archive_restart(&past->archive, place) : error;
}

uint64_t past_bytes(const struct past *past)
{
    return archive_bytes(&past->archive) + shelves_bytes(past);
}

/* ---- Keeping ---- */

int past_keep_replaced(struct past *past, const struct archive_change *version)
{
    return shelf_add(&past->replaced, version, version->until, 0);
}

int past_sync(struct past *past)
{
    const int error = shelf_sync(&past->replaced, false);
    return error == 0 ? shelf_sync(past->quiet.kept, false) : error;
}

/* ---- Removing ---- */

/* The shelves are durable before the volumes go. Damage costs versions, and must not keep a volume. */
static int oldest_retire(struct past *past, size_t n, uint64_t now_ms, uint64_t oldest_ms)
{
    const uint64_t begin = past->archive.volumes[n - 1].last_revision;
    int error = 0;
    for (size_t i = 0; i < n && error == 0; i++) {
        if ((error = quiet_sift(&past->quiet, now_ms, true)) == 0) {
            error = past_retire(past, i, begin, oldest_ms);
            error = error == -EBADMSG ? 0 : error;
        }
    }
    error = error == 0 ? shelf_sync(&past->replaced, true) : error;
    error = error == 0 ? past_sync(past) : error;
    error = error == 0 ? archive_remove_oldest(&past->archive, n) : error;
    return error == 0 ? shelf_expire(&past->replaced, archive_begin(&past->archive)) : error;
}

/* Nothing is copied then. One volume at a time: the disk may be short for a moment. */
static int space_make(struct past *past)
{
    struct archive *archive = &past->archive;
    if (quiet_bytes(&past->quiet) > 0) {
        return quiet_expire(&past->quiet, UINT64_MAX);
    }
    if (archive->n_volumes == 0) {
        return shelves_bytes(past) > 0 ? shelf_expire(&past->replaced, UINT64_MAX) : -ENOSPC;
    }
    const int error = archive_remove_oldest(archive, 1);
    return error == 0 ? shelf_expire(&past->replaced, archive_begin(archive)) : error;
}

/* How many of the archive's finished volumes are to go. */
static size_t surplus(const struct past *past, uint64_t oldest_ms)
{
    const struct archive *archive = &past->archive;
    size_t n = archive_surplus(archive, oldest_ms, shelves_bytes(past));
    while (n < archive->n_volumes && archive->volumes[n].tree.revision < past->overflow) {
        n++;
    }
    return n;
}

/* How many of them go together, so that a version that one of them replaces is not copied. The shelf of such copies
 * shrinks as volumes go, so it counts only up to its usual size. */
static size_t batch(const struct past *past, uint64_t oldest_ms, uint64_t horizon)
{
    const struct archive *archive = &past->archive;
    const uint64_t replaced = shelf_bytes(&past->replaced), usual = archive->options.bytes_max / 2;
    size_t n = archive_surplus(archive, oldest_ms,
                               quiet_bytes(&past->quiet) + (replaced < usual ? replaced : usual));
    while (n > 1 && archive->volumes[n - 1].last_revision > horizon) {
        n--;
    }
    return n > 1 ? n : 1;
}

/* Whether the volume that is being written is to go, too. Replaced versions go only with their changes. The newest
 * changes may be undone while those alone fit. */
static bool is_crowded(const struct past *past)
{
    const struct archive *archive = &past->archive;
    return archive->writer.rows.n > 0 &&
           (archive->writer.volume.tree.revision < past->overflow ||
            (archive->n_volumes == 0 && shelf_bytes(&past->replaced) > archive->options.bytes_max));
}

int past_trim(struct past *past, uint64_t now_ms, uint64_t horizon, uint64_t *ret_wanted)
{
    struct archive *archive = &past->archive;
    const struct archive_options *options = &archive->options;
    const uint64_t oldest_ms = now_ms > options->age_ms_max ? now_ms - options->age_ms_max : 0;
    *ret_wanted = 0;
    int error = quiet_expire(&past->quiet, oldest_ms);
    if (error == 0 && archive_disk_is_short(archive)) {
        return space_make(past);
    }
    error = error == 0 ? quiet_sift(&past->quiet, now_ms, false) : error;
    if (error == 0 && (is_crowded(past) || archive_is_aged(archive, now_ms))) {
        error = archive_finish(archive);
    }
    for (size_t n; error == 0 && (n = surplus(past, oldest_ms)) > 0;) {
        if (archive->volumes[0].last_revision > horizon) {
            *ret_wanted = archive->volumes[n - 1].last_revision;
            break;
        }
        error = oldest_retire(past, batch(past, oldest_ms, horizon), now_ms, oldest_ms);
        error = error == 0 ? quiet_sift(&past->quiet, now_ms, false) : error;
    }
    return error;
}

/* ---- Finding ---- */

struct search {
    uint64_t before; /* Moves to each version that is visited */
    bool gaps, is_over;
    archive_visit visit;
    void *context;
};

static int version_visit(void *context, const struct archive_change *version)
{
    struct search *search = context;
    const int result = search->gaps || version->until >= search->before
                           ? search->visit(search->context, version)
                           : 1;
    search->before = version->revision;
    search->is_over = result != 0;
    return result;
}

static int revision_take(void *context, const struct archive_change *version)
{
    *(uint64_t *)context = version->revision;
    return 1;
}

int past_versions(struct past *past, const void *key, size_t key_len, uint64_t before, bool gaps,
                  archive_visit visit, void *context)
{
    struct search search = {.before = before, .gaps = gaps, .visit = visit, .context = context};
    struct shelf *shelves[SHELVES] = {&past->replaced, past->quiet.kept, past->quiet.next};
    uint64_t places[SHELVES];
    for (size_t i = 0; i < SHELVES; i++) {
        places[i] = UINT64_MAX;
    }
    int error = archive_versions(&past->archive, key, key_len, before, version_visit, &search);
    while (error == 0 && !search.is_over) {
        uint64_t revisions[SHELVES] = {0};
        size_t newest = 0;
        for (size_t i = 0; i < SHELVES && error == 0; i++) {
            error = shelf_find(shelves[i], key, key_len, search.before, &places[i], revision_take,
                               &revisions[i]);
            newest = revisions[i] > revisions[newest] ? i : newest;
        }
        if (error != 0 || revisions[newest] == 0) {
            break;
        }
        error = shelf_find(shelves[newest], key, key_len, search.before, &places[newest],
                           version_visit, &search);
    }
    return error;
}
