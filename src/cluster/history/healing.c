/* Reports damage in the history, and decides how it is repaired. healing.h lists the states of a
 * volume.
 *
 * 1. At an opening, compare the files with the inventory, and report those that are missing.
 * 2. After each job, log newly damaged volumes, and schedule retries for lost entries.
 * 3. Once in each scrub pass, verify the small files. Write a damaged number again, and delete a
 *    damaged summary of deletes.
 *
 * A loss that patches cannot repair sets `wants_copy`.
 */
#include "cluster/history/healing.h"

#include "base/clock.h"
#include "base/damage_site.h"
#include "base/number.h"
#include "cluster/history/away.h"
#include "cluster/history/ends.h"
#include "cluster/history/eras.h"
#include "cluster/history/notes.h"
#include "runtime/log.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>

#define PAUSE_MS_MIN 2000
#define PAUSE_MS_MAX 600000

static void damage_tell(struct healing *healing, const char *directory, const char *name,
                        struct damage_site site)
{
    char event[160];
    snprintf(event, sizeof(event), "a file of the history is damaged%s", site.text);
    log_error(event, LOG_TEXT("directory", directory), LOG_TEXT("file", name));
    healing->damages_total++;
}

static void volume_tell(struct healing *healing, const struct past_volume *at,
                        struct damage_site site)
{
    char name[32];
    snprintf(name, sizeof(name), VOLUME_NAME, (unsigned long long)at->volume->number);
    damage_tell(healing, at->archive->options.directory, name, site);
}

void healing_loss_note(struct healing *healing, const struct past *present)
{
    healing->n_losses++;
    healing->loss_revision = past_end(present);
}

static void copy_want(struct healing *healing, const struct past *present, const char *directory,
                      struct damage_site site)
{
    char event[160];
    snprintf(event, sizeof(event),
             "damage has cost the history versions: it is copied again if a member has them%s",
             site.text);
    log_warning(event, LOG_TEXT("directory", directory));
    healing_loss_note(healing, present);
    healing->wants_copy = true;
}

/* Records that the period is incomplete, so that it no longer claims to have the contents of the
 * missing files. */
static int promises_reduce(struct past *past, const struct inventory_gap *gap)
{
    const char *name = gap->row.name;
    const bool is_archive = name[0] == '\0';
    int error = 0;
    if (is_archive || strcmp(name, history_parts[PART_REPLACED]) == 0 ||
        strcmp(name, "/" NOTE_LACKS) == 0) {
        error = past_lack(past, past_end(past));
    }
    if (!is_archive || !gap->has_last || past->resumes == 0) {
        return error;
    }
    past->resumes = 0;
    if (error != 0) {
        return error;
    }
    return note_write(past->archive.options.directory, NOTE_RESUMES, 0);
}

/* Logs and counts the missing files of one inventory row. Asks for a copy of the history, unless
 * only the journal's end is missing. */
static int gap_tell(struct healing *healing, struct past *present, const struct inventory_gap *gap)
{
    const struct inventory_row *row = &gap->row;
    char directory[PATH_MAX], name[64];
    snprintf(directory, sizeof(directory), "%s%s", present->archive.options.directory, row->past);
    struct past *past = present;
    while (past != NULL && strcmp(past->archive.options.directory, directory) != 0) {
        past = past->older;
    }
    if (gap->is_marked && past != NULL && archive_volume(&past->archive, 0)->number <= row->first) {
        return 0; /* The journal has gone on without a gap in its changes */
    }
    snprintf(name, sizeof(name), "%s/" VOLUME_NAME, row->name, (unsigned long long)gap->first);
    log_error("a file of the history is missing", LOG_TEXT("directory", directory),
              LOG_TEXT("file", (gap->first != 0 ? name : row->name) + 1), LOG_U64("files", gap->n));
    healing->damages_total++;
    const bool is_cut = past == present && row->name[0] == '\0' && gap->has_last && !gap->has_later;
    healing->has_cut |= is_cut;
    if (is_cut && gap->first + gap->n > row->last) {
        /* Only the journal's end is missing, so the remaining volumes are complete. */
        return 0;
    }
    copy_want(healing, present, directory, (struct damage_site){""});
    if (past == NULL) {
        return 0;
    }
    const int error = promises_reduce(past, gap);
    /* A full disk is no failure here: a trim makes room, and the scrubber writes the numbers later.
     */
    return error == -ENOSPC ? 0 : error;
}

int healing_open(struct healing *healing, struct past *present,
                 const struct archive_options *options)
{
    struct inventory_missing missing;
    *present = (struct past){.archive.folder = -1};
    int error = inventory_open(options->inventory, options->directory, &missing);
    for (size_t i = 0; i < missing.n && error == 0; i++) {
        error = away_mark(options->directory, &missing.gaps[i].row);
    }
    if (error != 0) {
        return error;
    }
    error = eras_open(present, options);
    if (error != 0) {
        return error;
    }
    if (missing.is_damaged) {
        damage_tell(healing, options->directory, HISTORY_INVENTORY_NAME, missing.damage_site);
    }
    for (size_t i = 0; i < missing.n && error == 0; i++) {
        error = gap_tell(healing, present, &missing.gaps[i]);
    }
    if (error != 0) {
        return error;
    }
    /* Delete the inventory, so that each finding counts once even if a failing history is reopened
     * many times. */
    if (missing.n > 0 || missing.is_damaged) {
        return inventory_withdraw(options->inventory);
    }
    return 0;
}

