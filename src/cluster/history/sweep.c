/* See sweep.h. */
#include "cluster/history/sweep.h"

#include "base/clock.h"
#include "base/file.h"
#include "state/command/compression.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* The entry that the reader holds. */
struct entry {
    struct entry_reader *reader;
    struct past *present;
    const struct volume *volume;
    bool is_shelf;
    unsigned char *copy; /* Without the erased values. NULL: it has none so far */
};

/* ---- An entry ---- */

/* Only the last put of a key counts in a command, and only if no delete follows. */
static int is_current(struct entry *entry, const struct tree_row *row, const struct command_op *put)
{
    struct entry_reader *reader = entry->reader;
    struct entry_change change;
    const int error = entry_change(reader, entry->volume, row, &change);
    return error != 0
               ? error
               : change.op.value == put->value &&
                     (change.put.version != 0 || reader->is_puts || !reader->outcome.has_puts);
}

/* `row` has the command's revision; 0: it has changed nothing. 1, 0, or a negative errno number. */
static int put_is_erased(struct entry *entry, struct tree_row row, const struct command_op *put,
                         uint64_t erased)
{
    if (row.revision == 0 || row.revision > erased) {
        return row.revision == 0;
    }
    row.key = put->key;
    row.key_len = put->key_len;
    const uint64_t before = past_erased_before(entry->present, put->key, put->key_len);
    if (row.revision != before) {
        return row.revision < before;
    }
    const int result = is_current(entry, &row, put);
    return result < 0 ? result : result == 0;
}

static int put_erase(struct entry *entry, const unsigned char *op)
{
    const struct entry_reader *reader = entry->reader;
    if (entry->copy == NULL) {
        if ((entry->copy = malloc(reader->plain_bytes)) == NULL) {
            return -ENOMEM;
        }
        memcpy(entry->copy, reader->plain, reader->plain_bytes);
    }
    command_op_erase(entry->copy + (op - (const unsigned char *)reader->plain));
    return 0;
}

static int command_sweep(struct entry *entry, struct command_view command, struct tree_row row)
{
    const struct erasures *erasures = entry->present->archive.options.erasures;
    struct command_op facts, op;
    int error = 0;
    if (entry->is_shelf) {
        command_view_next(&command, &facts);
    }
    for (size_t i = entry->is_shelf; i < command.n_ops && error == 0; i++) {
        const unsigned char *at = command.next_op;
        command_view_next(&command, &op);
        const uint64_t erased = command_op_puts(&op) && op.expires_ms != COMMAND_ERASED
                                    ? erasures_revision(erasures, op.key, op.key_len)
                                    : 0;
        const int is_erased = erased == 0       ? 0
                              : entry->is_shelf ? shelf_is_erased(&facts, erased)
                                                : put_is_erased(entry, row, &op, erased);
        error = is_erased > 0 ? put_erase(entry, at) : is_erased;
    }
    return error;
}

static int entry_sweep(struct entry *entry, uint64_t revision)
{
    const struct entry_reader *reader = entry->reader;
    const bool is_puts = !outcome_is_needed(reader->entry);
    struct command_entry_view view = reader->entry;
    struct outcome_reader outcome = reader->outcome;
    struct outcome_change change = {0};
    bool has_change = !is_puts && outcome_next(&outcome, &change) == 0;
    int error = 0;
    for (size_t i = 0; i < reader->entry.count && error == 0; i++) {
        struct command_view command;
        command_entry_view_next(&view, &command);
        while (has_change && change.command < i) {
            has_change = outcome_next(&outcome, &change) == 0;
        }
        const struct tree_row row = {.revision = is_puts ? revision + i + 1
                                                 : has_change && change.command == i
                                                     ? change.revision
                                                     : 0,
                                     .position = reader->position,
                                     .command = 2 * i};
        if (command.type == COMMAND_WRITE || command.type == COMMAND_TXN) {
            error = command_sweep(entry, command, row);
        }
    }
    return error;
}

/* ---- The draft ---- */

