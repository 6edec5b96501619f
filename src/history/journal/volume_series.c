/* Opens, extends and shortens a series of volumes (volume_series.h). search.c reads the series.
 *
 * Opening has three steps:
 * 1. Resume the newest volume that has a valid header, or begin an empty one.
 * 2. Open the finished volumes from the newest back, while each ends where the next begins.
 * 3. Delete all volumes that are older than those.
 *
 * A failed read deletes nothing. If damage costs a volume, `has_lost` tells the owner.
 *
 * history.h defines the terms.
 */
#include "history/journal/volume_series.h"

#include "base/array.h"
#include "base/disk.h"
#include "base/file.h"
#include "base/number.h"
#include "history/folder.h"
#include "history/step.h"
#include "history/upkeep/missing_files.h"
#include "log/files.h"
#include "state/command/compression.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <unistd.h>

#define VOLUME_BYTES_MAX (64u << 20)
#define VOLUME_BYTES_MIN (64u << 10)
/* The files of this many of the newest finished volumes stay open. */
#define OPEN_MAX 64
/* Upper bounds on how many sequence numbers one volume of a version store can use for its versions.
 * The second bound includes the numbers that version_store_follow() skips to make one store the
 * successor of another. */
#define VOLUME_PLACES_MAX (UINT64_C(2) * WRITER_ROWS_MAX)
#define VOLUME_LEAP_MAX   (UINT64_C(4) * UINT32_MAX)

int volume_series_file_open(struct volume_series *series, size_t i)
{
    assert(i <= series->n_volumes);
    struct volume *volume = volume_series_at(series, i);
    if (volume->fd < 0) {
        volume->fd = file_open(series->folder, volume_name(volume->number).text, O_RDONLY, 0);
    }
    return volume->fd >= 0 ? 0 : -errno;
}

void volume_series_file_release(struct volume_series *series, size_t i)
{
    assert(i <= series->n_volumes);
    if (i + OPEN_MAX < series->n_volumes) {
        file_release(&series->volumes[i].fd);
    }
}

/* ---- The list of volumes ---- */

static void draft_remove(const struct volume_series *series, const char *name)
{
    if (faccessat(series->folder, name, F_OK, 0) == 0) {
        (void)file_unlink(series->folder, name);
    }
}

static int volume_add(struct volume_series *series, const struct volume *volume)
{
    if (!array_reserve(&series->volumes, &series->capacity, series->n_volumes + 1)) {
        return -ENOMEM;
    }
    series->volumes[series->n_volumes++] = *volume;
    if (series->n_volumes > OPEN_MAX) {
        volume_series_file_release(series, series->n_volumes - OPEN_MAX - 1);
    }
    return 0;
}

static int durably_unlink(const struct volume_series *series, const char *name)
{
    return (file_unlink(series->folder, name) == 0 || errno == ENOENT) &&
                   file_sync(series->folder) == 0
               ? 0
               : -errno;
}

/* Durably gives up the files of the n oldest volumes. All n must go together: a version that one of
 * them holds and another replaces was not saved elsewhere.
 *
 * So the newest of them is renamed to the draft's name, and the others become leftovers. After a
 * crash, that file proves that the volumes before the gap are to be deleted. A full disk may refuse
 * even the rename: after a crash the volume then counts as missing.
 */
static int files_drop(struct volume_series *series, size_t n)
{
    assert(n > 0 && n <= series->n_volumes && !volume_series_has_leftovers(series));
    const struct file_path name = volume_name(series->volumes[n - 1].number);
    if (n > 1) {
        (void)file_rename(series->folder, name.text, VOLUME_DRAFT);
    }
    const int error = durably_unlink(series, name.text);
    if (error == 0) {
        series->leftovers_first = series->volumes[0].number;
        series->leftovers_end = series->volumes[n - 1].number;
    }
    return error;
}

