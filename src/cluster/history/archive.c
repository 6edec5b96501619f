/* Opens, extends and shortens a series of volumes (archive.h). search.c reads the series.
 *
 * Opening has three steps:
 * 1. Resume the newest volume that has a valid header, or begin an empty one.
 * 2. Open the finished volumes from the newest back, while each ends where the next begins.
 * 3. Delete all volumes that are older than those.
 *
 * A volume that is much larger than the size limit now allows is cut: its newest entries are copied
 * to a draft file, which replaces the volume by one rename.
 *
 * A failed read deletes nothing. If damage costs a volume, `has_lost` tells the owner.
 */
#include "cluster/history/archive.h"

#include "base/array.h"
#include "base/disk.h"
#include "base/file.h"
#include "base/number.h"
#include "cluster/history/away.h"
#include "cluster/history/derive.h"
#include "cluster/history/filter.h"
#include "cluster/history/folder.h"
#include "cluster/log/files.h"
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
/* A volume is cut only if it exceeds the usual size by this factor. Each cut copies replaced
 * versions, so a small cut gains nothing. */
#define CUT_FACTOR 3
/* The files of this many of the newest finished volumes stay open. */
#define OPEN_MAX 64
/* Bounds on the sequence numbers that one volume of a version store (shelf.h) can use. The second
 * bound includes the jumps that shelf_follow makes. */
#define VOLUME_PLACES_MAX (UINT64_C(2) * WRITER_ROWS_MAX)
#define VOLUME_LEAP_MAX   (UINT64_C(4) * UINT32_MAX)

static void volume_name(uint64_t number, char ret_name[32])
{
    snprintf(ret_name, 32, VOLUME_NAME, (unsigned long long)number);
}

static void volume_close(struct volume *volume)
{
    if (volume->fd >= 0) {
        close(volume->fd);
    }
    volume->fd = -1;
}

int archive_volume_use(struct archive *archive, size_t i)
{
    assert(i <= archive->n_volumes);
    struct volume *volume = archive_volume(archive, i);
    char name[32];
    if (volume->fd < 0) {
        volume_name(volume->number, name);
        volume->fd = file_open(archive->folder, name, O_RDONLY, 0);
    }
    return volume->fd >= 0 ? 0 : -errno;
}

void archive_volume_leave(struct archive *archive, size_t i)
{
    assert(i <= archive->n_volumes);
    if (i + OPEN_MAX < archive->n_volumes) {
        volume_close(&archive->volumes[i]);
    }
}

/* ---- The list of volumes ---- */

static void draft_remove(const struct archive *archive, const char *name)
{
    if (faccessat(archive->folder, name, F_OK, 0) == 0) {
        (void)file_unlink(archive->folder, name);
    }
}

static int volume_add(struct archive *archive, const struct volume *volume)
{
    if (!array_reserve(&archive->volumes, &archive->capacity, archive->n_volumes + 1)) {
        return -ENOMEM;
    }
    archive->volumes[archive->n_volumes++] = *volume;
    if (archive->n_volumes > OPEN_MAX) {
        archive_volume_leave(archive, archive->n_volumes - OPEN_MAX - 1);
    }
    return 0;
}

static int durably_unlink(const struct archive *archive, const char *name)
{
    return (file_unlink(archive->folder, name) == 0 || errno == ENOENT) &&
                   file_sync(archive->folder) == 0
               ? 0
               : -errno;
}

/* Deletes the files of the n oldest volumes. They must go together, because the versions that they
 * replace among themselves were not saved.
 *
 * The newest of them is first renamed to the draft's name. After a crash, that file proves that the
 * volumes before the gap are to be deleted. A full disk may refuse even the rename: after a crash
 * the volume then counts as missing.
 */
static int files_remove(const struct archive *archive, size_t n)
{
    assert(n > 0 && n <= archive->n_volumes);
    char name[32];
    volume_name(archive->volumes[n - 1].number, name);
    if (n == 1) {
        return durably_unlink(archive, name);
    }
    (void)file_rename(archive->folder, name, VOLUME_DRAFT);
    for (size_t i = n; i > 0; i--) {
        volume_name(archive->volumes[i - 1].number, name);
        if ((file_unlink(archive->folder, name) != 0 && errno != ENOENT) ||
            ((i == n || i == 1) && file_sync(archive->folder) != 0)) {
            return -errno;
        }
    }
    return durably_unlink(archive, VOLUME_DRAFT);
}

