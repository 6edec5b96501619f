/* Manages the list of periods (period_list.h): the present one, then the closed ones, newest first.
 *
 * At a gap, period_list_skip finishes all volumes, moves them into a new folder, and reopens
 * everything. If a crash interrupts the move, the next period_list_open completes it.
 *
 * period_list_trim shares the size limit:
 * 1. If the disk is short of space, it only deletes the oldest volume.
 * 2. Otherwise it trims each closed period to the room that the newer ones leave, and deletes
 *    periods that hold nothing useful.
 * 3. Then it trims the present period.
 * A trim that has paused goes on in the period where it was.
 *
 * history.h defines the terms.
 */
#include "history/period_list.h"

#include "base/container.h"
#include "history/folder.h"
#include "history/upkeep/missing_files.h"
#include "history/upkeep/retire.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>

/* A closed period whose journal has expired still holds old versions of quiet keys, authorship and
 * a summary of deletes. Together these periods get the size limit divided by this. */
#define QUIET_SHARE 5

struct closed_period {
    struct period period;
    struct file_path directory;
};

static void one_close(struct period *period)
{
    retire_abandon(period);
    period_close(period);
}

static int closed_period_remove(struct period **link)
{
    assert(*link != NULL);
    struct closed_period *closed = container_of(*link, struct closed_period, period);
    *link = closed->period.older;
    int error = inventory_withdraw(closed->period.journal.options.inventory);
    one_close(&closed->period);
    if (error == 0) {
        error = history_folder_remove(closed->directory.text);
    }
    free(closed);
    return error;
}

static int smallest_remove(struct period *period)
{
    struct period **smallest = &period->older;
    for (struct period **link = smallest; *link != NULL; link = &(*link)->older) {
        smallest = period_bytes(*link) <= period_bytes(*smallest) ? link : smallest;
    }
    if (*smallest != NULL) {
        return closed_period_remove(smallest);
    }
    return 0;
}

/* Opens a closed period, and inserts it into the list by its last revision. It is inserted even
 * after a failure, so that period_list_close frees it. */
static int closed_period_open(struct period *period, uint64_t number)
{
    struct volume_series_options options = period->journal.options;
    struct closed_period *closed = malloc(sizeof(*closed));
    if (closed == NULL) {
        return -ENOMEM;
    }
    closed->directory = history_folder_period(options.directory, number);
    options.directory = closed->directory.text;
    /* Only the present period watches the free disk space. */
    options.free_bytes_min = options.log_free_bytes_min = 0;
    int error = period_open(&closed->period, &options);
    if (error == 0 && closed->period.journal.writer.rows.n > 0) {
        /* Finish the newest volume, so that trimming can delete it like the others. */
        error = volume_series_finish(&closed->period.journal);
    }
    struct period **link = &period->older;
    while (*link != NULL && period_reach(*link) > period_reach(&closed->period)) {
        link = &(*link)->older;
    }
    closed->period.older = *link;
    *link = &closed->period;
    return error;
}

int period_list_adopt(struct period *period, uint64_t number)
{
    size_t n = 0;
    for (const struct period *closed = period->older; closed != NULL; closed = closed->older) {
        n++;
    }
    const int error = closed_period_open(period, number);
    if (error != 0) {
        return error;
    }
    if (n >= PERIODS_CLOSED_MAX) {
        return smallest_remove(period);
    }
    return 0;
}

/* Opens all periods. With `sets_aside`, first moves the present period's files into a new closed
 * period. `forgotten` is passed to missing_files_reconcile. */
static int all_open(struct period *period, const struct volume_series_options *options,
                    bool sets_aside, uint64_t forgotten)
{
    uint64_t *numbers = NULL;
    size_t n = 0;
    *period = (struct period){.journal.folder = -1};
    int error;
    if (sets_aside) {
        error = inventory_withdraw(options->inventory);
        if (error != 0) {
            return error;
        }
        error = history_folder_set_aside(options->directory);
        if (error != 0) {
            return error;
        }
    }
    error = missing_files_reconcile(options->directory, options->command_type, forgotten);
    if (error != 0) {
        return error;
    }
    error = period_open(period, options);
    if (error != 0) {
        return error;
    }
    error = history_folder_periods(options->directory, &numbers, &n);
    for (size_t i = 0; i < n && error == 0; i++) {
        error = period_list_adopt(period, numbers[i]);
    }
    free(numbers);
    return error;
}