int volume_series_leftovers_remove(struct volume_series *series, uint64_t until_ms)
{
    if (!volume_series_has_leftovers(series)) {
        return 0;
    }
    for (;;) {
        if (file_unlink(series->folder, volume_name(series->leftovers_end - 1).text) != 0 &&
            errno != ENOENT) {
            return -errno;
        }
        if (--series->leftovers_end == series->leftovers_first) {
            break;
        }
        if (step_is_over(until_ms)) {
            return STEP_PAUSED;
        }
    }
    if (file_sync(series->folder) != 0) {
        return -errno;
    }
    return durably_unlink(series, VOLUME_DRAFT);
}

int volume_series_drop_oldest(struct volume_series *series, size_t n)
{
    assert(n <= series->n_volumes);
    if (n == 0) {
        return 0;
    }
    for (size_t i = 0; i < n; i++) {
        file_release(&series->volumes[i].fd);
    }
    int error = volume_series_leftovers_remove(series, STEP_UNLIMITED);
    if (error == 0) {
        error = inventory_withdraw(series->options.inventory);
    }
    if (error == 0) {
        error = files_drop(series, n);
    }
    series->n_volumes -= n;
    series->n_removed += n;
    memmove(series->volumes, series->volumes + n, series->n_volumes * sizeof(*series->volumes));
    return error;
}

int volume_series_remove_oldest(struct volume_series *series, size_t n)
{
    const int error = volume_series_drop_oldest(series, n);
    if (error != 0) {
        return error;
    }
    return volume_series_leftovers_remove(series, STEP_UNLIMITED);
}

static bool ends_before(const void *volume, const void *revision)
{
    return ((const struct volume *)volume)->last_revision < *(const uint64_t *)revision;
}

size_t volume_series_find(const struct volume_series *series, uint64_t revision)
{
    return array_count_before(series->volumes, series->n_volumes, ends_before, &revision);
}

/* Tells paused queries that positions in the volumes, or the series itself, are no longer valid. */
static void rearrangement_count(const struct volume_series *series)
{
    if (series->options.n_rearrangements != NULL) {
        ++*series->options.n_rearrangements;
    }
}

/* ---- Opening ---- */

static void file_remove(const struct volume_series *series, uint64_t number)
{
    (void)file_unlink(series->folder, volume_name(number).text);
}

/* Whether `next` continues `volume`. A version store may have a gap between the two. */
static bool volume_reaches(const struct volume_series *series, const struct volume *volume,
                           const struct volume *next)
{
    return volume->last_index == next->index ||
           (series->options.is_version_store && volume->last_index < next->index &&
            volume->last_revision <= next->tree.revision);
}

/* Opens the finished volumes that lead up to the newest volume without a gap, and deletes the
 * others. */
static int volumes_open(struct volume_series *series, const uint64_t *numbers, size_t n)
{
    struct volume *volumes = calloc(n + 1, sizeof(*volumes));
    struct damage_site site = {0};
    size_t first = n;
    int error = 0;
    if (volumes == NULL) {
        return -ENOMEM;
    }
    for (volumes[n] = series->writer.volume; first > 0; first--) {
        struct volume *volume = &volumes[first - 1];
        error = volume_open(series->folder, numbers[first - 1], volume);
        if (volume_is_damage(error)) {
            site = volume_damage_site(error);
            const int second =
                volume_open_damaged(series->folder, numbers[first - 1], volume + 1, volume);
            volume->damage_site = site;
            damage_site_clear();
            /* A failed read must not make the volume look beyond repair, which would delete it. */
            error = second == -EBADMSG ? error : second;
        }
        if (error != 0) {
            break;
        }
        file_release(&volume->fd);
        if (!volume_reaches(series, volume, volume + 1)) {
            break;
        }
    }
    if (error ==
        -EBADMSG) { /* The volume is damaged, or a crash has interrupted volume_series_restart */
        if (first < n || series->writer.rows.n > 0) {
            series->has_lost = true;
            series->loss_site = site;
        }
        error = 0;
    }
    for (size_t i = 0; i < first && error == 0; i++) {
        /* Sync after each deletion, so that a crash leaves no gap. */
        file_remove(series, numbers[i]);
        error = file_sync(series->folder) == 0 ? 0 : -errno;
    }
    for (size_t i = first; i < n && error == 0; i++) {
        error = volume_add(series, &volumes[i]);
    }
    free(volumes);
    return error;
}

