/* Manages the list of periods (eras.h): the present one, then the closed ones, newest first.
 *
 * At a gap, eras_skip finishes all volumes, moves them into a new folder, and reopens everything.
 * If a crash interrupts the move, the next eras_open completes it.
 *
 * eras_trim shares the size limit:
 * 1. If the disk is short of space, it only deletes the oldest volume.
 * 2. Otherwise it trims each closed period to the room that the newer ones leave, and deletes
 *    periods that hold nothing useful.
 * 3. Then it trims the present period.
 */
#include "cluster/history/eras.h"

#include "cluster/history/away.h"
#include "cluster/history/folder.h"

#include <assert.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

/* Closed periods whose journals have expired keep the files that past_kept_bytes counts. Together
 * they get the size limit divided by this. */
#define QUIET_SHARE 5

struct era {
    struct past past; /* Must be the first field: pointers to it are cast back */
    char directory[PATH_MAX];
};

static int era_remove(struct past **link)
{
    assert(*link != NULL);
    struct era *era = (struct era *)*link;
    *link = era->past.older;
    int error = inventory_withdraw(era->past.archive.options.inventory);
    past_close(&era->past);
    if (error == 0) {
        error = history_folder_remove(era->directory);
    }
    free(era);
    return error;
}

static int smallest_remove(struct past *past)
{
    struct past **smallest = &past->older;
    for (struct past **link = smallest; *link != NULL; link = &(*link)->older) {
        smallest = past_bytes(*link) <= past_bytes(*smallest) ? link : smallest;
    }
    if (*smallest != NULL) {
        return era_remove(smallest);
    }
    return 0;
}

/* Opens a closed period, and inserts it into the list by its last revision. It is inserted even
 * after a failure, so that eras_close frees it. */
static int era_open(struct past *past, uint64_t number)
{
    struct archive_options options = past->archive.options;
    struct era *era = malloc(sizeof(*era));
    if (era == NULL) {
        return -ENOMEM;
    }
    snprintf(era->directory, sizeof(era->directory), HISTORY_ERA_PATH, options.directory,
             (unsigned long long)number);
    options.directory = era->directory;
    /* Only the present period watches the free disk space. */
    options.free_bytes_min = options.log_free_bytes_min = 0;
    int error = past_open(&era->past, &options);
    if (error == 0 && era->past.archive.writer.rows.n > 0) {
        error = archive_finish(&era->past.archive); /* A trim counts only finished volumes */
    }
    struct past **link = &past->older;
    while (*link != NULL && past_reach(*link) > past_reach(&era->past)) {
        link = &(*link)->older;
    }
    era->past.older = *link;
    *link = &era->past;
    return error;
}

int eras_adopt(struct past *past, uint64_t number)
{
    size_t n = 0;
    for (const struct past *era = past->older; era != NULL; era = era->older) {
        n++;
    }
    const int error = era_open(past, number);
    if (error != 0) {
        return error;
    }
    if (n >= PAST_ERAS_MAX) {
        return smallest_remove(past);
    }
    return 0;
}

/* Opens all periods. With `sets_aside`, first moves the present period's files into a new closed
 * period. `forgotten` is passed to away_settle. */
static int all_open(struct past *past, const struct archive_options *options, bool sets_aside,
                    uint64_t forgotten)
{
    uint64_t *numbers = NULL;
    size_t n = 0;
    *past = (struct past){.archive.folder = -1};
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
    error = away_settle(options->directory, options->command_type, forgotten);
    if (error != 0) {
        return error;
    }
    error = past_open(past, options);
    if (error != 0) {
        return error;
    }
    error = history_folder_eras(options->directory, &numbers, &n);
    for (size_t i = 0; i < n && error == 0; i++) {
        error = eras_adopt(past, numbers[i]);
    }
    free(numbers);
    return error;
}

int eras_open(struct past *past, const struct archive_options *options)
{
    /* Erasures older than the pending list cannot be repeated. At a start the list is still empty,
     * and its serial is 0. */
    const struct erasures *waiting = options->erasures;
    const uint64_t forgotten = waiting == NULL          ? UINT64_MAX
                               : waiting->first != NULL ? waiting->first->serial - 1
                                                        : waiting->serial;
    return all_open(past, options, history_folder_is_torn(options->directory), forgotten);
}

void eras_close(struct past *past)
{
    for (struct past *era; (era = past->older) != NULL; free(era)) {
        past->older = era->older;
        past_close(era);
    }
    past_close(past);
}

int eras_restart(struct past *past, const struct history_place *place)
{
    const bool has_begun = past->archive.writer.place.index != 0 || past->older != NULL;
    int error = 0;
    if (has_begun) {
        error = away_disown(past->archive.options.directory);
    }
    while (error == 0 && past->older != NULL) {
        error = era_remove(&past->older);
    }
    if (error != 0) {
        return error;
    }
    return past_restart(past, place);
}

