/* Rewrites a volume without its erased values and its damage (rewrite.h).
 *
 * For a sound volume:
 * 1. Read the entries. If none has an erased value or a dictionary, the volume stays as it is.
 * 2. Otherwise start again, and copy each entry to a draft file, with those values zeroed.
 * 3. Replace the volume by the draft, with one rename.
 *
 * A damaged volume always gets a draft. Its unreadable ranges of revisions are called holes:
 * 1. The first run lists the holes, so that members can send these entries as patches.
 * 2. The second run fills the holes from the patches. A hole without a patch keeps its keys in the
 *    index.
 *
 * A failure before the rename leaves the volume unchanged. Entries are not given up for read errors
 * that may be temporary.
 *
 * history.h defines the terms.
 */
#include "history/upkeep/rewrite.h"

#include "base/clock.h"
#include "base/damage_site.h"
#include "base/file.h"
#include "history/step.h"
#include "state/command/compression.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* The entry that the reader holds. */
struct entry {
    struct volume_entry_reader *reader;
    struct period *present;
    const struct volume *volume;
    bool is_version_store;
    /* A plain copy of the entry without erased values; NULL: none was needed so far. */
    unsigned char *copy;
    /* Each erased key costs a search of the history, so the work on an entry is resumable (step.h).
     * n_done operations were dealt with in earlier steps, and n_seen are passed in this one. */
    uint64_t until_ms;
    size_t n_done, n_seen;
};

/* ---- Zeroing the erased values in one entry ---- */

/* Returns 1 if this put has made the row's version, 0 if not, or a negative errno number. Only a
 * key's last put in a command counts, and only if no delete follows. */
static int is_current(struct entry *entry, const struct tree_row *row, const struct command_op *put)
{
    struct volume_entry_reader *reader = entry->reader;
    struct volume_entry_change change;
    const int error = volume_entry_change(reader, entry->volume, row, &change);
    return error != 0
               ? error
               : change.op.value == put->value &&
                     (change.put.version != 0 || reader->is_puts || !reader->outcome.has_puts);
}

/* Returns 1 if the erasure at revision `erased` covers the put, 0 if not, or a negative errno
 * number. `row` has the command's revision, or 0 if the command has changed nothing. */
static int put_is_erased(struct entry *entry, struct tree_row row, const struct command_op *put,
                         uint64_t erased)
{
    if (row.revision == 0 || row.revision > erased) {
        return row.revision == 0;
    }
    row.key = put->key;
    row.key_len = put->key_len;
    const uint64_t before = period_erased_before(entry->present, put->key, put->key_len);
    if (row.revision != before) {
        return row.revision < before;
    }
    const int result = is_current(entry, &row, put);
    return result < 0 ? result : result == 0;
}

static int copy_make(struct entry *entry)
{
    const struct volume_entry_reader *reader = entry->reader;
    if ((entry->copy = malloc(reader->plain_bytes)) == NULL) {
        return -ENOMEM;
    }
    memcpy(entry->copy, reader->plain, reader->plain_bytes);
    return 0;
}

static int put_erase(struct entry *entry, const unsigned char *op)
{
    if (entry->copy == NULL && copy_make(entry) != 0) {
        return -ENOMEM;
    }
    command_op_erase(entry->copy + (op - (const unsigned char *)entry->reader->plain));
    return 0;
}

/* Zeroes the command's erased values in the entry's copy. May return STEP_PAUSED. */
static int erase_in_command(struct entry *entry, struct command_view command, struct tree_row row)
{
    const struct erasures *erasures = entry->present->journal.options.erasures;
    struct command_op metadata, op;
    int error = 0;
    if (entry->is_version_store) {
        command_view_next(&command, &metadata);
    }
    for (size_t i = entry->is_version_store; i < command.n_ops && error == 0; i++) {
        const unsigned char *at = command.next_op;
        command_view_next(&command, &op);
        if (++entry->n_seen <= entry->n_done) {
            continue;
        }
        const uint64_t erased = command_op_puts(&op) && op.expires_ms != COMMAND_ERASED
                                    ? erasures_revision(erasures, op.key, op.key_len)
                                    : 0;
        if (erased == 0) {
            continue;
        }
        int is_erased;
        if (entry->is_version_store) {
            is_erased = version_store_is_erased(&metadata, erased);
        } else {
            is_erased = put_is_erased(entry, row, &op, erased);
        }
        if (is_erased < 0) {
            return is_erased;
        }
        if (is_erased > 0) {
            error = put_erase(entry, at);
        }
        if (error == 0 && step_is_over(entry->until_ms)) {
            return STEP_PAUSED;
        }
    }
    return error;
}

/* Finds the revision of each command, and zeroes its erased values. `revision` is the revision
 * before the entry. */