/* Begins a volume that follows missing volumes. A version store skips `n_places` sequence numbers,
 * which the missing volumes may have used. */
static int volume_begin_beyond(struct volume_series *series, uint64_t number, uint64_t n_places)
{
    struct writer *writer = &series->writer;
    if (series->options.is_version_store) {
        writer->place.index += n_places;
        writer->place.revision += n_places;
    }
    return writer_begin(writer, number);
}

/* Finishes the newest volume and begins the next, skipping `n_missing` volume numbers. */
static int newest_finish(struct volume_series *series, uint64_t n_missing)
{
    struct volume finished;
    int error = writer_finish(&series->writer, &finished);
    if (error != 0) {
        return error;
    }
    assert(finished.last_index == series->writer.place.index);
    error = volume_add(series, &finished);
    if (error != 0) {
        return error;
    }
    return volume_begin_beyond(series, finished.number + n_missing + 1,
                               n_missing * VOLUME_PLACES_MAX);
}

/* Resumes the newest volume that has a valid header, and deletes later ones, which a crash may have
 * left. Sets *n to the number of remaining volumes. If none remains, begins an empty volume.
 * `marked` is the highest number of a volume that is marked as missing. */
static int newest_open(struct volume_series *series, const uint64_t *numbers, size_t *n,
                       uint64_t marked)
{
    struct writer *writer = &series->writer;
    const uint64_t next = number_max(*n > 0 ? numbers[*n - 1] : 0, marked) + 1;
    for (; *n > 0; --*n) {
        int error = writer_resume(writer, numbers[*n - 1]);
        if (error != -EBADMSG) {
            return error;
        }
        const struct damage_site site = damage_site_take();
        if (lseek(writer->volume.fd, 0, SEEK_END) > VOLUME_FIRST) {
            series->has_lost = true;
            series->loss_site = site;
        }
        file_remove(series, numbers[*n - 1]);
    }
    writer->place = (struct history_place){0};
    return volume_begin_beyond(series, next, marked * VOLUME_LEAP_MAX);
}

struct history_place volume_series_stored_place(const char *directory, uint8_t command_type)
{
    struct history_place place = {0};
    struct writer writer;
    uint64_t *numbers = NULL;
    size_t n = 0;
    const int folder = file_open(AT_FDCWD, directory, O_RDONLY | O_DIRECTORY, 0);
    if (folder < 0) {
        return place;
    }
    if (writer_open(&writer, folder, command_type, VOLUME_BYTES_MAX) == 0 &&
        log_files_list(folder, VOLUME_SUFFIX, &numbers, &n) == 0) {
        while (n > 0 && writer_read(&writer, numbers[n - 1]) == -EBADMSG) {
            n--;
        }
        place = writer.place;
    }
    free(numbers);
    writer_close(&writer);
    close(folder);
    return place;
}