int archive_remove_oldest(struct archive *archive, size_t n)
{
    assert(n <= archive->n_volumes);
    if (n == 0) {
        return 0;
    }
    for (size_t i = 0; i < n; i++) {
        volume_close(&archive->volumes[i]);
    }
    int error = inventory_withdraw(archive->options.inventory);
    if (error == 0) {
        error = files_remove(archive, n);
    }
    archive->n_volumes -= n;
    memmove(archive->volumes, archive->volumes + n, archive->n_volumes * sizeof(*archive->volumes));
    return error;
}

/* ---- Opening ---- */

static void file_remove(const struct archive *archive, uint64_t number)
{
    char name[32];
    volume_name(number, name);
    (void)file_unlink(archive->folder, name);
}

/* Whether `next` continues `volume`. A version store may have a gap between the two. */
static bool volume_reaches(const struct archive *archive, const struct volume *volume,
                           const struct volume *next)
{
    return volume->last_index == next->index ||
           (archive->options.is_shelf && volume->last_index < next->index &&
            volume->last_revision <= next->tree.revision);
}

/* Opens the finished volumes that lead up to the newest volume without a gap, and deletes the
 * others. */
static int volumes_open(struct archive *archive, const uint64_t *numbers, size_t n)
{
    struct volume *volumes = calloc(n + 1, sizeof(*volumes));
    struct damage_site site = {""};
    size_t first = n;
    int error = 0;
    if (volumes == NULL) {
        return -ENOMEM;
    }
    for (volumes[n] = archive->writer.volume; first > 0; first--) {
        struct volume *volume = &volumes[first - 1];
        error = volume_open(archive->folder, numbers[first - 1], volume);
        if (volume_is_damage(error)) {
            site = volume_damage_site(error);
            const int second =
                volume_open_damaged(archive->folder, numbers[first - 1], volume + 1, volume);
            volume->damage_site = site;
            damage_site_clear();
            /* A failed read must not make the volume look beyond repair, which would delete it. */
            error = second == -EBADMSG ? error : second;
        }
        if (error != 0) {
            break;
        }
        volume_close(volume);
        if (!volume_reaches(archive, volume, volume + 1)) {
            break;
        }
    }
    if (error == -EBADMSG) { /* The volume is damaged, or a crash has interrupted archive_restart */
        if (first < n || archive->writer.rows.n > 0) {
            archive->has_lost = true;
            archive->loss_site = site;
        }
        error = 0;
    }
    for (size_t i = 0; i < first && error == 0; i++) {
        /* Sync after each deletion, so that a crash leaves no gap. */
        file_remove(archive, numbers[i]);
        error = file_sync(archive->folder) == 0 ? 0 : -errno;
    }
    for (size_t i = first; i < n && error == 0; i++) {
        error = volume_add(archive, &volumes[i]);
    }
    free(volumes);
    return error;
}

/* Begins a volume that follows missing volumes. A version store skips `n_places` sequence numbers,
 * which the missing volumes may have used. */
static int volume_begin_beyond(struct archive *archive, uint64_t number, uint64_t n_places)
{
    struct writer *writer = &archive->writer;
    if (archive->options.is_shelf) {
        writer->place.index += n_places;
        writer->place.revision += n_places;
    }
    return writer_begin(writer, number);
}

/* Finishes the newest volume and begins the next, skipping `n_missing` volume numbers. */
static int newest_finish(struct archive *archive, uint64_t n_missing)
{
    struct volume finished;
    int error = writer_finish(&archive->writer, &finished);
    if (error != 0) {
        return error;
    }
    assert(finished.last_index == archive->writer.place.index);
    error = volume_add(archive, &finished);
    if (error != 0) {
        return error;
    }
    return volume_begin_beyond(archive, finished.number + n_missing + 1,
                               n_missing * VOLUME_PLACES_MAX);
}

/* Resumes the newest volume that has a valid header, and deletes later ones, which a crash may have
 * left. Sets *n to the number of remaining volumes. If none remains, begins an empty volume.
 * `marked` is the highest number of a volume that is marked as missing. */