static int draft_begin(struct sweep *sweep, const struct past *present,
                       const struct archive *archive, const struct volume *volume)
{
    struct history_place place = archive->writer.place;
    if (archive_room(&present->archive).bytes < volume->entries_end) {
        return -ENOSPC; /* Writes come first */
    }
    const int folder = file_open(archive->folder, ".", O_RDONLY | O_DIRECTORY, 0);
    if (folder < 0) {
        return -errno;
    }
    place.index = volume->index;
    place.revision = sweep->revision = volume->tree.revision;
    sweep->position = VOLUME_FIRST;
    sweep->has_draft = true;
    sweep->compressor = command_compressor_new();
    const int error = writer_open(&sweep->draft, folder, archive->options.command_type, UINT64_MAX);
    sweep->draft.draft = VOLUME_SWEPT;
    return error != 0 || sweep->compressor == NULL
               ? -ENOMEM
               : writer_restart(&sweep->draft, volume->number, &place);
}

static int draft_add(struct sweep *sweep, const unsigned char *copy)
{
    const struct entry_reader *reader = &sweep->reader;
    struct log_entry entry = reader->stored, plain = reader->stored;
    plain.payload = copy != NULL ? copy : reader->plain;
    plain.bytes = reader->plain_bytes;
    if (copy != NULL) {
        command_compressor_resume(sweep->compressor);
        entry.bytes = command_entry_compress(sweep->compressor, copy, plain.bytes, &entry.payload);
        entry = entry.bytes > 0 ? entry : plain;
    }
    sweep->draft.place.index = reader->index - 1;
    return writer_add(&sweep->draft, reader->index, &entry, &plain, reader->stored_outcome.payload,
                      reader->stored_outcome.bytes);
}

void sweep_close(struct sweep *sweep)
{
    if (sweep->has_draft) {
        (void)file_unlink(sweep->draft.folder, VOLUME_SWEPT);
        close(sweep->draft.folder);
        writer_close(&sweep->draft);
    }
    entry_reader_close(&sweep->reader);
    command_compressor_free(sweep->compressor);
    *sweep = (struct sweep){0};
}

/* ---- A volume ---- */

static int next_sweep(struct sweep *sweep, struct entry entry, const struct archive *archive)
{
    int error = entry_load(&sweep->reader, entry.volume, sweep->position);
    error = error == 0 ? entry_sweep(&entry, sweep->revision) : error;
    if (error == 0 && entry.copy != NULL && !sweep->has_draft) {
        error = draft_begin(sweep, entry.present, archive, entry.volume);
    } else if (error == 0) {
        error = sweep->has_draft ? draft_add(sweep, entry.copy) : 0;
        sweep->position = sweep->reader.end;
        sweep->revision = entry_revision(&sweep->reader, sweep->revision);
    }
    free(entry.copy);
    return error;
}

int sweep_step(struct sweep *sweep, struct past *present, struct archive *archive, bool is_shelf,
               size_t i, uint64_t until_ms)
{
    struct volume *volume = archive_volume(archive, i);
    const struct entry entry = {&sweep->reader, present, volume, is_shelf, NULL};
    if (volume->sweep != VOLUME_SWEEPING) {
        sweep_close(sweep);
        sweep->reader.decompressor = command_decompressor_new();
        sweep->position = VOLUME_FIRST;
        sweep->revision = volume->tree.revision;
    }
    int error = sweep->reader.decompressor != NULL ? archive_volume_use(archive, i) : -ENOMEM;
    for (bool is_first = true; error == 0 && sweep->position < volume->entries_end &&
                               (is_first || clock_now_ms() < until_ms);
         is_first = false) {
        error = next_sweep(sweep, entry, archive);
    }
    archive_volume_leave(archive, i);
    if (error == 0 && sweep->position < volume->entries_end) {
        volume->sweep = VOLUME_SWEEPING;
        return 0;
    }
    if (error == 0 && sweep->has_draft) {
        error = archive_replace(archive, i, &sweep->draft);
    }
    volume->sweep = error == 0 ? VOLUME_CLEAN : VOLUME_SUSPECT;
    sweep_close(sweep);
    return error;
}
