/* Chooses and copies the versions that outlive their volume (survivors.h). They are read in file
 * order. A damaged entry costs only its own versions. */
#include "history/versions/survivors.h"

#include "base/array.h"
#include "history/step.h"
#include "state/command/packed_put.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

/* Limits on authorship records without an author or a note, so that a bulk load stays cheap. About
 * NAMELESS_MAX of them are saved from one volume, and none for a folder (a key up to its last
 * slash) with more than NAMELESS_FOLDER_MAX keys. */
#define NAMELESS_MAX        4096
#define NAMELESS_FOLDER_MAX 1024

struct survivor {
    uint64_t revision;
    struct successors_fate
        fate; /* Its summary includes the version itself, but does not count it */
    uint32_t row;
    bool is_rare; /* The version is current, and its authorship is kept even without an author */
};

/* ---- Entries with an author or a note ---- */

static uint64_t name_of(size_t volume, uint64_t position)
{
    return (uint64_t)volume << 32 | position;
}

int survivors_name(struct survivors *survivors, size_t volume, uint64_t position)
{
    if (!array_reserve(&survivors->named, &survivors->named_capacity, survivors->n_named + 1)) {
        return -ENOMEM;
    }
    survivors->named[survivors->n_named++] = name_of(volume, position);
    return 0;
}

static int names_compare(const void *a, const void *b)
{
    const uint64_t *x = a, *y = b;
    return (*x > *y) - (*x < *y);
}

static bool may_be_named(const struct survivors *survivors, const struct tree_row *row)
{
    const uint64_t name = name_of(survivors->volume, row->position);
    return survivors->n_named > 0 && bsearch(&name, survivors->named, survivors->n_named,
                                             sizeof(*survivors->named), names_compare) != NULL;
}

/* ---- Choosing ---- */

/* Lists all versions of the volume, in key order. An older version of a key gets its fate from the
 * next newer one. */
static int versions_list(struct survivors *survivors, const struct successors *successors,
                         const struct volume *volume)
{
    struct survivor newer = {0};
    survivors->n = 0;
    for (size_t i = 0; i < successors->rows.n; i++) {
        struct tree_row row;
        rows_get(&successors->rows, i, &row);
        struct survivor version = {.revision = row.revision, .row = (uint32_t)i};
        if (i > 0 && successors_share_key(successors, i - 1, i)) {
            version.fate = (struct successors_fate){newer.revision, newer.fate.summary};
            version.fate.summary.n++;
        } else {
            version.fate = successors->fates[i];
        }
        successors_summarize(&version.fate.summary, &row);
        newer = version;
        if (row.revision <= volume->tree.revision || row.revision > volume->last_revision) {
            continue;
        }
        if (!array_reserve(&survivors->chosen, &survivors->capacity, survivors->n + 1)) {
            return -ENOMEM;
        }
        survivors->chosen[survivors->n++] = version;
    }
    return 0;
}

/* Returns the row's folder: its key up to and including the last slash. */
static struct tree_row folder_of(const struct rows *rows, size_t i)
{
    const unsigned char *key = rows->keys + rows->rows[i].key;
    const unsigned char *slash = memrchr(key, '/', rows->rows[i].key_len);
    return (struct tree_row){.key = key, .key_len = slash != NULL ? (size_t)(slash - key) + 1 : 0};
}

static bool is_in_folder(const struct rows *rows, size_t i, const struct tree_row *folder)
{
    const struct tree_row own = folder_of(rows, i);
    return own.key_len == folder->key_len && memcmp(own.key, folder->key, own.key_len) == 0;
}

/* Sets `is_rare` for the listed current versions whose folder has few keys in the volume. */
static void rare_mark(struct survivors *survivors, const struct successors *successors)
{
    struct survivor *all = survivors->chosen;
    size_t n_marked = 0;
    for (size_t first = 0, end = 0; first < survivors->n && n_marked < NAMELESS_MAX; first = end) {
        const struct tree_row folder = folder_of(&successors->rows, all[first].row);
        size_t n_keys = 0;
        for (; end < survivors->n && is_in_folder(&successors->rows, all[end].row, &folder);
             end++) {
            n_keys += end == 0 || !successors_share_key(successors, all[end - 1].row, all[end].row);
        }
        for (size_t i = first; i < end && n_keys <= NAMELESS_FOLDER_MAX; i++) {
            all[i].is_rare = all[i].fate.until == 0;
            n_marked += all[i].is_rare;
        }
    }
}

static bool is_current_put(const struct survivor *version, const struct tree_row *row)
{
    return version->fate.until == 0 && !tree_row_is_delete(row);
}

static bool survives(const struct survivors *survivors, const struct survivor *version,
                     const struct tree_row *row, uint64_t replaced_after)
{
    if (version->revision > survivors->begin) {
        return false;
    }
    if (replaced_after != 0) {
        return version->fate.until > replaced_after && !tree_row_is_delete(row);
    }
    if (is_current_put(version, row)) {
        return version->is_rare || may_be_named(survivors, row);
    }
    return version->fate.until > survivors->begin || version->fate.summary.n < QUIET_VERSIONS;
}

static int revisions_compare(const void *a, const void *b)
{
    const struct survivor *x = a, *y = b;
    return (x->revision > y->revision) - (x->revision < y->revision);
}