/* Finishes the period's unfinished volumes, so that their indexes need no memory. */
static int volumes_finish(struct past *past)
{
    int error = 0;
    if (past->archive.writer.rows.n > 0) {
        error = archive_finish(&past->archive);
        if (error != 0) {
            return error;
        }
    }
    error = shelf_sync(&past->replaced, true);
    if (error != 0) {
        return error;
    }
    error = shelf_sync(past->origins.kept, true);
    if (error != 0) {
        return error;
    }
    return shelf_sync(past->quiet.kept, true);
}

int eras_skip(struct past *past, const struct history_place *place)
{
    const struct archive_options options = past->archive.options;
    struct tiers *tiers = past->tiers;
    int error = volumes_finish(past);
    if (error == 0 && (past->archive.n_volumes > 0 || past_kept_bytes(past) > 0)) {
        eras_close(past);
        *past = (struct past){.archive.folder = -1};
        /* A missing file may have returned since the start. Check it before the move separates it
         * from its mark. No erasure can be repeated, because no erasing_open follows. */
        if ((error = away_settle(options.directory, options.command_type, UINT64_MAX)) == 0) {
            error = all_open(past, &options, true, UINT64_MAX);
        }
        past->tiers = tiers;
    }
    if (error != 0) {
        return error;
    }
    return past_restart(past, place);
}

uint64_t eras_bytes(const struct past *past)
{
    uint64_t bytes = 0;
    for (; past != NULL; past = past->older) {
        bytes += past_bytes(past);
    }
    return bytes;
}

/* Frees disk space: deletes one volume of the oldest period, or that period if its journal is
 * empty. */
static int space_make(struct past *past)
{
    assert(past->older != NULL);
    struct past **link = &past->older;
    while ((*link)->older != NULL) {
        link = &(*link)->older;
    }
    if ((*link)->archive.n_volumes > 0) {
        return past_give_up_oldest(*link);
    }
    return era_remove(link);
}

/* Whether another closed period, such as a copy from a member, has all changes and replaced
 * versions of this one. */
static bool is_covered(const struct past *past, const struct past *era)
{
    for (const struct past *other = past->older; other != NULL; other = other->older) {
        if (other != era && past_reach(other) >= past_reach(era) &&
            archive_begin(&other->archive) <= archive_begin(&era->archive) &&
            past_complete(other) <= past_complete(era) &&
            (other->lacks <= archive_begin(&other->archive) || shelf_bytes(&era->replaced) == 0)) {
            return true;
        }
    }
    return false;
}

static int era_trim(const struct past *past, struct past *era, uint64_t now_ms)
{
    assert(era != past);
    uint64_t unused;
    int error = 0;
    if (is_covered(past, era)) {
        error = archive_remove_oldest(&era->archive, era->archive.n_volumes);
        if (error != 0) {
            return error;
        }
    }
    error = past_trim(era, now_ms, UINT64_MAX, &unused);
    if (error != 0) {
        return error;
    }
    if (era->archive.n_volumes == 0) {
        return shelf_expire(&era->replaced, UINT64_MAX);
    }
    return 0;
}

/* Trims each closed period to the room that the newer ones leave, and deletes those that hold
 * nothing useful. */
static int older_trim(struct past *past, uint64_t now_ms)
{
    uint64_t taken = past_bytes(past) + past->other_bytes;
    bool has_quiet = false;
    int error = 0;
    past->other_bytes = 0;
    for (struct past **link = &past->older, *era; error == 0 && (era = *link) != NULL;) {
        era->other_bytes = taken;
        if ((error = era_trim(past, era, now_ms)) != 0) {
            break;
        }
        const uint64_t bytes = past_bytes(era);
        if (era->archive.n_volumes > 0) {
            taken += bytes;
        } else if (past_kept_bytes(era) > 0 &&
                   (!has_quiet || /* The first with quiet keys stays, and is compacted */
                    past->other_bytes + bytes <= past->archive.options.bytes_max / QUIET_SHARE)) {
            past->other_bytes += bytes;
            has_quiet = has_quiet || quiet_bytes(&era->quiet) > 0;
        } else {
            error = era_remove(link);
            continue;
        }
        link = &era->older;
    }
    return error;
}

int eras_trim(struct past *past, uint64_t now_ms, uint64_t horizon, uint64_t *ret_wanted)
{
    const bool is_short = past->older != NULL && archive_room(&past->archive).is_short;
    *ret_wanted = 0;
    if (is_short && eras_bytes(past) > past->least_bytes) {
        return space_make(past);
    }
    if (!is_short) {
        const int error = older_trim(past, now_ms);
        if (error != 0) {
            return error;
        }
    }
    return past_trim(past, now_ms, horizon, ret_wanted);
}
