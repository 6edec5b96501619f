/* Finds the revision that the store had at a time: instant.h defines "early" and "late". In each
 * period it looks for the first late entry, and for the last early one:
 *
 * 1. Choose the volume by its earliest and latest time, which are in memory.
 * 2. Choose a stretch of that volume by volume->times. The first query fills that table, in steps,
 *    by reading the volume once.
 * 3. Read the entries of that stretch.
 *
 * If that leaves the revision open, it reads the timeline (timeline.h). The search does not rely on rising times. Damage fails the query.
 *
 * history.h defines the other terms.
 */
#include "base/number.h"
#include "history/history.h"
#include "history/step.h"
#include "history/versions/timeline.h"

#include <errno.h>

/* ---- Filling a volume's table of times ---- */

/* Appends the entries of `following` to `stretch`. */
static void stretch_join(struct volume_stretch *stretch, struct volume_stretch following)
{
    if (stretch->latest_ms == 0) {
        *stretch = following;
    } else if (following.latest_ms != 0) {
        stretch->earliest_ms = number_min(stretch->earliest_ms, following.earliest_ms);
        stretch->latest_ms = number_max(stretch->latest_ms, following.latest_ms);
    }
}

/* Doubles the size of the stretches, which frees the second half of the table. */
static void times_coarsen(struct volume_times *times)
{
    for (size_t i = 1; i < VOLUME_STRETCHES; i++) {
        const struct volume_stretch moved = times->stretches[i];
        times->stretches[i] = (struct volume_stretch){0};
        stretch_join(&times->stretches[i / 2], moved);
    }
    times->stretch_bytes *= 2;
}

/* Adds the entries that the table lacks. May return STEP_PAUSED. */
static int times_extend(struct volume_entry_reader *reader, struct volume *volume,
                        uint64_t until_ms)
{
    struct volume_times *times = &volume->times;
    if (times->stretch_bytes == 0) {
        times->stretch_bytes = BLOCK_BYTES;
        times->next = (struct volume_start){VOLUME_FIRST, volume->tree.revision};
    }
    while (times->next.position < volume->entries_end) {
        const int error = volume_entry_load(reader, volume, times->next.position);
        if (error != 0) {
            return error;
        }
        const struct timeline_stamp stamp = timeline_stamp_read(reader, times->next.before);
        while (times->next.position / times->stretch_bytes >= VOLUME_STRETCHES) {
            times_coarsen(times);
        }
        stretch_join(&times->stretches[times->next.position / times->stretch_bytes],
                     (struct volume_stretch){times->next, stamp.time_ms, stamp.time_ms});
        times->next = (struct volume_start){reader->end, stamp.revision};
        if (times->next.position < volume->entries_end && step_is_over(until_ms)) {
            return STEP_PAUSED;
        }
    }
    return 0;
}

/* ---- Searching ---- */

enum side { SIDE_EARLY, SIDE_LATE };

struct search {
    enum side side; /* Which entry is wanted: the last early one, or the first late one */
    uint64_t time_ms;
    uint64_t until_ms;
    bool is_found;
    bool
        is_reached; /* An entry has had exactly that time, so any other time is late from here on */
    uint64_t revision; /* As in struct history_instant */
};

/* Whether the search must look at entries with these extreme times. */
static bool has_side(const struct search *search, uint64_t earliest_ms, uint64_t latest_ms)
{
    if (latest_ms == 0) {
        return false;
    }
    if (search->side == SIDE_LATE) {
        return latest_ms >= search->time_ms || search->is_reached;
    }
    return earliest_ms <= search->time_ms;
}

/* Looks at the next entry in the order of the log. Returns true if the later ones do not matter. */
static bool stamp_take(struct search *search, struct timeline_stamp stamp)
{
    if (!has_side(search, stamp.time_ms, stamp.time_ms)) {
        return false;
    }
    if (search->side == SIDE_LATE && stamp.time_ms == search->time_ms) {
        search->is_reached = true;
        return false;
    }
    search->is_found = true;
    search->revision = search->side == SIDE_LATE ? stamp.before : stamp.revision;
    return search->side == SIDE_LATE;
}

/* Returns which of n items in the order of the log the search visits in its round `round`. */
static size_t place_of(const struct search *search, size_t round, size_t n)
{
    return search->side == SIDE_LATE ? round : n - 1 - round;
}

