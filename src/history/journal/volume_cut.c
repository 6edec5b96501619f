/* Copies the newest entries of an oversized volume to a draft file (volume_cut.h). */
#include "history/journal/volume_cut.h"

#include "base/damage_site.h"
#include "base/file.h"
#include "base/number.h"
#include "history/journal/filter.h"
#include "history/step.h"

#include <assert.h>
#include <errno.h>
#include <unistd.h>

/* A volume is cut (replaced by a copy of its newest entries) only if it exceeds the usual size by
 * this factor. A small cut gains nothing, because the old versions that the remaining entries have
 * replaced must be saved elsewhere. */
#define CUT_FACTOR 3

/* Finds the revision and position of the first change at or after `position`. Returns false if
 * there is none, or if the volume's index cannot be read. */
static bool change_from(const struct volume *volume, uint64_t position, struct tree_row *ret_row)
{
    struct tree_cursor cursor = {.tree = &volume->tree, .fd = volume->fd, .volume = volume->number};
    *ret_row = (struct tree_row){.revision = UINT64_MAX};
    while (tree_scan(&cursor)) {
        if (cursor.row.position >= position && cursor.row.revision < ret_row->revision) {
            ret_row->revision = cursor.row.revision;
            ret_row->position = cursor.row.position;
        }
    }
    return cursor.error == 0 && ret_row->revision != UINT64_MAX;
}

/* Estimates the bytes needed for one version of each key in the volume. */
static uint64_t keys_bytes(const struct volume *volume)
{
    struct tree_cursor cursor = {.tree = &volume->tree, .fd = volume->fd, .volume = volume->number};
    uint64_t n_rows = 0, n_keys = 0, last = 0;
    while (tree_scan(&cursor)) {
        const uint64_t hash = filter_hash(cursor.row.key, cursor.row.key_len);
        n_rows++;
        n_keys += hash != last;
        last = hash;
    }
    return n_rows > 0 ? volume->bytes * n_keys / n_rows : 0;
}

/* Finds the first change that stays. The cut leaves room for one more volume, for old versions of
 * rarely changed keys, and for copies of the versions that the remaining entries replace. A second
 * cut would free none of those copies. */
static bool first_find(const struct volume_series *journal, size_t i, uint64_t other_bytes,
                       struct tree_row *ret_first)
{
    const struct volume *volume = &journal->volumes[i];
    const uint64_t usual = journal->writer.bytes_max;
    uint64_t taken = other_bytes + 2 * usual + journal->writer.volume.entries_end;
    for (size_t k = i + 1; k < journal->n_volumes; k++) {
        taken += journal->volumes[k].bytes;
    }
    const uint64_t room = number_minus(journal->options.bytes_max, taken),
                   copies = keys_bytes(volume);
    const uint64_t excess =
        number_minus(volume->bytes, copies < room / 2 ? room - copies : room / 2);
    const double share = (double)(excess > usual ? excess : usual) / (double)volume->bytes;
    const uint64_t position = VOLUME_FIRST + (uint64_t)(share * (double)volume->entries_end);
    return change_from(volume, position, ret_first);
}

/* Creates the draft file, which begins with the entry of the change `first`. */
static int draft_begin(struct volume_cut *cut, struct volume_series *journal,
                       const struct tree_row *first)
{
    const struct volume *volume = &journal->volumes[cut->volume];
    cut->is_open = true;
    cut->position = first->position;
    int error =
        writer_open(&cut->draft, journal->folder, journal->options.command_type, UINT64_MAX);
    cut->draft.draft = VOLUME_DRAFT;
    if (error != 0) {
        return error;
    }
    error = volume_entry_load(&journal->reader, volume, first->position);
    if (error != 0) {
        return error;
    }
    struct history_place place = journal->writer.place;
    place.index = journal->reader.index - 1;
    place.revision = first->revision - 1;
    return writer_restart(&cut->draft, volume->number, &place);
}

void volume_cut_begin(struct volume_cut *cut, struct volume_series *journal, size_t i,
                      uint64_t other_bytes)
{
    assert(!cut->is_open && i < journal->n_volumes);
    if (journal->volumes[i].entries_end <= CUT_FACTOR * journal->writer.bytes_max ||
        volume_series_file_open(journal, i) != 0) {
        return;
    }
    struct tree_row first;
    cut->volume = i;
    if (first_find(journal, i, other_bytes, &first) && draft_begin(cut, journal, &first) != 0) {
        volume_cut_close(cut);
    }
    volume_series_file_release(journal, i);
}

static int entry_copy(struct volume_cut *cut, struct volume_series *journal)
{
    const struct volume_entry_reader *reader = &journal->reader;
    const int error =
        volume_entry_load(&journal->reader, &journal->volumes[cut->volume], cut->position);
    if (error != 0) {
        return error;
    }
    cut->position = reader->end;
    return writer_add_loaded(&cut->draft, reader->index, &reader->stored, reader);
}

static int draft_finish(struct volume_cut *cut, const struct volume *volume)
{
    if (cut->draft.place.revision != volume->last_revision) {
        return DAMAGE_FOUND(-EBADMSG);
    }
    cut->draft.volume.last_index = volume->last_index;
    const int error = writer_finish(&cut->draft, &cut->rest);
    if (error != 0) {
        return error;
    }
    file_release(&cut->rest.fd);
    return 0;
}

int volume_cut_step(struct volume_cut *cut, struct volume_series *journal, uint64_t until_ms)
{
    assert(cut->is_open);
    const struct volume *volume = &journal->volumes[cut->volume];
    int result = volume_series_file_open(journal, cut->volume);
    while (result == 0 && cut->position < volume->entries_end) {
        result = entry_copy(cut, journal);
        if (result == 0 && step_is_over(until_ms)) {
            result = STEP_PAUSED;
        }
    }
    volume_series_file_release(journal, cut->volume);
    if (result != 0) {
        return result;
    }
    return draft_finish(cut, volume);
}

int volume_cut_commit(struct volume_cut *cut, struct volume_series *journal)
{
    assert(cut->is_open);
    cut->rest.replaced_bytes = journal->volumes[cut->volume].replaced_bytes;
    const int error = volume_series_cut(journal, cut->volume, &cut->rest);
    writer_close(&cut->draft);
    *cut = (struct volume_cut){0};
    return error;
}

void volume_cut_close(struct volume_cut *cut)
{
    if (cut->is_open) {
        (void)file_unlink(cut->draft.folder, VOLUME_DRAFT);
        writer_close(&cut->draft);
    }
    *cut = (struct volume_cut){0};
}
