/* See past.h. */
#include "history/past.h"

#include <errno.h>

#define QUIET_SHARE  8
#define QUIET_FACTOR UINT64_C(10)
/* A version does not leave sooner for one of its own shelf. In a flood, all would be copied and none would stay. */
#define QUIET_STAY_MS 10000

int past_open(struct past *past, const struct archive_options *options)
{
    static const char *const names[PAST_SHELVES] = {"replaced", "quiet-1", "quiet-2", "quiet-3",
                                                    "quiet-4"};
    *past = (struct past){0};
    int error = archive_open(&past->archive, options);
    for (size_t i = 0; i < PAST_SHELVES && error == 0; i++) {
        struct archive_options own = *options;
        own.bytes_max /= i == PAST_REPLACED ? 1 : QUIET_SHARE;
        error = shelf_open(&past->shelves[i], &own, names[i]);
    }
    return error;
}

void past_close(struct past *past)
{
    archive_close(&past->archive);
    for (size_t i = 0; i < PAST_SHELVES; i++) {
        shelf_close(&past->shelves[i]);
    }
}

/* The shelves from `first` on. */
static int shelves_expire(struct past *past, size_t first, uint64_t stamp_max)
{
    int error = 0;
    for (size_t i = first; i < PAST_SHELVES && error == 0; i++) {
        error = shelf_expire(&past->shelves[i], stamp_max);
    }
    return error;
}

static uint64_t shelves_bytes(const struct past *past, size_t first)
{
    uint64_t bytes = 0;
    for (size_t i = first; i < PAST_SHELVES; i++) {
        bytes += shelf_bytes(&past->shelves[i]);
    }
    return bytes;
}

int past_restart(struct past *past, const struct history_place *place)
{
    const int error = shelves_expire(past, 0, UINT64_MAX);
    past->overflow = 0;
    return error == 0 ? archive_restart(&past->archive, place) : error;
}

uint64_t past_bytes(const struct past *past)
{
    return archive_bytes(&past->archive) + shelves_bytes(past, 0);
}

/* ---- Keeping ---- */

int past_keep_replaced(struct past *past, const struct archive_change *version)
{
    return shelf_add(&past->shelves[PAST_REPLACED], version, version->until);
}

/* The first shelf is for keys that, since they were made, had at most one write for each span of the archive. The
 * second one is for those with too few writes to tell. The third one allows QUIET_FACTOR times either. The last one
 * also has deletes, and short-lived keys: locks and jobs seem quiet, since each delete resets their count. */
static size_t quiet_shelf_of(const struct past *past, const struct archive_change *version,
                             uint64_t n_later, bool is_deleted)
{
    const struct outcome_put *put = &version->entry.put;
    const uint64_t writes = put->version + n_later;
    const uint64_t present = past->archive.writer.place.revision;
    const uint64_t span = present - archive_begin(&past->archive);
    if (put->version == 0 || (is_deleted && present - put->created < 2 * span)) {
        return PAST_QUIET + 3;
    }
    const uint64_t interval = (present - put->created) / writes;
    if (interval >= span) {
        return PAST_QUIET;
    }
    if (writes <= PAST_QUIET_VERSIONS) {
        return PAST_QUIET + 1;
    }
    return interval > span / QUIET_FACTOR || writes <= QUIET_FACTOR * PAST_QUIET_VERSIONS
               ? PAST_QUIET + 2
               : PAST_QUIET + 3;
}

int past_keep_quiet(struct past *past, const struct archive_change *version, uint64_t n_later,
                    bool is_deleted, uint64_t ended_ms)
{
    const size_t own = quiet_shelf_of(past, version, n_later, is_deleted);
    const uint64_t most = past->archive.options.bytes_max / QUIET_SHARE;
    const uint64_t bytes = version->key_len + version->entry.op.value_len;
    const uint64_t quieter = shelves_bytes(past, PAST_QUIET) - shelves_bytes(past, own);
    /* With less room than a volume takes, the shelf would be emptied again and again. */
    if (quieter + bytes + most / ARCHIVE_PARTS > most) {
        return 0;
    }
    int error = 0;
    for (size_t i = PAST_SHELVES; i-- > own;) {
        while (error == 0 && shelves_bytes(past, PAST_QUIET) + bytes > most &&
               shelf_bytes(&past->shelves[i]) > 0) {
            if (i == own && ended_ms < shelf_oldest_stamp(&past->shelves[i]) + QUIET_STAY_MS) {
                return 0;
            }
            error = shelf_shrink(&past->shelves[i]);
        }
    }
    return error == 0 ? shelf_add(&past->shelves[own], version, ended_ms) : error;
}