static int newest_open(struct archive *archive, const uint64_t *numbers, size_t *n, uint64_t marked)
{
    struct writer *writer = &archive->writer;
    const uint64_t next = number_most(*n > 0 ? numbers[*n - 1] : 0, marked) + 1;
    for (; *n > 0; --*n) {
        int error = writer_resume(writer, numbers[*n - 1]);
        if (error != -EBADMSG) {
            return error;
        }
        const struct damage_site site = damage_site_take();
        if (lseek(writer->volume.fd, 0, SEEK_END) > VOLUME_FIRST) {
            archive->has_lost = true;
            archive->loss_site = site;
        }
        file_remove(archive, numbers[*n - 1]);
    }
    writer->place = (struct history_place){0};
    return volume_begin_beyond(archive, next, marked * VOLUME_LEAP_MAX);
}

struct history_place archive_stored_place(const char *directory, uint8_t command_type)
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

int archive_open(struct archive *archive, const struct archive_options *options)
{
    *archive = (struct archive){.options = *options, .writer.volume.fd = -1};
    uint64_t volume_bytes = options->bytes_max / ARCHIVE_PARTS;
    volume_bytes = volume_bytes < VOLUME_BYTES_MIN   ? VOLUME_BYTES_MIN
                   : volume_bytes > VOLUME_BYTES_MAX ? VOLUME_BYTES_MAX
                                                     : volume_bytes;
    archive->folder = file_folder_open(options->directory);
    if (archive->folder < 0) {
        return -errno;
    }
    archive->reader.decompressor = command_decompressor_new();
    int error = writer_open(&archive->writer, archive->folder, options->command_type, volume_bytes);
    if (error != 0 || archive->reader.decompressor == NULL) {
        return -ENOMEM;
    }
    draft_remove(archive, VOLUME_SWEPT);
    uint64_t *numbers = NULL, marked;
    size_t n = 0;
    if ((error = history_folder_last(options->directory, AWAY_SUFFIX, &marked)) != 0 ||
        (error = log_files_list(archive->folder, VOLUME_SUFFIX, &numbers, &n)) != 0) {
        return error;
    }
    if (n == 0 || numbers[n - 1] - numbers[0] < n) {
        /* Without a gap in the numbers the draft proves nothing (files_remove), and may fill the
         * disk. */
        draft_remove(archive, VOLUME_DRAFT);
    }
    error = newest_open(archive, numbers, &n, marked);
    if (error == 0 && n > 0) {
        error = volumes_open(archive, numbers, n - 1);
    }
    free(numbers);
    if (error != 0) {
        return error;
    }
    draft_remove(archive, VOLUME_DRAFT);
    const uint64_t newest = archive->writer.volume.number;
    if (marked > newest) {
        return newest_finish(archive, marked - newest);
    }
    return 0;
}

void archive_close(struct archive *archive)
{
    for (size_t i = 0; i < archive->n_volumes; i++) {
        volume_close(&archive->volumes[i]);
    }
    free(archive->volumes);
    if (archive->folder >= 0) {
        writer_close(&archive->writer);
        close(archive->folder);
    }
    entry_reader_close(&archive->reader);
    free(archive->derived.bytes);
}

/* ---- Writing ---- */

int archive_restart(struct archive *archive, const struct history_place *place)
{
    uint64_t former = archive->writer.volume.number;
    int error = inventory_withdraw(archive->options.inventory);
    if (error != 0) {
        return error;
    }
    error = archive_remove_oldest(archive, archive->n_volumes);
    if (error == 0) {
        error = writer_restart(&archive->writer, former + 1, place);
    }
    /* Delete the former volume durably: if a crash brought it back, it would look damaged. */
    file_remove(archive, former);
    if (error == 0 && file_sync(archive->folder) != 0) {
        error = -errno;
    }
    archive->reader.volume = archive->guessed = 0;
    return error;
}

uint64_t archive_bytes(const struct archive *archive)
{
    uint64_t bytes = archive->writer.volume.entries_end;
    for (size_t i = 0; i < archive->n_volumes; i++) {
        bytes += archive->volumes[i].bytes;
    }
    return bytes;
}

uint64_t archive_begin(const struct archive *archive)
{
    return archive->n_volumes > 0 ? archive->volumes[0].tree.revision
                                  : archive->writer.volume.tree.revision;
}

uint64_t archive_begin_ms(const struct archive *archive)
{
    return archive->n_volumes > 0 ? archive->volumes[0].first_ms : archive->writer.volume.first_ms;
}

uint64_t archive_end_ms(const struct archive *archive)
{
    return archive->writer.volume.last_ms != 0 || archive->n_volumes == 0
               ? archive->writer.volume.last_ms
               : archive->volumes[archive->n_volumes - 1].last_ms;
}

