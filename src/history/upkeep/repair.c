/* Reports damage in the history, and decides how it is repaired. repair.h lists the states of a
 * volume.
 *
 * 1. At an opening, compare the files with the inventory, and report those that are missing.
 * 2. After each job, log newly damaged volumes, and schedule retries for lost entries.
 * 3. Once in each scrub pass, verify the small files. Write a damaged number again, and delete a
 *    damaged summary of deletes.
 *
 * A loss that patches cannot repair sets `wants_copy`.
 *
 * Terms:
 * - The inventory lists the files that must exist; each row names one file or one folder of
 *   volumes.
 *
 * history.h defines the other terms.
 */
#include "history/upkeep/repair.h"

#include "base/clock.h"
#include "base/damage_site.h"
#include "base/number.h"
#include "history/number_file.h"
#include "history/period_list.h"
#include "history/upkeep/missing_files.h"
#include "history/versions/delete_summary.h"
#include "runtime/log.h"

#include <string.h>

#define PAUSE_MS_MIN 2000
#define PAUSE_MS_MAX 600000

static void report_damage(struct history_repair *repair, const char *directory, const char *name,
                          struct damage_site site)
{
    log_error("a file of the history is damaged", LOG_TEXT("directory", directory),
              LOG_TEXT("file", name), LOG_TEXT("found_at", site.place));
    repair->damages_total++;
}

static void report_damaged_volume(struct history_repair *repair, const struct period_volume *at,
                                  struct damage_site site)
{
    report_damage(repair, at->series->options.directory, volume_name(at->volume->number).text,
                  site);
}

void history_repair_count_loss(struct history_repair *repair, const struct period *present)
{
    repair->n_losses++;
    repair->loss_revision = period_end(present);
}

static void copy_want(struct history_repair *repair, const struct period *present,
                      const char *directory, struct damage_site site)
{
    log_warning("damage has cost the history versions: it is copied again if a member has them",
                LOG_TEXT("directory", directory), LOG_TEXT("found_at", site.place));
    history_repair_count_loss(repair, present);
    repair->wants_copy = true;
}

/* Records that the period is incomplete, so that it no longer claims to have the contents of the
 * missing files. */
static int mark_incomplete(struct period *period, const struct inventory_gap *gap)
{
    const char *name = gap->row.name;
    const bool is_journal = name[0] == '\0';
    int error = 0;
    if (is_journal || strcmp(name, history_parts[FOLDER_PART_REPLACED]) == 0 ||
        strcmp(name, "/" NUMBER_FILE_INCOMPLETE) == 0) {
        error = period_mark_incomplete(period, period_end(period));
    }
    if (!is_journal || !gap->has_last || period->resumes == 0) {
        return error;
    }
    period->resumes = 0;
    if (error != 0) {
        return error;
    }
    return number_file_write(period->journal.options.directory, NUMBER_FILE_RESUMES, 0);
}

/* Logs and counts the missing files of one inventory row. Asks for a copy of the history, unless
 * only the journal's end is missing. */
static int report_missing_files(struct history_repair *repair, struct period *present,
                                const struct inventory_gap *gap)
{
    const struct inventory_row *row = &gap->row;
    const struct file_path directory =
        file_path_of("%s%s", present->journal.options.directory, row->period);
    struct period *period = present;
    while (period != NULL && strcmp(period->journal.options.directory, directory.text) != 0) {
        period = period->older;
    }
    if (gap->is_marked && period != NULL &&
        volume_series_at(&period->journal, 0)->number <= row->first) {
        return 0; /* The journal has gone on without a gap in its changes */
    }
    const struct file_path name = file_path_of("%s/%s", row->name, volume_name(gap->first).text);
    log_error("a file of the history is missing", LOG_TEXT("directory", directory.text),
              LOG_TEXT("file", (gap->first != 0 ? name.text : row->name) + 1),
              LOG_U64("files", gap->n));
    repair->damages_total++;
    const bool is_cut =
        period == present && row->name[0] == '\0' && gap->has_last && !gap->has_later;
    repair->has_cut |= is_cut;
    if (is_cut && gap->first + gap->n > row->last) {
        /* Only the journal's end is missing, so the remaining volumes are complete. */
        return 0;
    }
    copy_want(repair, present, directory.text, (struct damage_site){0});
    if (period == NULL) {
        return 0;
    }
    const int error = mark_incomplete(period, gap);
    /* A full disk is no failure here: deleting old volumes makes room, and the scrubber later
     * writes the files that mark_incomplete could not. */
    return error == -ENOSPC ? 0 : error;
}

