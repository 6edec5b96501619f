/* Receives a copy of a history. copy_format.h describes its runs and records.
 *
 * 1. A RUN record creates a draft folder.
 * 2. The entries are appended to the journal or a version store there, with new log indexes.
 * 3. The END record renames the folder, which makes it a closed period (period_list.h).
 *
 * A malformed record, a failed write or a nearly full disk deletes the draft folder.
 *
 * Terms:
 * - A run is a gapless range of revisions in a copy.
 *
 * history.h defines the other terms.
 */
#include "base/bytes.h"
#include "base/damage_site.h"
#include "base/file.h"
#include "history/copy/copy_format.h"
#include "history/number_file.h"
#include "history/versions/delete_summary.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>

/* The journal and each version store of a received copy may take this many times the local size
 * limit; older volumes are dropped. The source's limit may be much higher. */
#define EXCESS_MAX 2

struct taking {
    struct history_import *import;
    const struct volume_series_options *options;
    const struct history_place *owner;
    struct file_path folder;
};

int history_import_drop(struct history_import *import, const char *directory)
{
    if (import->is_open) {
        volume_series_close(&import->series);
    }
    import->is_open = import->is_incomplete = false;
    return history_folder_remove(file_path_of(HISTORY_COPY_PATH, directory).text);
}

/* Creates the journal or a version store in the draft folder, beginning after `revision`. */
static int part_open(struct taking *taking, enum history_part part, uint64_t revision)
{
    assert(!taking->import->is_open);
    assert(part < HISTORY_PARTS);
    struct history_import *import = taking->import;
    struct volume_series_options options = *taking->options;
    struct history_place place = *taking->owner;
    snprintf(import->path, sizeof(import->path), HISTORY_COPY_PATH "%s", options.directory,
             history_parts[part]);
    options.directory = import->path;
    options.inventory = NULL;
    options.n_rearrangements = NULL;
    place.index = 0;
    place.revision = revision;
    import->is_open = true;
    import->part = part;
    const int error = volume_series_open(&import->series, &options);
    if (error != 0) {
        return error;
    }
    return volume_series_restart(&import->series, &place);
}

static int volume_end(struct history_import *import)
{
    struct volume_series *series = &import->series;
    int error = 0;
    if (series->writer.volume.entries_end > VOLUME_FIRST) {
        error = volume_series_finish(series);
    }
    while (error == 0 && series->n_volumes > 1 &&
           volume_series_bytes(series) / EXCESS_MAX > series->options.bytes_max) {
        import->is_incomplete |= import->part <= FOLDER_PART_REPLACED;
        error = volume_series_remove_oldest(series, 1);
    }
    return error;
}

static int part_close(struct history_import *import)
{
    assert(import->is_open);
    const int error = volume_end(import);
    if (import->part == FOLDER_PART_JOURNAL) {
        import->end = import->series.writer.place.revision;
    }
    volume_series_close(&import->series);
    import->is_open = false;
    return error;
}

/* Appends a received entry with its outcome. An entry that does not advance the revision counts as
 * damaged. */
static int entry_take(struct volume_series *series, struct bytes_reader *in, uint64_t outcome_bytes,
                      uint64_t bytes)
{
    const uint64_t before = series->writer.place.revision;
    const void *outcome = bytes_take(in, outcome_bytes);
    const struct log_entry entry = {
        .type = series->options.command_type, .payload = bytes_take(in, bytes), .bytes = bytes};
    if (in->failed) {
        return DAMAGE_FOUND(-EBADMSG);
    }
    int error;
    if (outcome_bytes > 0) {
        error = volume_series_add(series, series->writer.place.index + 1, &entry, outcome,
                                  outcome_bytes);
    } else {
        error = volume_series_add_puts(series, &entry);
    }
    if (error == -ENODATA) {
        return DAMAGE_FOUND(-EBADMSG);
    }
    if (error != 0) {
        return error;
    }
    if (series->writer.place.revision <= before) {
        return DAMAGE_FOUND(-EBADMSG);
    }
    return 0;
}