int archive_finish(struct archive *archive)
{
    return newest_finish(archive, 0);
}

int archive_add_outlined(struct archive *archive, uint64_t index, const struct log_entry *entry,
                         const struct outline *outline, const void *outcome, size_t outcome_bytes)
{
    int error = writer_add(&archive->writer, index, entry, outline, outcome, outcome_bytes);
    if (error != 0) {
        return error;
    }
    if (writer_is_full(&archive->writer)) {
        return archive_finish(archive);
    }
    return 0;
}

int archive_add_puts(struct archive *archive, const struct log_entry *entry)
{
    return archive_add_outlined(archive, archive->writer.place.index + 1, entry, NULL, NULL, 0);
}

int archive_add(struct archive *archive, uint64_t index, const struct log_entry *entry,
                const void *outcome, size_t outcome_bytes)
{
    if (outcome == NULL && entry->type == archive->options.command_type) {
        int error = outcome_derive(archive, entry, &archive->derived);
        if (error != 0) {
            return error;
        }
        outcome = archive->derived.bytes;
        outcome_bytes = archive->derived.n;
    }
    return archive_add_outlined(archive, index, entry, NULL, outcome, outcome_bytes);
}

int archive_sync(struct archive *archive)
{
    return writer_sync(&archive->writer);
}

static uint64_t without(uint64_t a, uint64_t b)
{
    return a > b ? a - b : 0;
}

struct archive_room archive_room(const struct archive *archive)
{
    const struct archive_options *options = &archive->options;
    struct statvfs fs;
    if (fstatvfs(archive->folder, &fs) != 0) {
        return (struct archive_room){.bytes = DISK_BYTES_UNKNOWN};
    }
    const uint64_t free_bytes = disk_free_bytes(&fs), least = options->free_bytes_min;
    const uint64_t for_all = without(free_bytes + archive->reusable_bytes, least);
    const uint64_t for_log = without(free_bytes, options->log_free_bytes_min);
    const uint64_t bytes = for_all < for_log ? for_all : for_log;
    const uint64_t part = (uint64_t)fs.f_blocks * fs.f_frsize / 16;
    return (struct archive_room){.bytes = bytes, .is_short = bytes < (part < least ? part : least)};
}

bool archive_is_aged(const struct archive *archive, uint64_t now_ms)
{
    const uint64_t begun = archive->writer.volume.first_ms;
    return begun != 0 && begun < now_ms &&
           now_ms - begun > archive->options.age_ms_max / ARCHIVE_PARTS;
}

size_t archive_surplus(const struct archive *archive, uint64_t oldest_ms, uint64_t other_bytes)
{
    uint64_t bytes = other_bytes + archive->writer.volume.entries_end;
    size_t n = archive->n_volumes;
    for (; n > 0; n--) {
        bytes += archive->volumes[n - 1].bytes;
        if (bytes > archive->options.bytes_max || archive->volumes[n - 1].last_ms < oldest_ms) {
            break;
        }
    }
    return n;
}

/* ---- Cutting ---- */

/* Finds the revision and position of the first change at or after `position`. Returns false if
 * there is none, or if the volume's index cannot be read. */
static bool change_from(const struct volume *volume, uint64_t position, struct tree_row *ret_row)
{
    struct tree_cursor cursor = {.tree = &volume->tree, .fd = volume->fd, .volume = volume->number};
    int error = tree_seek(&cursor, "", 0, UINT64_MAX);
    *ret_row = (struct tree_row){.revision = UINT64_MAX};
    for (; error == 0; error = tree_next(&cursor)) {
        if (cursor.row.position >= position && cursor.row.revision < ret_row->revision) {
            ret_row->revision = cursor.row.revision;
            ret_row->position = cursor.row.position;
        }
    }
    return error == -ENOENT && ret_row->revision != UINT64_MAX;
}

/* Estimates the bytes needed for one version of each key in the volume. */
static uint64_t keys_bytes(const struct volume *volume)
{
    struct tree_cursor cursor = {.tree = &volume->tree, .fd = volume->fd, .volume = volume->number};
    uint64_t n_rows = 0, n_keys = 0, last = 0;
    for (int error = tree_seek(&cursor, "", 0, UINT64_MAX); error == 0;
         error = tree_next(&cursor)) {
        const uint64_t hash = filter_hash(cursor.row.key, cursor.row.key_len);
        n_rows++;
        n_keys += hash != last;
        last = hash;
    }
    return n_rows > 0 ? volume->bytes * n_keys / n_rows : 0;
}