int past_sync(struct past *past)
{
    int error = 0;
    for (size_t i = 0; i < PAST_SHELVES && error == 0; i++) {
        error = shelf_sync(&past->shelves[i], false);
    }
    return error;
}

/* ---- Removing ---- */

/* The shelves are durable before the volume goes. Damage costs versions, and must not keep the volume. */
static int oldest_retire(struct past *past, uint64_t oldest_ms)
{
    int error = past_retire(past, oldest_ms);
    error =
        error == 0 || error == -EBADMSG ? shelf_sync(&past->shelves[PAST_REPLACED], true) : error;
    error = error == 0 ? past_sync(past) : error;
    error = error == 0 ? archive_remove_oldest(&past->archive) : error;
    return error == 0 ? shelf_expire(&past->shelves[PAST_REPLACED], archive_begin(&past->archive))
                      : error;
}

/* Nothing is copied then. One volume at a time: the disk may be short for a moment. */
static int space_make(struct past *past)
{
    struct archive *archive = &past->archive;
    if (shelves_bytes(past, PAST_QUIET) > 0) {
        return shelves_expire(past, PAST_QUIET, UINT64_MAX);
    }
    if (archive->n_volumes == 0) {
        return shelves_bytes(past, 0) > 0 ? shelves_expire(past, 0, UINT64_MAX) : -ENOSPC;
    }
    const int error = archive_remove_oldest(archive);
    return error == 0 ? shelf_expire(&past->shelves[PAST_REPLACED], archive_begin(archive)) : error;
}

/* How many of the archive's finished volumes are to go. */
static size_t surplus(const struct past *past, uint64_t oldest_ms)
{
    const struct archive *archive = &past->archive;
    size_t n = archive_surplus(archive, oldest_ms, shelves_bytes(past, 0));
    while (n < archive->n_volumes && archive->volumes[n].tree.revision < past->overflow) {
        n++;
    }
    return n;
}

/* Whether the volume that is being written is to go, too. Replaced versions go only with their changes. The newest
 * changes may be undone while those alone fit. */
static bool is_crowded(const struct past *past)
{
    const struct archive *archive = &past->archive;
    return archive->writer.rows.n > 0 &&
           (archive->writer.volume.tree.revision < past->overflow ||
            (archive->n_volumes == 0 &&
             shelf_bytes(&past->shelves[PAST_REPLACED]) > archive->options.bytes_max));
}

int past_trim(struct past *past, uint64_t now_ms, uint64_t horizon, uint64_t *ret_wanted)
{
    struct archive *archive = &past->archive;
    const struct archive_options *options = &archive->options;
    const uint64_t oldest_ms = now_ms > options->age_ms_max ? now_ms - options->age_ms_max : 0;
    *ret_wanted = 0;
    int error = shelves_expire(past, PAST_QUIET, oldest_ms);
    for (size_t i = PAST_QUIET; i < PAST_SHELVES && error == 0; i++) {
        struct shelf *shelf = &past->shelves[i];
        error = shelf_sync(shelf, shelf->is_open && archive_is_aged(&shelf->archive, now_ms));
    }
    if (error == 0 && archive_disk_is_short(archive)) {
        return space_make(past);
    }
    if (error == 0 && (is_crowded(past) || archive_is_aged(archive, now_ms))) {
        error = archive_finish(archive);
    }
    for (size_t n; error == 0 && (n = surplus(past, oldest_ms)) > 0;) {
        if (archive->volumes[0].last_revision > horizon) {
            *ret_wanted = archive->volumes[n - 1].last_revision;
            break;
        }
        error = oldest_retire(past, oldest_ms);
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
    uint64_t places[PAST_SHELVES];
    for (size_t i = 0; i < PAST_SHELVES; i++) {
        places[i] = UINT64_MAX;
    }
    int error = archive_versions(&past->archive, key, key_len, before, version_visit, &search);
    while (error == 0 && !search.is_over) {
        uint64_t revisions[PAST_SHELVES] = {0};
        size_t newest = 0;
        for (size_t i = 0; i < PAST_SHELVES && error == 0; i++) {
            error = shelf_find(&past->shelves[i], key, key_len, search.before, &places[i],
                               revision_take, &revisions[i]);
            newest = revisions[i] > revisions[newest] ? i : newest;
        }
        if (error != 0 || revisions[newest] == 0) {
            break;
        }
        error = shelf_find(&past->shelves[newest], key, key_len, search.before, &places[newest],
                           version_visit, &search);
    }
    return error;
}
