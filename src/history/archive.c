/* See archive.h. search.c reads. */
#include "history/archive.h"

#include "base/disk.h"
#include "command/compression.h"
#include "history/derive.h"
#include "log/files.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#define VOLUME_BYTES_MAX (64u << 20)
#define VOLUME_BYTES_MIN (64u << 10)
/* Finished volumes whose files stay open. */
#define OPEN_MAX 64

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
    assert(i < archive->n_volumes);
    struct volume *volume = &archive->volumes[i];
    char name[32];
    if (volume->fd < 0) {
        volume_name(volume->number, name);
        volume->fd = openat(archive->folder, name, O_RDONLY | O_CLOEXEC);
    }
    return volume->fd >= 0 ? 0 : -errno;
}

void archive_volume_leave(struct archive *archive, size_t i)
{
    if (i + OPEN_MAX < archive->n_volumes) {
        volume_close(&archive->volumes[i]);
    }
}

/* ---- The list ---- */

static int volume_add(struct archive *archive, const struct volume *volume)
{
    if (archive->n_volumes == archive->capacity) {
        size_t capacity = archive->capacity == 0 ? 32 : 2 * archive->capacity;
        struct volume *grown = realloc(archive->volumes, capacity * sizeof(*grown));
        if (grown == NULL) {
            return -ENOMEM;
        }
        archive->volumes = grown;
        archive->capacity = capacity;
    }
    archive->volumes[archive->n_volumes++] = *volume;
    if (archive->n_volumes > OPEN_MAX) {
        archive_volume_leave(archive, archive->n_volumes - OPEN_MAX - 1);
    }
    return 0;
}

/* A crash may leave some of them: the next start removes what is before a gap,
 * so the newest of them goes first. */
int archive_remove_oldest(struct archive *archive, size_t n)
{
    assert(n <= archive->n_volumes);
    int error = 0;
    if (n == 0) {
        return 0;
    }
    for (size_t i = n; i > 0; i--) {
        char name[32];
        volume_close(&archive->volumes[i - 1]);
        volume_name(archive->volumes[i - 1].number, name);
        if (unlinkat(archive->folder, name, 0) != 0 && errno != ENOENT) {
            error = -errno;
        }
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
    (void)unlinkat(archive->folder, name, 0);
}

/* Takes the volumes that reach the next one without a gap, and removes the others. */
static int volumes_open(struct archive *archive, const uint64_t *numbers, size_t n)
{
    uint64_t next = archive->writer.volume.index;
    size_t first = n;
    for (; first > 0; first--) {
        struct volume volume;
        int error = volume_open(archive->folder, numbers[first - 1], &volume);
        if (error != 0 && error != -EBADMSG) {
            return error;
        }
        if (error != 0) {
            break;
        }
        close(volume.fd);
        if (volume.last_index != next) {
            break;
        }
        next = volume.index;
    }
    for (size_t i = 0; i < first; i++) {
        file_remove(archive, numbers[i]);
    }
    int error = 0;
    for (size_t i = first; i < n && error == 0; i++) {
        struct volume volume;
        error = volume_open(archive->folder, numbers[i], &volume);
        error = error == 0 ? volume_add(archive, &volume) : error;
    }
    return error;
}

/* Goes on with the newest volume that has a beginning. A crash may have left one without. *n becomes
 * the number of volumes up to that one. */
static int newest_open(struct archive *archive, const uint64_t *numbers, size_t *n)
{
    struct writer *writer = &archive->writer;
    uint64_t next = *n > 0 ? numbers[*n - 1] + 1 : 1;
    for (; *n > 0; --*n) {
        int error = writer_resume(writer, numbers[*n - 1]);
        if (error != -EBADMSG) {
            return error;
        }
        file_remove(archive, numbers[*n - 1]);
    }
    writer->place = (struct history_place){0};
    return writer_begin(writer, next);
}

int archive_open(struct archive *archive, const struct archive_options *options)
{
    *archive = (struct archive){.options = *options, .writer.volume.fd = -1};
    uint64_t volume_bytes = options->bytes_max / ARCHIVE_PARTS;
    volume_bytes = volume_bytes < VOLUME_BYTES_MIN   ? VOLUME_BYTES_MIN
                   : volume_bytes > VOLUME_BYTES_MAX ? VOLUME_BYTES_MAX
                                                     : volume_bytes;
    archive->folder = mkdir(options->directory, 0700) == 0 || errno == EEXIST
                          ? open(options->directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
                          : -1;
    if (archive->folder < 0) {
        return -errno;
    }
    archive->reader.decompressor = command_decompressor_new();
    int error = writer_open(&archive->writer, archive->folder, options->command_type, volume_bytes);
    if (error != 0 || archive->reader.decompressor == NULL) {
        return -ENOMEM;
    }
    uint64_t *numbers = NULL;
    size_t n = 0;
    error = log_files_list(archive->folder, VOLUME_SUFFIX, &numbers, &n);
    error = error == 0 ? newest_open(archive, numbers, &n) : error;
    error = error == 0 && n > 0 ? volumes_open(archive, numbers, n - 1) : error;
    free(numbers);
    return error;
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
    command_decompressor_free(archive->reader.decompressor);
    free(archive->reader.memory);
    free(archive->derived.bytes);
}

/* ---- Writing ---- */

int archive_restart(struct archive *archive, const struct history_place *place)
{
    uint64_t former = archive->writer.volume.number;
    int error = archive_remove_oldest(archive, archive->n_volumes);
    error = error == 0 ? writer_restart(&archive->writer, former + 1, place) : error;
    file_remove(archive, former);
    archive->reader.volume = 0;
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

int archive_finish(struct archive *archive)
{
    struct volume finished;
    int error = writer_finish(&archive->writer, &finished);
    if (error != 0) {
        return error;
    }
    assert(finished.last_index ==
           archive->writer.place.index); /* The next one follows without a gap */
    error = volume_add(archive, &finished);
    return error == 0 ? writer_begin(&archive->writer, finished.number + 1) : error;
}

static int entry_add(struct archive *archive, uint64_t index, const struct log_entry *entry,
                     const void *outcome, size_t outcome_bytes)
{
    int error = writer_add(&archive->writer, index, entry, outcome, outcome_bytes);
    return error == 0 && writer_is_full(&archive->writer) ? archive_finish(archive) : error;
}

int archive_add_puts(struct archive *archive, const struct log_entry *entry)
{
    return entry_add(archive, archive->writer.place.index + 1, entry, NULL, 0);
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
    return entry_add(archive, index, entry, outcome, outcome_bytes);
}

int archive_sync(struct archive *archive)
{
    return writer_sync(&archive->writer);
}

/* Writes come first: the history leaves a little more than they need. */
bool archive_disk_is_short(const struct archive *archive)
{
    struct statvfs fs;
    uint64_t least = archive->options.free_bytes_min;
    if (fstatvfs(archive->folder, &fs) != 0) {
        return false;
    }
    uint64_t part = (uint64_t)fs.f_blocks * fs.f_frsize / 16;
    return disk_free_bytes(&fs) < least + (part < least ? part : least);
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