int period_list_open(struct period *period, const struct volume_series_options *options)
{
    /* If a missing file has been put back, the erasures (commands that remove old values) that it
     * has missed must be repeated. That is impossible for erasures older than the list of pending
     * ones. When the node starts, that list is still empty, and its serial number is 0. */
    const struct erasures *waiting = options->erasures;
    const uint64_t forgotten = waiting == NULL          ? UINT64_MAX
                               : waiting->first != NULL ? waiting->first->serial - 1
                                                        : waiting->serial;
    return all_open(period, options, history_folder_is_torn(options->directory), forgotten);
}

void period_list_close(struct period *period)
{
    for (struct period *closed; (closed = period->older) != NULL;) {
        period->older = closed->older;
        one_close(closed);
        free(container_of(closed, struct closed_period, period));
    }
    one_close(period);
}

int period_list_restart(struct period *period, const struct history_place *place)
{
    const bool has_begun = period->journal.writer.place.index != 0 || period->older != NULL;
    retire_abandon(period);
    int error = 0;
    if (has_begun) {
        error = missing_files_abandon(period->journal.options.directory);
    }
    while (error == 0 && period->older != NULL) {
        error = closed_period_remove(&period->older);
    }
    if (error != 0) {
        return error;
    }
    return period_restart(period, place);
}

/* Finishes the period's unfinished volumes, so that their indexes need no memory. */
static int volumes_finish(struct period *period)
{
    int error = 0;
    if (period->journal.writer.rows.n > 0) {
        error = volume_series_finish(&period->journal);
        if (error != 0) {
            return error;
        }
    }
    error = version_store_sync(&period->replaced, true);
    if (error != 0) {
        return error;
    }
    error = version_store_sync(period->authorship.kept, true);
    if (error != 0) {
        return error;
    }
    return version_store_sync(period->quiet.kept, true);
}

int period_list_skip(struct period *period, const struct history_place *place)
{
    const struct volume_series_options options = period->journal.options;
    struct tiers *tiers = period->tiers;
    retire_abandon(period);
    int error = volumes_finish(period);
    if (error == 0 && (period->journal.n_volumes > 0 || period_kept_bytes(period) > 0)) {
        period_list_close(period);
        *period = (struct period){.journal.folder = -1};
        /* A missing file may have been put back since the node started. Check it now, before moving
         * the volumes separates it from the marker that records its absence (missing_files.h).
         * UINT64_MAX says that erasures of old values which the file has missed cannot be repeated,
         * because the progress of erasing is not read from disk again here. */
        if ((error = missing_files_reconcile(options.directory, options.command_type,
                                             UINT64_MAX)) == 0) {
            error = all_open(period, &options, true, UINT64_MAX);
        }
        period->tiers = tiers;
    }
    if (error != 0) {
        return error;
    }
    return period_restart(period, place);
}

uint64_t period_list_bytes(const struct period *period)
{
    uint64_t bytes = 0;
    for (; period != NULL; period = period->older) {
        bytes += period_bytes(period);
    }
    return bytes;
}

/* Frees disk space: deletes one volume of the oldest period, or that period if its journal is
 * empty. */
static int space_make(struct period *period)
{
    assert(period->older != NULL);
    struct period **link = &period->older;
    while ((*link)->older != NULL) {
        link = &(*link)->older;
    }
    if ((*link)->journal.n_volumes > 0) {
        return period_give_up_oldest(*link);
    }
    return closed_period_remove(link);
}

/* Whether another closed period, such as a copy from a member, has all changes and replaced
 * versions of this one. */
