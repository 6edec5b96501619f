/* Rewrites a volume without its erased values and its damage (sweep.h).
 *
 * For a sound volume:
 * 1. Read the entries. If none has an erased value, the volume stays as it is.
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
 */
#include "cluster/history/sweep.h"

#include "base/clock.h"
#include "base/damage_site.h"
#include "base/file.h"
#include "state/command/compression.h"

#include <assert.h>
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
    /* A copy of the entry without erased values; NULL: none was erased so far. */
    unsigned char *copy;
};

/* ---- An entry ---- */

/* Returns 1 if this put has made the row's version, 0 if not, or a negative errno number. Only a
 * key's last put in a command counts, and only if no delete follows. */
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

/* Zeroes the command's erased values in the entry's copy. */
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
        if (erased == 0) {
            continue;
        }
        int is_erased;
        if (entry->is_shelf) {
            is_erased = shelf_is_erased(&facts, erased);
        } else {
            is_erased = put_is_erased(entry, row, &op, erased);
        }
        if (is_erased < 0) {
            return is_erased;
        }
        if (is_erased > 0) {
            error = put_erase(entry, at);
        }
    }
    return error;
}

/* Finds the revision of each command, and zeroes its erased values. `revision` is the revision
 * before the entry. */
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

int sweep_entry(struct past *present, struct entry_reader *reader, const struct volume *volume,
                bool is_shelf, uint64_t revision, unsigned char **ret_copy)
{
    struct entry entry = {reader, present, volume, is_shelf, NULL};
    int error = 0;
    if (erasures_wait(present->archive.options.erasures)) {
        error = entry_sweep(&entry, revision);
    }
    if (error != 0) {
        free(entry.copy);
    }
    *ret_copy = error == 0 ? entry.copy : NULL;
    return error;
}

/* ---- The draft ---- */