int volume_series_open(struct volume_series *series, const struct volume_series_options *options)
{
    *series = (struct volume_series){.options = *options, .writer.volume.fd = -1};
    const uint64_t volume_bytes =
        number_clamp(options->bytes_max / VOLUME_SERIES_PARTS, VOLUME_BYTES_MIN, VOLUME_BYTES_MAX);
    series->folder = file_folder_open(options->directory);
    if (series->folder < 0) {
        return -errno;
    }
    series->reader.decompressor = command_decompressor_new();
    int error = writer_open(&series->writer, series->folder, options->command_type, volume_bytes);
    series->writer.may_split = options->may_split;
    if (error != 0 || series->reader.decompressor == NULL) {
        return -ENOMEM;
    }
    draft_remove(series, VOLUME_REWRITE_DRAFT);
    uint64_t *numbers = NULL, marked;
    size_t n = 0;
    if ((error = history_folder_last(options->directory, MISSING_SUFFIX, &marked)) != 0 ||
        (error = log_files_list(series->folder, VOLUME_SUFFIX, &numbers, &n)) != 0) {
        return error;
    }
    if (n == 0 || numbers[n - 1] - numbers[0] < n) {
        /* A leftover draft is needed only to explain a gap in the volume numbers (files_drop).
         * There is no gap, so delete the draft now: it may fill the disk. */
        draft_remove(series, VOLUME_DRAFT);
    }
    error = newest_open(series, numbers, &n, marked);
    if (error == 0 && n > 0) {
        error = volumes_open(series, numbers, n - 1);
    }
    free(numbers);
    if (error != 0) {
        return error;
    }
    draft_remove(series, VOLUME_DRAFT);
    const uint64_t newest = series->writer.volume.number;
    if (marked > newest) {
        return newest_finish(series, marked - newest);
    }
    return 0;
}

void volume_series_close(struct volume_series *series)
{
    /* If this fails, the next opening deletes the leftovers. */
    (void)volume_series_leftovers_remove(series, STEP_UNLIMITED);
    rearrangement_count(series);
    for (size_t i = 0; i < series->n_volumes; i++) {
        file_release(&series->volumes[i].fd);
    }
    free(series->volumes);
    if (series->folder >= 0) {
        writer_close(&series->writer);
        close(series->folder);
    }
    volume_entry_reader_close(&series->reader);
    free(series->derived.bytes);
}

/* ---- Writing ---- */

int volume_series_restart(struct volume_series *series, const struct history_place *place)
{
    uint64_t former = series->writer.volume.number;
    int error = inventory_withdraw(series->options.inventory);
    if (error != 0) {
        return error;
    }
    error = volume_series_remove_oldest(series, series->n_volumes);
    if (error == 0) {
        error = writer_restart(&series->writer, former + 1, place);
    }
    /* Durably delete the volume that was being written before: if a crash brought it back, it would
     * look damaged. */
    file_remove(series, former);
    if (error == 0 && file_sync(series->folder) != 0) {
        error = -errno;
    }
    series->n_removed++;
    series->reader.volume = series->uncertain_upto = 0;
    return error;
}

uint64_t volume_series_bytes(const struct volume_series *series)
{
    uint64_t bytes = series->writer.volume.entries_end;
    for (size_t i = 0; i < series->n_volumes; i++) {
        bytes += series->volumes[i].bytes;
    }
    return bytes;
}

uint64_t volume_series_begin(const struct volume_series *series)
{
    return series->n_volumes > 0 ? series->volumes[0].tree.revision
                                 : series->writer.volume.tree.revision;
}

uint64_t volume_series_begin_ms(const struct volume_series *series)
{
    return series->n_volumes > 0 ? series->volumes[0].first_ms : series->writer.volume.first_ms;
}

uint64_t volume_series_end_ms(const struct volume_series *series)
{
    return series->writer.volume.last_ms != 0 || series->n_volumes == 0
               ? series->writer.volume.last_ms
               : series->volumes[series->n_volumes - 1].last_ms;
}

int volume_series_finish(struct volume_series *series)
{
    return newest_finish(series, 0);
}

int volume_series_add_outlined(struct volume_series *series, uint64_t index,
                               const struct log_entry *entry, const struct outline *outline,
                               const void *outcome, size_t outcome_bytes)
{
    int error = writer_add(&series->writer, index, entry, outline, outcome, outcome_bytes);
    if (error != 0) {
        return error;
    }
    if (writer_is_full(&series->writer)) {
        return volume_series_finish(series);
    }
    return 0;
}

int volume_series_add_puts(struct volume_series *series, const struct log_entry *entry)
{
    return volume_series_add_outlined(series, series->writer.place.index + 1, entry, NULL, NULL, 0);
}

int volume_series_sync(struct volume_series *series)
{
    return writer_sync(&series->writer);
}