int history_repair_open(struct history_repair *repair, struct period *present,
                        const struct volume_series_options *options)
{
    struct inventory_missing missing;
    *present = (struct period){.journal.folder = -1};
    int error = inventory_open(options->inventory, options->directory, &missing);
    for (size_t i = 0; i < missing.n && error == 0; i++) {
        error = missing_files_mark(options->directory, &missing.gaps[i].row);
    }
    if (error != 0) {
        return error;
    }
    error = period_list_open(present, options);
    if (error != 0) {
        return error;
    }
    if (missing.is_damaged) {
        report_damage(repair, options->directory, HISTORY_INVENTORY_NAME, missing.damage_site);
    }
    for (size_t i = 0; i < missing.n && error == 0; i++) {
        error = report_missing_files(repair, present, &missing.gaps[i]);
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

/* Reports that a folder's newest volume was truncated at a damaged entry, or that the folder has
 * lost volumes. `at` is that newest volume. */
static int folder_survey(struct history_repair *repair, const struct period *present,
                         const struct period_volume *at)
{
    struct volume_series *series = at->series;
    if (series->writer.has_cut) {
        report_damaged_volume(repair, at, series->writer.cut_site);
        if (series == &present->journal) {
            repair->has_cut = true;
        } else {
            series->has_lost = true;
            series->loss_site = series->writer.cut_site;
        }
        series->writer.has_cut = false;
    }
    if (!series->has_lost) {
        return 0;
    }
    copy_want(repair, present, series->options.directory, series->loss_site);
    series->has_lost = false;
    /* A loss from a volume known as damaged is counted already. */
    repair->damages_total += repair->n_volumes == 0;
    if (at->part <= FOLDER_PART_REPLACED) {
        return period_mark_incomplete(at->period, period_end(at->period));
    }
    return 0;
}

int history_repair_survey(struct history_repair *repair, struct period *present, uint64_t now_ms)
{
    const bool retries = repair->retry_at_ms != 0 && now_ms >= repair->retry_at_ms;
    uint64_t n_volumes = 0, lost = 0, begin = UINT64_MAX;
    int error = 0;
    repair->has_doubt = false;
    for (struct period_volume at = {0}; error == 0 && period_volume_next(present, &at);) {
        struct volume *volume = at.volume;
        if (volume->health >= VOLUME_DAMAGED && !volume->is_reported) {
            report_damaged_volume(repair, &at, volume->damage_site);
            volume->is_reported = true;
        }
        if (retries && volume->health == VOLUME_LOST && volume->rewrite == VOLUME_CLEAN) {
            volume->rewrite = VOLUME_QUEUED;
        }
        n_volumes += volume->health >= VOLUME_DAMAGED;
        repair->has_doubt |= volume->health == VOLUME_DOUBTED;
        lost = volume->lost > lost ? volume->lost : lost;
        begin = number_min(begin, volume_series_begin(&at.period->journal));
        if (at.i == at.series->n_volumes) {
            error = folder_survey(repair, present, &at);
        }
    }
    if (lost > present->lost) {
        log_error("changes of the history are lost unless a member that has them comes back",
                  LOG_U64("upto", lost));
    }
    if (n_volumes < repair->n_volumes) {
        log_info("a damaged file of the history is repaired or gone", LOG_U64("left", n_volumes));
    }
    if (lost == 0) {
        repair->retry_at_ms = repair->pause_ms = 0;
    } else if (retries || repair->retry_at_ms == 0) {
        repair->pause_ms = number_min(2 * repair->pause_ms + PAUSE_MS_MIN, PAUSE_MS_MAX);
        repair->retry_at_ms = now_ms + repair->pause_ms;
    }
    repair->n_losses = begin > repair->loss_revision ? 0 : repair->n_losses;
    repair->n_volumes = n_volumes;
    present->lost = lost;
    return error;
}

int history_repair_number_check(struct history_repair *repair, const char *directory,
                                const char *name, uint64_t number)
{
    uint64_t stored = number;
    int error = number_file_read(directory, name, ~number, &stored);
    if (error == 0 && stored != number) {
        error = DAMAGE_FOUND(-EBADMSG);
    }
    if (!volume_is_damage(error)) {
        return 0;
    }
    report_damage(repair, directory, name, volume_damage_site(error));
    return number_file_write(directory, name, number);
}

static bool summary_stays_unreadable(struct history_repair *repair, const struct period *present)
{
    bool has_failed = false;
    for (const struct period *period = present; period != NULL && !has_failed;
         period = period->older) {
        has_failed = delete_summary_check(period) == -EIO;
    }
    return read_failures_note(&repair->delete_summary_failures, has_failed, clock_now_ms());
}

int history_repair_files_check(struct history_repair *repair, struct period *present)
{
    const bool has_bad_sector = summary_stays_unreadable(repair, present);
    int error = 0;
    for (struct period *period = present; period != NULL && error == 0; period = period->older) {
        const char *directory = period->journal.options.directory;
        const int found = delete_summary_check(period);
        if (found == -EBADMSG || (found == -EIO && has_bad_sector)) {
            report_damage(repair, directory, HISTORY_DELETE_SUMMARY_NAME,
                          volume_damage_site(found));
            history_repair_count_loss(repair, present);
            repair->wants_copy = true;
            error = delete_summary_remove(period);
        }
        if (error != 0) {
            return error;
        }
        error = history_repair_number_check(repair, directory, NUMBER_FILE_INCOMPLETE,
                                            period->incomplete_upto);
        if (error != 0) {
            return error;
        }
        error =
            history_repair_number_check(repair, directory, NUMBER_FILE_RESUMES, period->resumes);
    }
    return error;
}
