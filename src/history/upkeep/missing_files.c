/* Marks missing files of the history, and takes back files that have returned (missing_files.h).
 *
 * missing_files_reconcile runs these steps in each folder of volumes:
 * 1. For each marked volume that has returned, make the erasures that it has missed pending again.
 *    Delete the volume if those are no longer known, or if its header is damaged.
 * 2. In a journal, move returned volumes that do not connect with the later ones into a closed
 *    period (period_list.h).
 * 3. Mark each gap in the volume numbers. In a journal, move the volumes before a gap into a closed
 *    period.
 * 4. Delete the marks of the volumes that were taken back.
 *
 * The marks are deleted last, so the next opening repeats the work after a crash or a failure.
 *
 * Terms:
 * - A mark is a small file that records a missing file, with the serial of the last erasure
 *   finished by then.
 *
 * history.h defines the other terms.
 */
#include "history/upkeep/missing_files.h"

#include "base/file.h"
#include "base/number.h"
#include "history/folder.h"
#include "history/journal/writer.h"
#include "history/number_file.h"
#include "runtime/log.h"
#include "state/machine/erasure_rows.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* The most volumes that are marked for one gap. A stray file may have any number, and so cause a
 * huge gap. */
#define GAP_MARKS_MAX 1024
/* The value of the mark of a closed period whose folder exists. Such a mark only keeps the period's
 * number from being reused. */
#define PERIOD_IS_HERE UINT64_MAX
/* Stands for the erasure serial of a file that is damaged or empty. */
#define SERIAL_UNKNOWN (UINT64_MAX - 1)
/* The most erasures that can be repeated. The replicated state has ERASURE_ROWS_MAX slots for
 * erasures. At least this many remain for finished ones; the others may hold pending ones. */
#define REPEATS_MAX (ERASURE_ROWS_MAX - ERASURE_ROWS_MAX / 4)

/* Parameters for taking back files that have returned. */
struct terms {
    uint8_t command_type;
    /* The lowest serial that a returned file's mark may have. All later erasures are still known,
     * and can be repeated on the file. */
    uint64_t mark_min;
};

/* A folder of volumes. */
struct volume_folder {
    const char *directory; /* The history's top directory */
    struct file_path period, path;
    bool is_version_store, is_replaced;
    int fd;
    /* The numbers of the volumes present, and of those marked as missing. */
    uint64_t *numbers, *marks;
    size_t n, n_marks;
};

static struct volume_folder folder_of(const char *directory, const char *period, const char *part)
{
    return (struct volume_folder){.directory = directory,
                                  .period = file_path_of("%s%s", directory, period),
                                  .path = file_path_of("%s%s%s", directory, period, part),
                                  .is_version_store = part[0] != '\0',
                                  .is_replaced =
                                      strcmp(part, history_parts[FOLDER_PART_REPLACED]) == 0};
}

static struct file_path name_of(uint64_t number, const char *suffix)
{
    return file_path_of("%016" PRIu64 "%s", number, suffix);
}

/* Returns the path of a numbered file. */
static struct file_path path_of(const char *folder, uint64_t number, const char *suffix)
{
    return file_path_of("%s/%s", folder, name_of(number, suffix).text);
}

static bool may_have(const char *folder, uint64_t number, const char *suffix)
{
    return file_exists(path_of(folder, number, suffix).text, NULL, 0) != 0;
}

static int durably_remove(const char *folder, uint64_t number, const char *suffix)
{
    return file_unlink(AT_FDCWD, path_of(folder, number, suffix).text) == 0 &&
                   file_path_sync(folder) == 0
               ? 0
               : -errno;
}

/* ---- Writing and reading the marks of missing files ---- */

bool missing_file_is_marked(const char *folder, uint64_t number)
{
    return may_have(folder, number, MISSING_SUFFIX);
}

static int mark_write(const char *directory, const char *folder, const char *name)
{
    uint64_t erased;
    const int error = number_file_read(directory, NUMBER_FILE_ERASED, 0, &erased);
    if (error != 0) {
        return error;
    }
    return number_file_write(folder, name, erased);
}

/* Makes the erasures that have finished since the mark `name` was written pending again. Returns 0,
 * a negative errno number, or 1 if they are no longer known: the caller must then delete the
 * returned file. */