static int erase_in_entry(struct entry *entry, uint64_t revision)
{
    const struct volume_entry_reader *reader = entry->reader;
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
            error = erase_in_command(entry, command, row);
        }
    }
    return error;
}

/* Makes entry->copy, if the stored entry cannot serve. May return STEP_PAUSED. */
static int entry_clean(struct entry *entry, uint64_t revision)
{
    int result = volume_entry_unpack(entry->reader);
    if (result == 0 && entry->reader->is_packed && entry->copy == NULL) {
        result = copy_make(entry);
    }
    if (result == 0 && erasures_wait(entry->present->journal.options.erasures)) {
        result = erase_in_entry(entry, revision);
    }
    return result;
}

int rewrite_entry(struct period *present, struct volume_entry_reader *reader,
                  const struct volume *volume, bool is_version_store, uint64_t revision,
                  unsigned char **ret_copy)
{
    struct entry entry = {.reader = reader,
                          .present = present,
                          .volume = volume,
                          .is_version_store = is_version_store,
                          .until_ms = STEP_UNLIMITED};
    const int error = entry_clean(&entry, revision);
    if (error != 0) {
        free(entry.copy);
    }
    *ret_copy = error == 0 ? entry.copy : NULL;
    return error;
}

struct log_entry rewrite_compress(struct command_compressor *compressor,
                                  const struct volume_entry_reader *reader,
                                  const unsigned char *copy)
{
    if (copy == NULL && !reader->is_split) {
        return reader->stored;
    }
    copy = copy != NULL ? copy : reader->plain;
    const struct log_entry plain = {reader->stored.term, reader->stored.type, copy,
                                    reader->plain_bytes};
    struct log_entry entry = plain;
    command_compressor_resume(compressor);
    entry.bytes = command_entry_compress(compressor, copy, plain.bytes, &entry.payload);
    return entry.bytes > 0 ? entry : plain;
}

/* ---- Writing the draft file that will replace the volume ---- */

/* Creates the draft file, and goes back to the volume's first entry. */
static int draft_begin(struct rewrite *rewrite, const struct period *present,
                       const struct volume_series *series, const struct volume *volume)
{
    assert(!rewrite->has_draft);
    struct history_place place = series->writer.place;
    if (volume_series_disk_room(&present->journal).bytes < volume->entries_end) {
        return -ENOSPC; /* Leave the remaining space to clients' writes */
    }
    const int folder = file_open(series->folder, ".", O_RDONLY | O_DIRECTORY, 0);
    if (folder < 0) {
        return -errno;
    }
    place.index = volume->index;
    place.revision = rewrite->revision = volume->tree.revision;
    rewrite->position = VOLUME_FIRST;
    rewrite->has_draft = true;
    rewrite->compressor = command_compressor_new();
    const int error =
        writer_open(&rewrite->draft, folder, series->options.command_type, UINT64_MAX);
    rewrite->draft.draft = VOLUME_REWRITE_DRAFT;
    if (error != 0 || rewrite->compressor == NULL) {
        return -ENOMEM;
    }
    return writer_restart(&rewrite->draft, volume->number, &place);
}

static int draft_add(struct rewrite *rewrite, uint64_t index, const unsigned char *copy)
{
    assert(rewrite->has_draft && !rewrite->is_spoiled);
    const struct volume_entry_reader *reader = &rewrite->reader;
    const struct log_entry entry = rewrite_compress(rewrite->compressor, reader, copy);
    return writer_add_loaded(&rewrite->draft, index, &entry, reader);
}

void rewrite_close(struct rewrite *rewrite)
{
    if (rewrite->has_draft) {
        (void)file_unlink(rewrite->draft.folder, VOLUME_REWRITE_DRAFT);
        close(rewrite->draft.folder);
        writer_close(&rewrite->draft);
    }
    free(rewrite->copy);
    volume_entry_reader_close(&rewrite->reader);
    command_compressor_free(rewrite->compressor);
    *rewrite = (struct rewrite){0};
}

/* ---- Going through the entries of a volume ---- */

struct step {
    struct rewrite *rewrite;
    struct period *present;
    struct period_volume at;
    struct patches *patches;
};

/* Copies the loaded entry to the draft without its erased values, or begins the draft at the first
 * such value. `volume` holds the entry: it is the one being rewritten, or that of the patches. If
 * the deadline comes first, the rewrite stays at this entry. */