/* Writes a finished draft with the volume's entries from the change `first` on. */
static int draft_write(const struct archive *archive, const struct volume *volume,
                       const struct tree_row *first, struct volume *ret_draft)
{
    struct history_place place = archive->writer.place;
    struct writer writer;
    place.revision = first->revision - 1;
    int error = writer_open(&writer, archive->folder, archive->options.command_type, UINT64_MAX);
    if (error != 0) {
        goto done;
    }
    writer.draft = VOLUME_DRAFT;
    error = writer_copy(&writer, volume, first->position, place);
    if (error != 0) {
        goto done;
    }
    error = writer_finish(&writer, ret_draft);
done:
    writer_close(&writer);
    return error;
}

/* Copies the newest entries of volume `i` to a draft file. The cut leaves room for one more volume,
 * for quiet keys, and for copies of the versions that the remaining entries replace. A second cut
 * would free none of those copies. */
bool archive_cut_prepare(struct archive *archive, size_t i, uint64_t other_bytes,
                         struct volume *ret_draft)
{
    assert(i < archive->n_volumes);
    const struct volume *volume = &archive->volumes[i];
    const uint64_t usual = archive->writer.bytes_max;
    if (volume->entries_end <= CUT_FACTOR * usual || archive_volume_use(archive, i) != 0) {
        return false;
    }
    uint64_t taken = other_bytes + 2 * usual + archive->writer.volume.entries_end;
    for (size_t k = i + 1; k < archive->n_volumes; k++) {
        taken += archive->volumes[k].bytes;
    }
    const uint64_t room = without(archive->options.bytes_max, taken), copies = keys_bytes(volume);
    const uint64_t excess = without(volume->bytes, copies < room / 2 ? room - copies : room / 2);
    const double share = (double)(excess > usual ? excess : usual) / (double)volume->bytes;
    const uint64_t position = VOLUME_FIRST + (uint64_t)(share * (double)volume->entries_end);
    struct tree_row first;
    if (!change_from(volume, position, &first)) {
        return false;
    }
    if (draft_write(archive, volume, &first, ret_draft) != 0) {
        draft_remove(archive, VOLUME_DRAFT);
        return false;
    }
    volume_close(ret_draft);
    return true;
}

static int draft_publish(struct archive *archive, const char *draft, uint64_t number)
{
    char name[32];
    volume_name(number, name);
    archive->reader.volume = 0;
    return file_rename(archive->folder, draft, name) == 0 && file_sync(archive->folder) == 0
               ? 0
               : -errno;
}

/* Replaces volume `i` by its shorter draft. The rename is the commit point: it leaves a gap before
 * the volume, so after a crash archive_open deletes the older volumes. */
int archive_cut(struct archive *archive, size_t i, const struct volume *draft)
{
    assert(i < archive->n_volumes);
    assert(draft->number == archive->volumes[i].number);
    const bool is_clean = archive->volumes[i].sweep == VOLUME_CLEAN;
    int error = inventory_withdraw(archive->options.inventory);
    if (error != 0) {
        return error;
    }
    error = draft_publish(archive, VOLUME_DRAFT, draft->number);
    if (error != 0) {
        return error;
    }
    volume_close(&archive->volumes[i]);
    archive->volumes[i] = *draft;
    archive->volumes[i].sweep = is_clean ? VOLUME_CLEAN : VOLUME_SUSPECT;
    return archive_remove_oldest(archive, i);
}

/* Replaces volume `i` by a rewritten copy. The last log index is carried over, because entries
 * without commands leave nothing in a file. */
int archive_replace(struct archive *archive, size_t i, struct writer *draft)
{
    assert(i <= archive->n_volumes);
    assert(draft != &archive->writer && draft->draft != NULL);
    struct volume *volume = archive_volume(archive, i), finished;
    const struct history_place place = archive->writer.place;
    const bool is_finished = i < archive->n_volumes;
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
    error = draft_publish(archive, draft->draft, volume->number);
    if (is_finished) {
        volume_close(&finished);
        volume_close(volume);
        *volume = finished;
        return error;
    }
    if (error == 0) {
        error = writer_resume(&archive->writer, volume->number);
    }
    archive->writer.place = place;
    archive->writer.synced = volume->last_index = place.index;
    return error;
}