static int erasures_repeat(const char *directory, const char *folder, const char *name,
                           uint64_t mark_min)
{
    uint64_t erased, mark;
    int error = number_file_read(directory, NUMBER_FILE_ERASED, 0, &erased);
    if (error != 0 || (error = number_file_read(folder, name, SERIAL_UNKNOWN, &mark)) != 0) {
        return error;
    }
    if (mark != SERIAL_UNKNOWN && mark >= mark_min) {
        if (mark < erased) {
            return number_file_write(directory, NUMBER_FILE_ERASED, mark);
        }
        return 0;
    }
    log_warning("a file of the history has missed erasures that are no longer known: it is removed",
                LOG_TEXT("directory", folder), LOG_TEXT("mark", name));
    return 1;
}

/* Marks each missing volume from `first` to `last`. A loss of replaced versions is recorded before
 * the mark, because no later start reports a marked volume. */
static int volumes_mark(const struct volume_folder *site, uint64_t first, uint64_t last,
                        bool is_loss)
{
    int error = 0;
    for (uint64_t number = first; number <= last && error == 0; number++) {
        if (may_have(site->path.text, number, VOLUME_SUFFIX) ||
            missing_file_is_marked(site->path.text, number)) {
            continue;
        }
        if (is_loss && site->is_replaced) {
            error = number_file_write(site->period.text, NUMBER_FILE_INCOMPLETE, UINT64_MAX);
        }
        if (error != 0) {
            return error;
        }
        error = mark_write(site->directory, site->path.text, name_of(number, MISSING_SUFFIX).text);
    }
    return error;
}

int missing_files_mark(const char *directory, const struct inventory_row *row)
{
    if (row->first == 0) {
        return 0;
    }
    const struct volume_folder site = folder_of(directory, row->period, row->name);
    if (row->period[0] != '\0') {
        const uint64_t closed = strtoull(row->period + 1, NULL, 10);
        const struct file_path name = name_of(closed, MISSING_PERIOD_SUFFIX);
        if (file_exists(site.period.text, NULL, 0) == 0) {
            return mark_write(directory, directory, name.text);
        }
        if (!may_have(directory, closed, MISSING_PERIOD_SUFFIX)) {
            const int error = number_file_write(directory, name.text, PERIOD_IS_HERE);
            if (error != 0) {
                return error;
            }
        }
    }
    /* Creates the folder if that is missing, too. */
    const int fd = file_folder_open(site.path.text);
    if (fd < 0) {
        return -errno;
    }
    close(fd);
    return volumes_mark(&site, row->first, row->last, true);
}

int missing_files_copy_marks(const char *from, const char *to, uint64_t after, uint64_t before)
{
    int error = 0;
    for (uint64_t number = after + 1;
         number < before && error == 0 && missing_file_is_marked(from, number); number++) {
        const struct file_path name = name_of(number, MISSING_SUFFIX);
        uint64_t erased;
        if ((error = number_file_read(from, name.text, SERIAL_UNKNOWN, &erased)) == 0) {
            error = number_file_write(to, name.text, erased);
        }
    }
    return error;
}

/* Invalidates all marks with this suffix by truncating them, which needs no disk space. If a file
 * with an empty mark returns, its missed erasures count as unknown. */
static int marks_empty(const char *folder, const char *suffix)
{
    uint64_t *marks;
    size_t n;
    int error = history_folder_list(folder, suffix, &marks, &n);
    for (size_t i = 0; i < n && error == 0; i++) {
        const int fd =
            file_open(AT_FDCWD, path_of(folder, marks[i], suffix).text, O_WRONLY | O_TRUNC, 0);
        error = fd >= 0 && file_close(fd, file_sync(fd)) == 0 ? 0 : -errno;
    }
    free(marks);
    return error;
}

int missing_files_abandon(const char *directory)
{
    int error = marks_empty(directory, MISSING_PERIOD_SUFFIX);
    for (enum history_part part = FOLDER_PART_JOURNAL; part < HISTORY_PARTS && error == 0; part++) {
        const struct volume_folder site = folder_of(directory, "", history_parts[part]);
        error = marks_empty(site.path.text, MISSING_SUFFIX);
    }
    return error;
}

/* ---- Handling missing and returned volumes in one folder ---- */

static int list_volumes(struct volume_folder *site)
{
    uint64_t *numbers;
    const int error = history_folder_list(site->path.text, VOLUME_SUFFIX, &numbers, &site->n);
    free(site->numbers);
    site->numbers = numbers;
    return error;
}

static bool has_returned(const struct volume_folder *site, size_t i)
{
    assert(i < site->n);
    size_t k = 0;
    while (k < site->n_marks && site->marks[k] != site->numbers[i]) {
        k++;
    }
    return k < site->n_marks;
}