static int stretch_search(struct search *search, struct volume_entry_reader *reader,
                          const struct volume *volume, size_t i)
{
    const struct volume_times *times = &volume->times;
    const uint64_t end = number_min((i + 1) * times->stretch_bytes, times->next.position);
    for (struct volume_start at = times->stretches[i].start; at.position < end;) {
        const int error = volume_entry_load(reader, volume, at.position);
        if (error != 0) {
            return error;
        }
        const struct timeline_stamp stamp = timeline_stamp_read(reader, at.before);
        if (stamp_take(search, stamp)) {
            break;
        }
        at = (struct volume_start){reader->end, stamp.revision};
    }
    return 0;
}

/* Searches a volume whose file is open. May return STEP_PAUSED. */
static int volume_search(struct search *search, struct volume_entry_reader *reader,
                         struct volume *volume)
{
    int error = times_extend(reader, volume, search->until_ms);
    if (error == 0 && volume->times.next.before != volume->last_revision) {
        return -ENODATA; /* Entries are lost, so the revisions of the others cannot be counted */
    }
    for (size_t round = 0; round < VOLUME_STRETCHES && error == 0 && !search->is_found; round++) {
        const size_t i = place_of(search, round, VOLUME_STRETCHES);
        const struct volume_stretch *stretch = &volume->times.stretches[i];
        if (has_side(search, stretch->earliest_ms, stretch->latest_ms)) {
            error = stretch_search(search, reader, volume, i);
        }
    }
    return error;
}

static int journal_search(struct search *search, struct volume_series *journal)
{
    const size_t n = journal->n_volumes + 1;
    int error = 0;
    for (size_t round = 0; round < n && error == 0 && !search->is_found; round++) {
        const size_t i = place_of(search, round, n);
        struct volume *volume = volume_series_at(journal, i);
        if (!has_side(search, volume->first_ms, volume->last_ms)) {
            continue;
        }
        error = volume_series_file_open(journal, i);
        if (error == 0) {
            error = volume_search(search, &journal->reader, volume);
        }
        volume_series_file_release(journal, i);
        (void)volume_doubt(volume, error);
    }
    return error;
}

/* A query, and what all sources so far have shown. */
struct bounds {
    uint64_t time_ms;
    uint64_t revision; /* The present one */
    uint64_t early, late;
    bool has_early;
};

static void bounds_narrow(struct bounds *bounds, const struct search *early,
                          const struct search *late)
{
    if (early->is_found) {
        bounds->has_early = true;
        bounds->early = number_max(bounds->early, number_min(early->revision, bounds->revision));
    }
    if (late->is_found) {
        bounds->late = number_min(bounds->late, late->revision);
    }
}

static bool run_search(void *context, struct timeline_reader *run)
{
    struct bounds *bounds = context;
    struct search early = {.side = SIDE_EARLY, .time_ms = bounds->time_ms};
    struct search late = {.side = SIDE_LATE, .time_ms = bounds->time_ms};

    while (timeline_next(run)) {
        (void)stamp_take(&early, run->stamp);
        if (!late.is_found) {
            (void)stamp_take(&late, run->stamp);
        }
    }
    bounds_narrow(bounds, &early, &late);
    return early.is_found;
}

int history_instant_find(struct period *present, struct history_instant *instant, uint64_t revision,
                         uint64_t until_ms)
{
    struct bounds bounds = {.time_ms = instant->when.value, .revision = revision, .late = revision};
    int error = 0;

    for (struct period *period = present; period != NULL && error == 0; period = period->older) {
        struct search early = {.side = SIDE_EARLY, .time_ms = bounds.time_ms, .until_ms = until_ms};
        struct search late = {.side = SIDE_LATE, .time_ms = bounds.time_ms, .until_ms = until_ms};
        error = journal_search(&early, &period->journal);
        if (error == 0) {
            error = journal_search(&late, &period->journal);
        }
        bounds_narrow(&bounds, &early, &late);
    }
    for (struct period *period = present; period != NULL && error == 0; period = period->older) {
        if (bounds.early < bounds.late) {
            error = timeline_visit(period, run_search, &bounds);
        }
    }
    /* Between a backup and its restore, this store has made no change. */
    for (const struct period *period = present; period != NULL; period = period->older) {
        if (bounds.has_early && bounds.early == period_end(period) && bounds.early < bounds.late &&
            bounds.late <= period->resumes) {
            bounds.early = bounds.late;
        }
    }
    instant->early = bounds.early;
    instant->late = bounds.late;
    return error;
}