struct volume_series_disk_room volume_series_disk_room(const struct volume_series *series)
{
    const struct volume_series_options *options = &series->options;
    struct statvfs fs;
    if (fstatvfs(series->folder, &fs) != 0) {
        return (struct volume_series_disk_room){.bytes = DISK_BYTES_UNKNOWN};
    }
    const uint64_t free_bytes = disk_free_bytes(&fs), least = options->free_bytes_min;
    const uint64_t for_all = number_minus(free_bytes + series->reusable_bytes, least);
    const uint64_t for_log = number_minus(free_bytes, options->log_free_bytes_min);
    const uint64_t bytes = for_all < for_log ? for_all : for_log;
    const uint64_t part = (uint64_t)fs.f_blocks * fs.f_frsize / 16;
    return (struct volume_series_disk_room){.bytes = bytes,
                                            .is_short = bytes < (part < least ? part : least)};
}

bool volume_series_is_aged(const struct volume_series *series, uint64_t now_ms)
{
    const uint64_t begun = series->writer.volume.first_ms;
    return begun != 0 && begun < now_ms &&
           now_ms - begun > series->options.age_ms_max / VOLUME_SERIES_PARTS;
}

size_t volume_series_surplus(const struct volume_series *series, uint64_t oldest_ms,
                             uint64_t other_bytes)
{
    uint64_t bytes = other_bytes + series->writer.volume.entries_end;
    size_t n = series->n_volumes;
    for (; n > 0; n--) {
        bytes += series->volumes[n - 1].bytes;
        if (bytes > series->options.bytes_max || series->volumes[n - 1].last_ms < oldest_ms) {
            break;
        }
    }
    return n;
}

/* ---- Replacing a volume by a shortened or rewritten copy ---- */

static int draft_publish(struct volume_series *series, const char *draft, uint64_t number)
{
    series->reader.volume = 0;
    rearrangement_count(series);
    if (file_rename(series->folder, draft, volume_name(number).text) != 0 ||
        file_sync(series->folder) != 0) {
        return -errno;
    }
    return 0;
}

/* Replaces volume `i` by its shorter draft. The rename is the commit point: it leaves a gap before
 * the volume, so after a crash volume_series_open deletes the older volumes. */
int volume_series_cut(struct volume_series *series, size_t i, const struct volume *draft)
{
    assert(i < series->n_volumes);
    assert(draft->number == series->volumes[i].number);
    const bool is_clean = series->volumes[i].rewrite == VOLUME_CLEAN;
    int error = inventory_withdraw(series->options.inventory);
    if (error != 0) {
        return error;
    }
    error = draft_publish(series, VOLUME_DRAFT, draft->number);
    if (error != 0) {
        return error;
    }
    file_release(&series->volumes[i].fd);
    series->volumes[i] = *draft;
    series->volumes[i].rewrite = is_clean ? VOLUME_CLEAN : VOLUME_QUEUED;
    return volume_series_drop_oldest(series, i);
}

/* Replaces volume `i` by a rewritten copy. The last log index is carried over, because entries
 * without commands leave nothing in a file. */
int volume_series_replace(struct volume_series *series, size_t i, struct writer *draft)
{
    assert(i <= series->n_volumes);
    assert(draft != &series->writer && draft->draft != NULL);
    struct volume *volume = volume_series_at(series, i), finished;
    const struct history_place place = series->writer.place;
    const bool is_finished = i < series->n_volumes;
    draft->volume.last_index = volume->last_index;
    int error;
    if (is_finished) {
        error = writer_finish(draft, &finished);
    } else {
        error = writer_sync(draft);
    }
    if (error != 0) {
        return error;
    }
    error = draft_publish(series, draft->draft, volume->number);
    if (is_finished) {
        file_release(&finished.fd);
        file_release(&volume->fd);
        *volume = finished;
        return error;
    }
    if (error != 0) {
        return error;
    }
    writer_exchange(&series->writer, draft);
    series->writer.place = place;
    series->writer.synced = place.index;
    return 0;
}