/* Reads the last log index of a volume. Returns -EBADMSG if the volume is not finished. */
static int last_index_read(const struct volume_folder *site, uint64_t number, uint64_t *ret_index)
{
    struct volume volume;
    const int error = volume_open(site->fd, number, &volume);
    if (error == 0) {
        close(volume.fd);
        *ret_index = volume.last_index;
    }
    return error;
}

/* Whether volume `i` begins where the one before it ends: 1, 0, or a negative errno number. */
static int follows(const struct volume_folder *site, size_t i)
{
    assert(i > 0 && i < site->n);
    uint64_t begin = 0, end = 0;
    const uint64_t number = site->numbers[i];
    int error = volume_header_read(site->fd, volume_name(number).text, number, &begin);
    if (error == -EBADMSG) {
        /* A crash may leave the newest volume without a header. volume_series_open handles that. */
        return i + 1 == site->n;
    }
    if (error == 0 && (error = last_index_read(site, site->numbers[i - 1], &end)) == 0) {
        return begin == end;
    }
    return error == -EBADMSG ? 0 : error;
}

/* Takes back a returned volume, or deletes it if it is unusable. Finishes the volume if it was
 * still being written when it went missing. */
static int returned_check(const struct volume_folder *site, uint64_t number, struct terms terms)
{
    int result = erasures_repeat(site->directory, site->path.text,
                                 name_of(number, MISSING_SUFFIX).text, terms.mark_min);
    if (result == 0 && (result = last_index_read(site, number, &(uint64_t){0})) == -EBADMSG) {
        struct writer writer;
        struct volume volume;
        if ((result = writer_open(&writer, site->fd, terms.command_type, UINT64_MAX)) == 0 &&
            (result = writer_resume(&writer, number)) == 0 &&
            (result = writer_finish(&writer, &volume)) == 0) {
            close(volume.fd);
        }
        writer_close(&writer);
    }
    if (result > 0 || result == -EBADMSG) {
        return durably_remove(site->path.text, number, VOLUME_SUFFIX);
    }
    return result;
}

/* Moves returned volumes of a journal into a closed period, unless the next volume continues them.
 */
static int returned_split(struct volume_folder *site)
{
    const uint64_t *numbers = site->numbers;
    int result = 0;
    for (size_t first = 0, i = 1; i < site->n && result >= 0; i++) {
        if (has_returned(site, i - 1)) {
            if (numbers[i] == numbers[i - 1] + 1) {
                result = follows(site, i);
            } else {
                result = 0;
            }
            if (result != 0) {
                continue;
            }
            result =
                history_folder_split(site->directory, site->path.text, numbers + first, i - first);
        }
        first = i;
    }
    if (result < 0) {
        return result;
    }
    return list_volumes(site);
}

/* Counts the oldest volumes that remain only because their deletion (volume_series_remove_oldest)
 * was interrupted. They are deleted when the folder's volumes are next opened. */
static int leftovers_count(const struct volume_folder *site, size_t *ret_n)
{
    *ret_n = 0;
    for (size_t i = 1; i < site->n; i++) {
        const uint64_t last = site->numbers[i] - 1;
        int error = -ENOENT;
        if (last != site->numbers[i - 1]) {
            error = volume_header_read(site->fd, VOLUME_DRAFT, last, &(uint64_t){0});
        }
        if (error == 0) {
            *ret_n = i;
        } else if (error != -ENOENT && error != -EBADMSG) {
            return error;
        }
    }
    return 0;
}

/* Moves the volumes in [first, end) into a closed period. First records that the journal is
 * incomplete, because its later changes may have replaced versions in those volumes. */
static int older_split(const struct volume_folder *site, size_t first, size_t end)
{
    assert(!site->is_version_store);
    assert(first < end && end < site->n);
    int error = number_file_write(site->period.text, NUMBER_FILE_INCOMPLETE, UINT64_MAX);
    if (error == 0 && (error = history_folder_split(site->directory, site->path.text,
                                                    site->numbers + first, end - first)) == 0) {
        log_warning("the history has a gap: a file is missing, and the older ones are kept",
                    LOG_TEXT("directory", site->path.text),
                    LOG_U64("volume", site->numbers[end] - 1));
    }
    return error;
}

/* Marks the gaps in the volume numbers, and moves a journal's volumes before a gap into a closed
 * period. */