static bool is_covered(const struct period *period, const struct period *closed)
{
    for (const struct period *other = period->older; other != NULL; other = other->older) {
        if (other != closed && period_reach(other) >= period_reach(closed) &&
            volume_series_begin(&other->journal) <= volume_series_begin(&closed->journal) &&
            period_complete_after(other) <= period_complete_after(closed) &&
            (other->incomplete_upto <= volume_series_begin(&other->journal) ||
             version_store_bytes(&closed->replaced) == 0)) {
            return true;
        }
    }
    return false;
}

static int closed_period_trim(const struct period *period, struct period *closed, uint64_t now_ms,
                              uint64_t until_ms)
{
    assert(closed != period);
    if (closed->retirement == NULL && is_covered(period, closed)) {
        const int error = volume_series_drop_oldest(&closed->journal, closed->journal.n_volumes);
        if (error != 0) {
            return error;
        }
    }
    uint64_t unused;
    int result = period_trim(closed, now_ms, UINT64_MAX, until_ms, &unused);
    if (result == 0 && closed->journal.n_volumes == 0) {
        result = version_store_expire_step(&closed->replaced, UINT64_MAX, until_ms);
    }
    return result;
}

/* Returns the period in which a trim has paused, or NULL. */
static const struct period *paused_find(const struct period *period)
{
    while (period != NULL && !period->is_trimming) {
        period = period->older;
    }
    return period;
}

/* Trims each closed period to the room that the newer ones leave, and deletes those that hold
 * nothing useful. */
static int older_trim(struct period *period, uint64_t now_ms, uint64_t until_ms)
{
    const struct period *paused = paused_find(period->older);
    uint64_t taken = period_bytes(period) + period->other_bytes, other_bytes = 0;
    bool has_quiet = false;
    for (struct period **link = &period->older, *closed; (closed = *link) != NULL;) {
        closed->other_bytes = taken;
        if (paused == NULL || paused == closed) {
            paused = NULL;
            const int result = closed_period_trim(period, closed, now_ms, until_ms);
            if (result != 0) {
                return result;
            }
        }
        const uint64_t bytes = period_bytes(closed);
        if (closed->journal.n_volumes > 0) {
            taken += bytes;
        } else if (period_kept_bytes(closed) > 0 &&
                   (!has_quiet || /* Keep the newest period with quiet keys at any size */
                    other_bytes + bytes <= period->journal.options.bytes_max / QUIET_SHARE)) {
            other_bytes += bytes;
            has_quiet = has_quiet || quiet_bytes(&closed->quiet) > 0;
        } else {
            const int error = closed_period_remove(link);
            if (error != 0) {
                return error;
            }
            continue;
        }
        link = &closed->older;
    }
    period->other_bytes = other_bytes;
    return 0;
}

/* A period whose journal has expired keeps its quiet keys, and so takes room from the newer ones,
 * which were trimmed before it. They are then trimmed again. */
static int older_settle(struct period *period, uint64_t now_ms, uint64_t until_ms)
{
    uint64_t other_bytes;
    int result;
    do {
        other_bytes = period->other_bytes;
        result = older_trim(period, now_ms, until_ms);
    } while (result == 0 && period->other_bytes > other_bytes);
    return result;
}

int period_list_trim(struct period *period, uint64_t now_ms, uint64_t report_limit,
                     uint64_t until_ms, uint64_t *ret_wanted)
{
    const bool is_short =
        period->older != NULL && volume_series_disk_room(&period->journal).is_short;
    *ret_wanted = 0;
    if (is_short) {
        for (struct period *closed = period->older; closed != NULL; closed = closed->older) {
            retire_abandon(closed);
        }
    }
    if (is_short && period_list_bytes(period) > period->least_bytes) {
        retire_abandon(period);
        return space_make(period);
    }
    if (!is_short && !period->is_trimming) {
        const int result = older_settle(period, now_ms, until_ms);
        if (result != 0) {
            return result;
        }
    }
    return period_trim(period, now_ms, report_limit, until_ms, ret_wanted);
}

bool period_list_is_retiring(const struct period *period)
{
    while (period != NULL && period->retirement == NULL) {
        period = period->older;
    }
    return period != NULL;
}