static int entry_take(const struct step *step, const struct volume *volume, uint64_t index,
                      uint64_t until_ms)
{
    struct rewrite *rewrite = step->rewrite;
    struct entry entry = {.reader = &rewrite->reader,
                          .present = step->present,
                          .volume = volume,
                          .is_version_store = step->at.part != FOLDER_PART_JOURNAL,
                          .copy = rewrite->copy,
                          .until_ms = until_ms,
                          .n_done = rewrite->n_done};
    rewrite->copy = NULL;
    rewrite->n_done = 0;
    int result = 0;
    if (!rewrite->is_spoiled) {
        result = entry_clean(&entry, rewrite->revision);
    }
    if (result >= 0 && entry.copy != NULL && !rewrite->has_draft) {
        result = draft_begin(rewrite, step->present, step->at.series, volume);
    } else if (result == STEP_PAUSED) {
        rewrite->copy = entry.copy;
        rewrite->n_done = entry.n_seen;
        return 0;
    } else if (result == 0) {
        if (rewrite->has_draft && !rewrite->is_spoiled) {
            result = draft_add(rewrite, index, entry.copy);
        }
        rewrite->position = volume == step->at.volume ? rewrite->reader.end : rewrite->position;
        rewrite->revision = volume_entry_revision(&rewrite->reader, rewrite->revision);
    }
    free(entry.copy);
    return result;
}

/* Handles a hole up to `upto` that has no patch. The first run asks for patches. The second copies
 * the hole's index rows to the draft, as lost changes. */
static int hole_keep(const struct step *step, uint64_t upto)
{
    struct rewrite *rewrite = step->rewrite;
    struct row_list found = {0};
    if (step->patches->state == PATCHES_IDLE) {
        patches_want(step->patches, rewrite->revision, upto);
        rewrite->is_spoiled = true;
    }
    int error = 0;
    if (!rewrite->is_spoiled) {
        error = row_list_collect(&found, step->at.volume, &(struct history_span){.from = ""},
                                 rewrite->revision, upto + 1, SIZE_MAX);
    }
    row_list_sort(&found);
    rewrite->is_spoiled |= volume_is_damage(error);
    rewrite->reader.has_read_error |= error == -EIO;
    if (volume_is_damage(error)) {
        error = 0;
    } else if (error == 0 && !rewrite->is_spoiled) {
        error = writer_add_lost(&rewrite->draft, &found, upto);
    }
    row_list_free(&found);
    rewrite->revision = rewrite->lost = upto;
    return error;
}

/* Skips the damaged entries at the current position, and fills their revisions from the patches
 * where possible. */
static int hole_pass(const struct step *step)
{
    struct rewrite *rewrite = step->rewrite;
    const struct volume *patched = &step->patches->volume;
    uint64_t upto;
    int error =
        volume_entry_hole_skip(&rewrite->reader, step->at.volume,
                               step->at.part != FOLDER_PART_JOURNAL, &rewrite->position, &upto);
    while (error == 0 && rewrite->revision < upto) {
        const struct patch *patch = patches_from(step->patches, rewrite->revision);
        if (patch != NULL && patch->before == rewrite->revision && patch->after > upto) {
            break; /* The patch is the next readable entry itself, which skips revisions */
        }
        if (patch == NULL || patch->before >= upto) {
            error = hole_keep(step, upto);
        } else if (patch->before > rewrite->revision) {
            error = hole_keep(step, patch->before);
        } else if ((error = volume_entry_load(&rewrite->reader, patched, patch->position)) == 0) {
            error = entry_take(step, patched, rewrite->draft.place.index + 1, STEP_UNLIMITED);
            rewrite->has_patched = true;
        }
    }
    return error;
}

/* Processes the next entry. Returns 1 if it finds damage in a volume that was believed sound. */
static int rewrite_next_entry(const struct step *step, uint64_t until_ms)
{
    struct rewrite *rewrite = step->rewrite;
    const struct volume *volume = step->at.volume;
    const int error = volume_entry_load(&rewrite->reader, volume, rewrite->position);
    if (volume_is_damage(error)) {
        if (!rewrite->is_repair) {
            step->at.volume->damage_site = volume_damage_site(error);
            return 1;
        }
        return hole_pass(step);
    }
    if (error != 0) {
        return error;
    }
    return entry_take(step, volume, rewrite->reader.index, until_ms);
}

static int volume_begin(const struct step *step)
{
    struct rewrite *rewrite = step->rewrite;
    const struct volume *volume = step->at.volume;
    rewrite_close(rewrite);
    rewrite->reader.decompressor = command_decompressor_new();
    rewrite->position = VOLUME_FIRST;
    rewrite->revision = volume->tree.revision;
    rewrite->is_repair = volume->health >= VOLUME_DAMAGED;
    if (rewrite->is_repair && !volume->is_patched) {
        patches_clear(step->patches);
    }
    if (rewrite->reader.decompressor == NULL) {
        return -ENOMEM;
    }
    if (rewrite->is_repair) {
        return draft_begin(rewrite, step->present, step->at.series, volume);
    }
    return 0;
}