static int gaps_secure(const struct volume_folder *site)
{
    size_t first = 0;
    int result = 0;
    if (!site->is_version_store) {
        result = leftovers_count(site, &first);
    }
    for (size_t i = first + 1; i < site->n && result >= 0; i++) {
        const uint64_t before = site->numbers[i - 1], n = site->numbers[i] - before - 1;
        if (n == 0) {
            continue;
        }
        /* A gap after a returned volume is no loss: its successors may have expired meanwhile. */
        result = volumes_mark(site, before + 1, before + number_min(n, GAP_MARKS_MAX),
                              !has_returned(site, i - 1));
        if (result == 0 && !site->is_version_store && (result = follows(site, i)) == 0) {
            result = older_split(site, first, i);
            first = i;
        }
    }
    return result < 0 ? result : 0;
}

/* Runs the four steps of this file's head in one folder. */
static int reconcile_folder(struct volume_folder *site, struct terms terms)
{
    int error = history_folder_list(site->path.text, MISSING_SUFFIX, &site->marks, &site->n_marks);
    if (error != 0) {
        return error;
    }
    error = list_volumes(site);
    for (size_t i = 0; i < site->n && error == 0; i++) {
        if (has_returned(site, i)) {
            error = returned_check(site, site->numbers[i], terms);
        }
    }
    if (error != 0) {
        return error;
    }
    error = list_volumes(site);
    if (error != 0) {
        return error;
    }
    if (!site->is_version_store) {
        error = returned_split(site);
        if (error != 0) {
            return error;
        }
    }
    error = gaps_secure(site);
    if (error != 0) {
        return error;
    }
    error = list_volumes(site);
    if (error != 0) {
        return error;
    }
    for (size_t i = 0; i < site->n && error == 0; i++) {
        if (has_returned(site, i)) {
            error = durably_remove(site->path.text, site->numbers[i], MISSING_SUFFIX);
        }
    }
    return error;
}

/* ---- Handling all folders of each period ---- */

/* Runs reconcile_folder for each folder of one period: the journal, and the version stores, which
 * hold single versions of keys that are older than the journal. */
static int reconcile_parts(const char *directory, const char *period, struct terms terms)
{
    int error = 0;
    for (enum history_part part = FOLDER_PART_JOURNAL; part < HISTORY_PARTS && error == 0; part++) {
        struct volume_folder site = folder_of(directory, period, history_parts[part]);
        if ((site.fd = file_open(AT_FDCWD, site.path.text, O_RDONLY | O_DIRECTORY, 0)) < 0) {
            error = errno == ENOENT || errno == ENOTDIR ? 0 : -errno;
            continue;
        }
        error = reconcile_folder(&site, terms);
        free(site.numbers);
        free(site.marks);
        close(site.fd);
    }
    return error;
}

/* Takes back or deletes a closed period whose whole folder was missing. Then checks the period's
 * volumes. */
static int reconcile_closed_period(const char *directory, uint64_t closed, struct terms terms)
{
    uint64_t mark = PERIOD_IS_HERE;
    const struct file_path name = name_of(closed, MISSING_PERIOD_SUFFIX);
    int result = file_exists(path_of(directory, closed, MISSING_PERIOD_SUFFIX).text, NULL, 0);
    if (result < 0) {
        return -EIO;
    }
    if (result > 0) {
        result = number_file_read(directory, name.text, 0, &mark);
    }
    if (result == 0 && mark != PERIOD_IS_HERE &&
        (result = erasures_repeat(directory, directory, name.text, terms.mark_min)) == 0) {
        result = number_file_write(directory, name.text, PERIOD_IS_HERE);
    }
    if (result < 0) {
        return result;
    }
    if (result > 0) {
        return history_folder_remove(history_folder_period(directory, closed).text);
    }
    return reconcile_parts(directory, history_folder_period("", closed).text, terms);
}

int missing_files_reconcile(const char *directory, uint8_t command_type, uint64_t forgotten)
{
    uint64_t *closed_numbers, erased;
    size_t n;
    int error = history_folder_split_end(directory);
    if (error != 0) {
        return error;
    }
    error = number_file_read(directory, NUMBER_FILE_ERASED, SERIAL_UNKNOWN, &erased);
    if (error != 0) {
        return error;
    }
    error = history_folder_periods(directory, &closed_numbers, &n);
    if (error != 0) {
        return error;
    }
    const uint64_t n_known = number_min(erased > forgotten ? erased - forgotten : 0, REPEATS_MAX);
    const struct terms terms = {.command_type = command_type, .mark_min = erased - n_known};
    for (size_t i = 0; i < n && error == 0; i++) {
        error = reconcile_closed_period(directory, closed_numbers[i], terms);
    }
    free(closed_numbers);
    if (error != 0) {
        return error;
    }
    return reconcile_parts(directory, "", terms);
}