/* Stores the summary of deleted keys (delete_summary.h), but only up to the run's last revision.
 * For a node that is restored from this copy, the source's later deletes have never happened. */
static int delete_summary_take(const struct taking *taking, struct bytes_reader *in, uint64_t n)
{
    const struct history_import *import = taking->import;
    const unsigned char *bytes = bytes_take(in, n);
    const uint64_t end =
        import->part == FOLDER_PART_JOURNAL ? import->series.writer.place.revision : import->end;
    if (in->failed) {
        return DAMAGE_FOUND(-EBADMSG);
    }
    return delete_summary_import(taking->folder.text, bytes, (size_t)n, end);
}

static int run_end(struct taking *taking, uint64_t complete, uint64_t resumes, uint64_t *ret_period)
{
    struct history_import *import = taking->import;
    int error = part_close(import);
    if (error != 0) {
        return error;
    }
    error = number_file_write(taking->folder.text, NUMBER_FILE_INCOMPLETE,
                              import->is_incomplete ? import->end : complete);
    if (error != 0) {
        return error;
    }
    if (resumes != 0) {
        error = number_file_write(taking->folder.text, NUMBER_FILE_RESUMES, resumes);
        if (error != 0) {
            return error;
        }
    }
    return history_folder_publish(taking->options->directory, taking->folder.text, ret_period);
}

/* Decodes one record, and applies it to the draft folder. */
static int record_take(struct taking *taking, struct bytes_reader *in, uint64_t *ret_period)
{
    struct history_import *import = taking->import;
    const uint64_t kind = bytes_get(in, 1);
    const uint64_t first = bytes_get_varint(in), second = bytes_get_varint(in);
    int error;
    if (in->failed) {
        return DAMAGE_FOUND(-EBADMSG);
    }
    if (kind != COPY_RUN && !import->is_open) {
        return DAMAGE_FOUND(-EBADMSG);
    }
    switch (kind) {
    case COPY_RUN:
        error = history_import_drop(import, taking->options->directory);
        if (error != 0) {
            return error;
        }
        return part_open(taking, FOLDER_PART_JOURNAL, first);
    case COPY_ENTRY:
        return entry_take(&import->series, in, first, second);
    case COPY_VOLUME:
        return volume_end(import);
    case COPY_PART:
        if (first < import->part || first >= HISTORY_PARTS) {
            return DAMAGE_FOUND(-EBADMSG);
        }
        if (first == import->part) {
            return 0;
        }
        error = part_close(import);
        if (error != 0) {
            return error;
        }
        return part_open(taking, (enum history_part)first, 0);
    case COPY_ENDS:
        return delete_summary_take(taking, in, first);
    case COPY_END:
        if (bytes_left(in) != 0) {
            return DAMAGE_FOUND(-EBADMSG);
        }
        return run_end(taking, first, second, ret_period);
    default:
        return DAMAGE_FOUND(-EBADMSG);
    }
}

int history_import_take(struct history_import *import, const struct volume_series_options *options,
                        const struct history_place *owner, const void *bytes, size_t n,
                        uint64_t *ret_period)
{
    struct taking taking = {import, options, owner,
                            file_path_of(HISTORY_COPY_PATH, options->directory)};
    struct bytes_reader in = bytes_reader_of(bytes, n);
    int error = 0;
    if (n > 0 && bytes_get(&in, 8) != COPY_MAGIC) {
        error = DAMAGE_FOUND(-EBADMSG);
    } else if (n > 0 && !copy_version_is_known(bytes_get(&in, 1))) {
        error = -EPROTO;
    }
    *ret_period = 0;
    while (error == 0 && bytes_left(&in) > 0) {
        error = record_take(&taking, &in, ret_period);
    }
    if (error == 0 && import->is_open && volume_series_disk_room(&import->series).is_short) {
        error = -ENOSPC; /* Leave the remaining space to clients' writes */
    }
    if (error != 0) {
        (void)history_import_drop(import, options->directory);
    }
    return error;
}