int survivors_choose(struct survivors *survivors, const struct successors *successors,
                     const struct volume_series *journal, size_t volume, uint64_t replaced_after)
{
    assert(volume >= successors->first && volume < successors->first + successors->n_volumes);
    survivors->volume = volume;
    survivors->n_saved = 0;
    const int error = versions_list(survivors, successors, &journal->volumes[volume]);
    if (error != 0) {
        return error;
    }
    if (replaced_after == 0) {
        rare_mark(survivors, successors);
    }
    size_t n = 0;
    for (size_t i = 0; i < survivors->n; i++) {
        struct tree_row row;
        rows_get(&successors->rows, survivors->chosen[i].row, &row);
        if (survives(survivors, &survivors->chosen[i], &row, replaced_after)) {
            survivors->chosen[n++] = survivors->chosen[i];
        }
    }
    survivors->n = n;
    if (n > 1) {
        qsort(survivors->chosen, n, sizeof(*survivors->chosen), revisions_compare);
    }
    return 0;
}

/* ---- Copying ---- */

/* If the version is a packed put, describes it in *ret_packed, and makes it refer to that. So its
 * frame moves on as it is. */
static int frame_attach(const struct volume_entry_reader *reader,
                        struct volume_series_change *version, struct tiers_packed *ret_packed)
{
    const struct volume_entry_change *change = &version->entry;
    struct tiers_frame frame;
    if (change->op.packed == NULL) {
        return 0;
    }
    if (!command_op_frame(&change->op, reader->dictionary, &frame)) {
        return DAMAGE_FOUND(-EBADMSG);
    }
    const struct tiers_meta meta = {.create_revision = change->put.created,
                                    .mod_revision = version->revision,
                                    .version = change->put.version,
                                    .flags = change->op.flags,
                                    .expires_ms = change->op.expires_ms};
    *ret_packed =
        tiers_frame_version(&frame, version->key, version->key_len, &meta, &change->put.claims);
    version->packed = ret_packed;
    return 0;
}

/* Copies a version to the store of replaced versions, to the store of quiet keys, or to both. A
 * delete goes only to the latter, where it ends the key's list of versions. No change of its key is
 * known up to the revision `searched`, unless the fate has one. */
static int version_keep(const struct survivors *survivors, struct period *period,
                        const struct tree_row *row, const struct successors_fate *fate,
                        uint64_t searched)
{
    struct volume_series *journal = &period->journal;
    const bool is_replaced = !tree_row_is_delete(row) && fate->until > survivors->begin;
    uint64_t ended_ms = 0;
    if (fate->summary.n < QUIET_VERSIONS) {
        ended_ms = volume_series_at(journal, volume_series_find(journal, fate->until))->last_ms;
    }
    if (!is_replaced && ended_ms <= survivors->oldest_ms) {
        return 0;
    }
    struct volume_series_change version = {.key = row->key,
                                           .key_len = row->key_len,
                                           .revision = row->revision,
                                           .until = fate->until != 0 ? fate->until : searched + 1};
    int error = volume_entry_change(&journal->reader, &journal->volumes[survivors->volume], row,
                                    &version.entry);
    struct tiers_packed packed;
    if (error == 0) {
        error = frame_attach(&journal->reader, &version, &packed);
    }
    if (error != 0) {
        return error;
    }
    if (is_replaced) {
        error = period_keep_replaced(period, &version);
        if (error != 0) {
            return error;
        }
    }
    if (ended_ms > survivors->oldest_ms) {
        return quiet_keep(&period->quiet, &version, &fate->summary, ended_ms);
    }
    return 0;
}

static int authorship_keep(const struct survivors *survivors, struct period *period,
                           const struct tree_row *row, bool is_rare)
{
    struct volume_series *journal = &period->journal;
    struct volume_series_change version = {
        .key = row->key, .key_len = row->key_len, .revision = row->revision, .until = UINT64_MAX};
    const int error = volume_entry_change(&journal->reader, &journal->volumes[survivors->volume],
                                          row, &version.entry);
    if (error != 0) {
        return error;
    }
    if (is_rare || version.entry.author_len + version.entry.note_len > 0) {
        return quiet_keep_authorship(&period->authorship, &version);
    }
    return 0;
}

static int next_save(struct survivors *survivors, const struct successors *successors,
                     struct period *period)
{
    const struct survivor *version = &survivors->chosen[survivors->n_saved++];
    struct tree_row row;
    if (survivors->n_saved + 1 < survivors->n) {
        rows_prefetch(&successors->rows, version[1].row, version[2].row);
    }
    rows_get(&successors->rows, version->row, &row);
    if (is_current_put(version, &row)) {
        return authorship_keep(survivors, period, &row, version->is_rare);
    }
    return version_keep(survivors, period, &row, &version->fate, successors->searched);
}

int survivors_save(struct survivors *survivors, const struct successors *successors,
                   struct period *period, uint64_t until_ms)
{
    struct volume_entry_reader *reader = &period->journal.reader;
    /* A dictionary may contain pieces of erased values. So it must not move on to a volume that the
     * erasure has passed already. */
    volume_entry_reader_leave_packed(reader, !erasures_wait(period->journal.options.erasures));
    int result = volume_series_file_open(&period->journal, survivors->volume);
    while (result == 0 && survivors->n_saved < survivors->n) {
        result = next_save(survivors, successors, period);
        if (result == -EBADMSG) {
            survivors->is_damaged = true;
            result = 0;
        }
        if (result == 0 && step_is_over(until_ms)) {
            result = STEP_PAUSED;
        }
    }
    volume_series_file_release(&period->journal, survivors->volume);
    volume_entry_reader_leave_packed(reader, false);
    return result;
}

void survivors_close(struct survivors *survivors)
{
    free(survivors->named);
    free(survivors->chosen);
}