/* Creates the draft file, and goes back to the volume's first entry. */
static int draft_begin(struct sweep *sweep, const struct past *present,
                       const struct archive *archive, const struct volume *volume)
{
    assert(!sweep->has_draft);
    struct history_place place = archive->writer.place;
    if (archive_room(&present->archive).bytes < volume->entries_end) {
        return -ENOSPC; /* Leave the remaining space to clients' writes */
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
    if (error != 0 || sweep->compressor == NULL) {
        return -ENOMEM;
    }
    return writer_restart(&sweep->draft, volume->number, &place);
}

static int draft_add(struct sweep *sweep, uint64_t index, const unsigned char *copy)
{
    assert(sweep->has_draft && !sweep->is_spoiled);
    const struct entry_reader *reader = &sweep->reader;
    struct log_entry entry = reader->stored;
    if (copy != NULL) {
        const struct log_entry plain = {entry.term, entry.type, copy, reader->plain_bytes};
        command_compressor_resume(sweep->compressor);
        entry.bytes = command_entry_compress(sweep->compressor, copy, plain.bytes, &entry.payload);
        entry = entry.bytes > 0 ? entry : plain;
    }
    sweep->draft.place.index = index - 1;
    const struct outline *outline = outline_make(&sweep->draft.outline, reader->entry);
    return writer_add(&sweep->draft, index, &entry, outline, reader->stored_outcome.payload,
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

struct step {
    struct sweep *sweep;
    struct past *present;
    struct past_volume at;
    struct patches *patches;
};

/* Copies the loaded entry to the draft without its erased values, or begins the draft at the first
 * such value. `volume` holds the entry: it is the one being rewritten, or that of the patches. */
static int entry_take(const struct step *step, const struct volume *volume, uint64_t index)
{
    struct sweep *sweep = step->sweep;
    unsigned char *copy = NULL;
    int error = 0;
    if (!sweep->is_spoiled) {
        error = sweep_entry(step->present, &sweep->reader, volume, step->at.part != PART_ARCHIVE,
                            sweep->revision, &copy);
    }
    if (copy != NULL && !sweep->has_draft) {
        error = draft_begin(sweep, step->present, step->at.archive, volume);
    } else if (error == 0) {
        if (sweep->has_draft && !sweep->is_spoiled) {
            error = draft_add(sweep, index, copy);
        }
        sweep->position = volume == step->at.volume ? sweep->reader.end : sweep->position;
        sweep->revision = entry_revision(&sweep->reader, sweep->revision);
    }
    free(copy);
    return error;
}

/* Handles a hole up to `upto` that has no patch. The first run asks for patches. The second copies
 * the hole's index rows to the draft, as lost changes. */
static int hole_keep(const struct step *step, uint64_t upto)
{
    struct sweep *sweep = step->sweep;
    struct found found = {0};
    if (step->patches->state == PATCHES_IDLE) {
        patches_want(step->patches, sweep->revision, upto);
        sweep->is_spoiled = true;
    }
    int error = 0;
    if (!sweep->is_spoiled) {
        error = found_collect(&found, step->at.volume, &(struct history_span){.from = ""},
                              sweep->revision, upto + 1);
    }
    found_sort(&found);
    sweep->is_spoiled |= volume_is_damage(error);
    sweep->reader.has_read_error |= error == -EIO;
    if (volume_is_damage(error)) {
        error = 0;
    } else if (error == 0 && !sweep->is_spoiled) {
        error = writer_add_lost(&sweep->draft, &found, upto);
    }
    found_free(&found);
    sweep->revision = sweep->lost = upto;
    return error;
}

/* Skips the damaged entries at the current position, and fills their revisions from the patches
 * where possible. */
static int hole_pass(const struct step *step)
{
    struct sweep *sweep = step->sweep;
    const struct volume *patched = &step->patches->volume;
    uint64_t upto;
    int error = entry_hole_skip(&sweep->reader, step->at.volume, step->at.part != PART_ARCHIVE,
                                &sweep->position, &upto);
    while (error == 0 && sweep->revision < upto) {
        const struct patch *patch = patches_from(step->patches, sweep->revision);
        if (patch != NULL && patch->before == sweep->revision && patch->after > upto) {
            break; /* The patch is the next readable entry itself, which skips revisions */
        }
        if (patch == NULL || patch->before >= upto) {
            error = hole_keep(step, upto);
        } else if (patch->before > sweep->revision) {
            error = hole_keep(step, patch->before);
        } else if ((error = entry_load(&sweep->reader, patched, patch->position)) == 0) {
            error = entry_take(step, patched, sweep->draft.place.index + 1);
            sweep->has_patched = true;
        }
    }
    return error;
}

/* Processes the next entry. Returns 1 if it finds damage in a volume that was believed sound. */
static int next_sweep(const struct step *step)
{
    struct sweep *sweep = step->sweep;
    const struct volume *volume = step->at.volume;
    const int error = entry_load(&sweep->reader, volume, sweep->position);
    if (volume_is_damage(error)) {
        if (!sweep->mends) {
            step->at.volume->damage_site = volume_damage_site(error);
            return 1;
        }
        return hole_pass(step);
    }
    if (error != 0) {
        return error;
    }
    return entry_take(step, volume, sweep->reader.index);
}

static int volume_begin(const struct step *step)
{
    struct sweep *sweep = step->sweep;
    const struct volume *volume = step->at.volume;
    sweep_close(sweep);
    sweep->reader.decompressor = command_decompressor_new();
    sweep->position = VOLUME_FIRST;
    sweep->revision = volume->tree.revision;
    sweep->mends = volume->health >= VOLUME_DAMAGED;
    if (sweep->mends && !volume->is_patched) {
        patches_clear(step->patches);
    }
    if (sweep->reader.decompressor == NULL) {
        return -ENOMEM;
    }
    if (sweep->mends) {
        return draft_begin(sweep, step->present, step->at.archive, volume);
    }
    return 0;
}

/* Whether the disk can read at all. Tries the draft's first block, bypassing the page cache. */
static bool disk_reads(const struct sweep *sweep)
{
    _Alignas(BLOCK_BYTES) unsigned char block[BLOCK_BYTES];
    const int fd = file_open_direct(sweep->draft.folder, VOLUME_SWEPT, O_RDONLY, BLOCK_BYTES);
    return fd >= 0 && file_close(fd, file_read(fd, block, sizeof(block), 0) > 0 ? 0 : -1) == 0;
}

/* Whether finishing now would give up entries for read errors that may be temporary. */
static bool must_read_again(const struct step *step, bool erases)
{
    const struct sweep *sweep = step->sweep;
    struct volume *volume = step->at.volume;
    const bool has_failed = sweep->reader.has_read_error;
    const bool lasts =
        read_failures_note(&volume->failures, has_failed && disk_reads(sweep), clock_now_ms());
    const bool gives_up = step->at.part == PART_ARCHIVE
                              ? sweep->lost != 0 && (sweep->has_patched || erases)
                              : sweep->revision < volume->last_revision;
    return gives_up && has_failed && !lasts;
}

/* Ends a run through a damaged volume. Either asks for patches, or asks for a retry with -EAGAIN,
 * or updates the volume's health after replacing it by a useful draft. */
static int mending_end(const struct step *step, bool erases)
{
    assert(step->sweep->mends && step->sweep->has_draft);
    struct sweep *sweep = step->sweep;
    struct volume *volume = step->at.volume;
    const struct volume former = *volume;
    if (sweep->lost != 0 && step->patches->state == PATCHES_IDLE) {
        step->patches->state = PATCHES_WANTED;
        volume->is_patched = true;
        return 0;
    }
    if (must_read_again(step, erases)) {
        patches_clear(step->patches);
        volume->is_patched = false;
        return -EAGAIN;
    }
    const bool publishes = !sweep->is_spoiled && (sweep->lost == 0 || sweep->has_patched || erases);
    int error = sweep->is_spoiled && erases ? DAMAGE_FOUND(-EBADMSG) : 0;
    if (publishes && step->at.part != PART_ARCHIVE && sweep->revision < former.last_revision) {
        step->at.archive->has_lost = true;
        step->at.archive->loss_site = former.damage_site;
        if (step->at.part == PART_REPLACED) {
            error = past_lack(step->at.past, past_end(step->at.past));
        }
    }
    if (sweep->lost != 0) { /* Keep the volume's age, although its last entries may be lost */
        sweep->draft.volume.last_ms = former.last_ms;
    }
    if (error == 0 && publishes) {
        error = archive_replace(step->at.archive, step->at.i, &sweep->draft);
    }
    patches_clear(step->patches);
    volume->is_patched = false;
    if (error == 0) {
        volume->health = sweep->lost == 0                  ? VOLUME_SOUND
                         : publishes && sweep->has_patched ? VOLUME_DAMAGED
                                                           : VOLUME_LOST;
        volume->sweep = volume->health == VOLUME_DAMAGED ? VOLUME_SUSPECT : VOLUME_CLEAN;
        volume->is_told = former.is_told && sweep->lost != 0;
        volume->lost = sweep->lost;
        volume->damage_site = former.damage_site;
    }
    return error;
}

int sweep_step(struct sweep *sweep, struct past *present, struct past_volume at,
               struct patches *patches, bool erases, uint64_t until_ms)
{
    const struct step step = {sweep, present, at, patches};
    struct volume *volume = at.volume;
    int error = 0;
    if (volume->sweep != VOLUME_SWEEPING) {
        error = volume_begin(&step);
    }
    if (error == 0) {
        error = archive_volume_use(at.archive, at.i);
    }
    for (bool is_first = true; error == 0 && sweep->position < volume->entries_end &&
                               (is_first || clock_now_ms() < until_ms);
         is_first = false) {
        error = next_sweep(&step);
    }
    archive_volume_leave(at.archive, at.i);
    if (error == 0 && sweep->position < volume->entries_end) {
        volume->sweep = VOLUME_SWEEPING;
        return 0;
    }
    volume->sweep = VOLUME_SUSPECT;
    if (error > 0) {
        volume->health = VOLUME_DAMAGED;
    } else if (error == 0 && sweep->mends) {
        error = mending_end(&step, erases);
    } else if (error == 0) {
        if (sweep->has_draft) {
            error = archive_replace(at.archive, at.i, &sweep->draft);
        }
        volume->sweep = error == 0 ? VOLUME_CLEAN : VOLUME_SUSPECT;
    }
    sweep_close(sweep);
    return error > 0 ? 0 : error;
}