/* Reports that a folder's newest volume was cut at damage, or that the folder has lost volumes.
 * `at` is that newest volume. */
static int folder_survey(struct healing *healing, const struct past *present,
                         const struct past_volume *at)
{
    struct archive *archive = at->archive;
    if (archive->writer.has_cut) {
        volume_tell(healing, at, archive->writer.cut_site);
        if (archive == &present->archive) {
            healing->has_cut = true;
        } else {
            archive->has_lost = true;
            archive->loss_site = archive->writer.cut_site;
        }
        archive->writer.has_cut = false;
    }
    if (!archive->has_lost) {
        return 0;
    }
    copy_want(healing, present, archive->options.directory, archive->loss_site);
    archive->has_lost = false;
    /* A loss from a volume known as damaged is counted already. */
    healing->damages_total += healing->n_volumes == 0;
    if (at->part <= PART_REPLACED) {
        return past_lack(at->past, past_end(at->past));
    }
    return 0;
}

int healing_survey(struct healing *healing, struct past *present, uint64_t now_ms)
{
    const bool retries = healing->retry_at_ms != 0 && now_ms >= healing->retry_at_ms;
    uint64_t n_volumes = 0, lost = 0, begin = UINT64_MAX;
    int error = 0;
    healing->has_doubt = false;
    for (struct past_volume at = {0}; error == 0 && past_volume_next(present, &at);) {
        struct volume *volume = at.volume;
        if (volume->health >= VOLUME_DAMAGED && !volume->is_told) {
            volume_tell(healing, &at, volume->damage_site);
            volume->is_told = true;
        }
        if (retries && volume->health == VOLUME_LOST && volume->sweep == VOLUME_CLEAN) {
            volume->sweep = VOLUME_SUSPECT;
        }
        n_volumes += volume->health >= VOLUME_DAMAGED;
        healing->has_doubt |= volume->health == VOLUME_DOUBTED;
        lost = volume->lost > lost ? volume->lost : lost;
        begin = number_least(begin, archive_begin(&at.past->archive));
        if (at.i == at.archive->n_volumes) {
            error = folder_survey(healing, present, &at);
        }
    }
    if (lost > present->lost) {
        log_error("changes of the history are lost unless a member that has them comes back",
                  LOG_U64("upto", lost));
    }
    if (n_volumes < healing->n_volumes) {
        log_info("a damaged file of the history is repaired or gone", LOG_U64("left", n_volumes));
    }
    if (lost == 0) {
        healing->retry_at_ms = healing->pause_ms = 0;
    } else if (retries || healing->retry_at_ms == 0) {
        healing->pause_ms = number_least(2 * healing->pause_ms + PAUSE_MS_MIN, PAUSE_MS_MAX);
        healing->retry_at_ms = now_ms + healing->pause_ms;
    }
    healing->n_losses = begin > healing->loss_revision ? 0 : healing->n_losses;
    healing->n_volumes = n_volumes;
    present->lost = lost;
    return error;
}

int healing_note_check(struct healing *healing, const char *directory, const char *name,
                       uint64_t number)
{
    uint64_t stored = number;
    int error = note_read(directory, name, ~number, &stored);
    if (error == 0 && stored != number) {
        error = DAMAGE_FOUND(-EBADMSG);
    }
    if (!volume_is_damage(error)) {
        return 0;
    }
    damage_tell(healing, directory, name, volume_damage_site(error));
    return note_write(directory, name, number);
}

static bool ends_stay_unreadable(struct healing *healing, const struct past *present)
{
    bool has_failed = false;
    for (const struct past *past = present; past != NULL && !has_failed; past = past->older) {
        has_failed = ends_check(past) == -EIO;
    }
    return read_failures_note(&healing->ends_failures, has_failed, clock_now_ms());
}

int healing_files_check(struct healing *healing, struct past *present)
{
    const bool has_bad_sector = ends_stay_unreadable(healing, present);
    int error = 0;
    for (struct past *past = present; past != NULL && error == 0; past = past->older) {
        const char *directory = past->archive.options.directory;
        const int found = ends_check(past);
        if (found == -EBADMSG || (found == -EIO && has_bad_sector)) {
            damage_tell(healing, directory, HISTORY_ENDS_NAME, volume_damage_site(found));
            healing_loss_note(healing, present);
            healing->wants_copy = true;
            error = ends_remove(past);
        }
        if (error != 0) {
            return error;
        }
        error = healing_note_check(healing, directory, NOTE_LACKS, past->lacks);
        if (error != 0) {
            return error;
        }
        error = healing_note_check(healing, directory, NOTE_RESUMES, past->resumes);
    }
    return error;
}