/* Whether the disk can read at all. Tries the draft's first block, bypassing the page cache. */
static bool disk_reads(const struct rewrite *rewrite)
{
    alignas(BLOCK_BYTES) unsigned char block[BLOCK_BYTES];
    const int fd =
        file_open_direct(rewrite->draft.folder, VOLUME_REWRITE_DRAFT, O_RDONLY, BLOCK_BYTES);
    return fd >= 0 && file_close(fd, file_read(fd, block, sizeof(block), 0) > 0 ? 0 : -1) == 0;
}

/* Whether finishing now would give up entries for read errors that may be temporary. */
static bool must_read_again(const struct step *step, bool erases)
{
    const struct rewrite *rewrite = step->rewrite;
    struct volume *volume = step->at.volume;
    const bool has_failed = rewrite->reader.has_read_error;
    const bool lasts =
        read_failures_note(&volume->failures, has_failed && disk_reads(rewrite), clock_now_ms());
    const bool gives_up = step->at.part == FOLDER_PART_JOURNAL
                              ? rewrite->lost != 0 && (rewrite->has_patched || erases)
                              : rewrite->revision < volume->last_revision;
    return gives_up && has_failed && !lasts;
}

/* Ends a run through a damaged volume. Either asks for patches, or asks for a retry with -EAGAIN,
 * or updates the volume's health after replacing it by a useful draft. */
static int finish_repair(const struct step *step, bool erases)
{
    assert(step->rewrite->is_repair && step->rewrite->has_draft);
    struct rewrite *rewrite = step->rewrite;
    struct volume *volume = step->at.volume;
    const struct volume former = *volume;
    if (rewrite->lost != 0 && step->patches->state == PATCHES_IDLE) {
        step->patches->state = PATCHES_WANTED;
        volume->is_patched = true;
        return 0;
    }
    if (must_read_again(step, erases)) {
        patches_clear(step->patches);
        volume->is_patched = false;
        return -EAGAIN;
    }
    const bool publishes =
        !rewrite->is_spoiled && (rewrite->lost == 0 || rewrite->has_patched || erases);
    int error = rewrite->is_spoiled && erases ? DAMAGE_FOUND(-EBADMSG) : 0;
    if (publishes && step->at.part != FOLDER_PART_JOURNAL &&
        rewrite->revision < former.last_revision) {
        step->at.series->has_lost = true;
        step->at.series->loss_site = former.damage_site;
        if (step->at.part == FOLDER_PART_REPLACED) {
            error = period_mark_incomplete(step->at.period, period_end(step->at.period));
        }
    }
    if (rewrite->lost != 0) { /* Keep the volume's age, although its last entries may be lost */
        rewrite->draft.volume.last_ms = former.last_ms;
    }
    if (error == 0 && publishes) {
        error = volume_series_replace(step->at.series, step->at.i, &rewrite->draft);
    }
    patches_clear(step->patches);
    volume->is_patched = false;
    if (error == 0) {
        volume->health = rewrite->lost == 0                  ? VOLUME_SOUND
                         : publishes && rewrite->has_patched ? VOLUME_DAMAGED
                                                             : VOLUME_LOST;
        volume->rewrite = volume->health == VOLUME_DAMAGED ? VOLUME_QUEUED : VOLUME_CLEAN;
        volume->is_reported = former.is_reported && rewrite->lost != 0;
        volume->lost = rewrite->lost;
        volume->damage_site = former.damage_site;
    }
    return error;
}

int rewrite_step(struct rewrite *rewrite, struct period *present, struct period_volume at,
                 struct patches *patches, bool erases, uint64_t until_ms)
{
    const struct step step = {rewrite, present, at, patches};
    struct volume *volume = at.volume;
    int error = 0;
    if (volume->rewrite != VOLUME_REWRITING) {
        error = volume_begin(&step);
    }
    if (error == 0) {
        error = volume_series_file_open(at.series, at.i);
    }
    for (bool is_first = true; error == 0 && rewrite->position < volume->entries_end &&
                               (is_first || clock_now_ms() < until_ms);
         is_first = false) {
        error = rewrite_next_entry(&step, until_ms);
    }
    volume_series_file_release(at.series, at.i);
    if (error == 0 && rewrite->position < volume->entries_end) {
        volume->rewrite = VOLUME_REWRITING;
        return 0;
    }
    volume->rewrite = VOLUME_QUEUED;
    if (error > 0) {
        volume->health = VOLUME_DAMAGED;
    } else if (error == 0 && rewrite->is_repair) {
        error = finish_repair(&step, erases);
    } else if (error == 0) {
        if (rewrite->has_draft) {
            error = volume_series_replace(at.series, at.i, &rewrite->draft);
        }
        volume->rewrite = error == 0 ? VOLUME_CLEAN : VOLUME_QUEUED;
    }
    rewrite_close(rewrite);
    return error > 0 ? 0 : error;
}
