/* Saves what is still needed of a journal volume before it is deleted (period.h).
 *
 * 1. If the volume may have deletes, authors or notes, read all its entries. Its index shows
 *    neither authors, nor a delete whose command has created the key again. Add the deletes to
 *    their summary.
 * 2. Load the volume's index, and merge it with the later volumes' indexes to find each version's
 *    successors.
 * 3. Choose the versions that a remaining change has replaced, and those among their key's last
 *    ones. Of a current version, only the authorship is needed.
 * 4. Read the chosen versions in file order, and add them to the version stores.
 *
 * A damaged entry costs only its own versions. A damaged index ends the work. Both give -EBADMSG.
 *
 * Terms:
 * - A volume is one file of the history: log entries, and an index of their keys.
 * - The journal is the series of volumes that holds the applied log entries.
 * - A row is an item of a volume's index. It locates one change of one key.
 * - Quiet keys are rarely changed keys, whose last versions are kept longer than the journal.
 * - A version's authorship is the time, author, note and user of its write.
 */
#include "cluster/history/period.h"

#include "base/array.h"
#include "base/damage_site.h"
#include "base/key.h"
#include "cluster/history/delete_summary.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>

/* Limits on authorship records without an author or a note, so that a bulk load stays cheap. About
 * NAMELESS_MAX of them are saved from one volume, and none for a folder (a key up to its last
 * slash) with more than NAMELESS_FOLDER_MAX keys. */
#define NAMELESS_MAX        4096
#define NAMELESS_FOLDER_MAX 1024

/* What has happened to a row's key after that row. */
struct fate {
    uint64_t revision; /* The row's own revision */
    uint64_t until;    /* The revision of the key's next change; 0: there is none */
    struct quiet_successors successors;
    uint32_t row;
    bool is_rare; /* The version is current, and its authorship is kept even without an author */
};

struct retiring {
    struct volume_series *journal;
    size_t volume;
    uint64_t begin; /* The revision after which the journal will begin */
    uint64_t oldest_ms;
    struct rows rows; /* The volume's index, sorted by key; the newest row of a key comes first */
    struct fate *fates;
    uint64_t *named; /* Positions of the entries with an author or a note, in order */
    size_t n_named, named_capacity;
};

/* ---- Step 1: scanning the entries for deletes, authors and notes ---- */

static bool has_names(struct command_entry_view entry)
{
    for (size_t i = 0; i < entry.count; i++) {
        struct command_view command;
        command_entry_view_next(&entry, &command);
        for (size_t k = 0; command.type == COMMAND_TXN && k < command.n_ops; k++) {
            struct command_op op;
            command_view_next(&command, &op);
            if (op.type == COMMAND_OP_AUTHOR || op.type == COMMAND_OP_NOTE) {
                return true;
            }
        }
    }
    return false;
}

/* Collects the loaded entry's deletes, and its position if it has an author or a note. */
static int entry_survey(struct retiring *retiring, struct rows *deletes)
{
    const struct entry_reader *reader = &retiring->journal->reader;
    struct outcome_reader outcome = reader->outcome;
    struct outcome_change change;
    int status;
    if (has_names(reader->entry)) {
        if (!array_reserve(&retiring->named, &retiring->named_capacity, retiring->n_named + 1)) {
            return -ENOMEM;
        }
        retiring->named[retiring->n_named++] = reader->position;
    }
    while ((status = outcome_next(&outcome, &change)) == 0) {
        const struct tree_row row = {
            .key = change.key, .key_len = change.key_len, .revision = change.revision};
        if (change.deleted && rows_add(deletes, &row) != 0) {
            return -ENOMEM;
        }
    }
    return status == TIERS_NOT_FOUND ? 0 : DAMAGE_FOUND(-EBADMSG);
}

/* Runs step 1 of this file's head. Damage is no error here: the deletes stay unknown, but versions
 * may still be readable. */
static int volume_survey(struct period *period, struct retiring *retiring)
{
    struct entry_reader *reader = &period->journal.reader;
    const struct volume *volume = &period->journal.volumes[retiring->volume];
    struct rows deletes = {0};
    int error = volume_series_file_open(&period->journal, retiring->volume);
    for (uint64_t at = VOLUME_FIRST; !volume->is_plain && at < volume->entries_end && error == 0;
         at = reader->end) {
        error = entry_load(reader, volume, at);
        if (error == 0 && !reader->is_puts) {
            error = entry_survey(retiring, &deletes);
        }
    }
    if (error == 0) {
        error = delete_summary_add(period, volume, &deletes);
    }
    rows_free(&deletes);
    return error == -EBADMSG ? 0 : error;
}

static int positions_compare(const void *a, const void *b)
{
    const uint64_t *x = a, *y = b;
    return (*x > *y) - (*x < *y);
}

static bool may_be_named(const struct retiring *retiring, const struct tree_row *row)
{
    return retiring->n_named > 0 && bsearch(&row->position, retiring->named, retiring->n_named,
                                            sizeof(*retiring->named), positions_compare) != NULL;
}

/* ---- Step 2: finding the later changes of each key ---- */

static int tree_open(struct volume_series *journal, size_t i, const struct tree_row *from,
                     struct tree_cursor *cursor)
{
    const int error = volume_series_file_open(journal, i);
    cursor->tree = &journal->volumes[i].tree;
    cursor->fd = journal->volumes[i].fd;
    cursor->volume = journal->volumes[i].number;
    if (error != 0) {
        return error;
    }
    return tree_seek(cursor, from->key, from->key_len, UINT64_MAX);
}

static int rows_load(struct retiring *retiring)
{
    struct tree_cursor cursor;
    int error = tree_open(retiring->journal, retiring->volume,
                          &(struct tree_row){.key = (const unsigned char *)""}, &cursor);
    while (error == 0 && (error = rows_add(&retiring->rows, &cursor.row)) == 0) {
        error = tree_next(&cursor);
    }
    if (error != -ENOENT) {
        return error;
    }
    retiring->fates = calloc(retiring->rows.n + 1, sizeof(*retiring->fates));
    return retiring->fates != NULL ? 0 : -ENOMEM;
}

/* Compares the key of row `i` with that of another row. */
static int order_of(const struct rows *rows, size_t i, const struct tree_row *other)
{
    const struct row *row = &rows->rows[i];
    return key_compare(rows->keys + row->key, row->key_len, other->key, other->key_len);
}

static bool is_delete(const struct tree_row *row)
{
    return row->command % 2 != 0;
}

static void summarize_change(struct quiet_successors *successors, const struct tree_row *row)
{
    successors->last = row->revision > successors->last ? row->revision : successors->last;
    successors->is_deleted |= is_delete(row);
}

static void successor_note(struct fate *fate, const struct tree_row *row)
{
    fate->until = fate->until == 0 || row->revision < fate->until ? row->revision : fate->until;
    summarize_change(&fate->successors, row);
    fate->successors.n++;
}

/* Finds the successors in a later finished volume, by merging the two sorted indexes. */
static int find_successors_in_volume(struct retiring *retiring, size_t volume)
{
    assert(volume > retiring->volume && volume < retiring->journal->n_volumes);
    struct tree_cursor cursor;
    struct tree_row first;
    rows_get(&retiring->rows, 0, &first);
    int error = tree_open(retiring->journal, volume, &first, &cursor);
    for (size_t i = 0; error == 0 && i < retiring->rows.n;) {
        const int order = order_of(&retiring->rows, i, &cursor.row);
        if (order == 0) {
            successor_note(&retiring->fates[i], &cursor.row);
        }
        i += order < 0;
        if (order >= 0) {
            error = tree_next(&cursor);
        }
    }
    volume_series_file_release(retiring->journal, volume);
    return error == -ENOENT ? 0 : error;
}

/* Whether row `i` is not the newest of its key: row i - 1 has the same key. */
static bool is_older(const struct rows *rows, size_t i)
{
    const struct row *row = &rows->rows[i];
    return i > 0 && rows->hashes[i - 1] == rows->hashes[i] &&
           order_of(rows, i - 1,
                    &(struct tree_row){.key = rows->keys + row->key, .key_len = row->key_len}) == 0;
}

/* Finds the successors in the volume being written. Its rows are not sorted by key, so they are
 * matched through a hash table. */
static int find_successors_in_writer(struct retiring *retiring)
{
    const struct rows *rows = &retiring->rows, *newest = &retiring->journal->writer.rows;
    size_t mask = 1;
    while (mask < 2 * rows->n) {
        mask = 2 * mask + 1;
    }
    uint32_t *slots = calloc(mask + 1, sizeof(*slots)); /* A row's number plus 1 */
    if (slots == NULL) {
        return -ENOMEM;
    }
    for (size_t i = 0; i < rows->n; i++) {
        size_t at = rows->hashes[i] & mask;
        if (!is_older(rows, i)) {
            for (; slots[at] != 0; at = (at + 1) & mask) {
            }
            slots[at] = (uint32_t)i + 1;
        }
    }
    for (size_t k = 0; k < newest->n; k++) {
        struct tree_row row;
        rows_get(newest, k, &row);
        for (size_t at = newest->hashes[k] & mask; slots[at] != 0; at = (at + 1) & mask) {
            const size_t i = slots[at] - 1;
            if (rows->hashes[i] == newest->hashes[k] && order_of(rows, i, &row) == 0) {
                successor_note(&retiring->fates[i], &row);
                break;
            }
        }
    }
    free(slots);
    return 0;
}

/* ---- Steps 3 and 4: choosing and saving versions ---- */

/* Returns the length of the row's key up to and including its last slash. */
static size_t folder_len(const struct rows *rows, size_t i)
{
    const unsigned char *key = rows->keys + rows->rows[i].key;
    const unsigned char *slash = memrchr(key, '/', rows->rows[i].key_len);
    return slash != NULL ? (size_t)(slash - key) + 1 : 0;
}

/* Sets `is_rare` for the current versions whose folder has few keys in the volume. */
static void rare_mark(struct retiring *retiring)
{
    const struct rows *rows = &retiring->rows;
    size_t n_marked = 0;
    for (size_t first = 0, end = 0; first < rows->n && n_marked < NAMELESS_MAX; first = end) {
        const unsigned char *folder = rows->keys + rows->rows[first].key;
        const size_t len = folder_len(rows, first);
        size_t n_keys = 0;
        for (; end < rows->n && folder_len(rows, end) == len &&
               memcmp(rows->keys + rows->rows[end].key, folder, len) == 0;
             end++) {
            n_keys += !is_older(rows, end);
        }
        for (size_t i = first; i < end && n_keys <= NAMELESS_FOLDER_MAX; i++) {
            retiring->fates[i].is_rare = retiring->fates[i].until == 0 && !is_older(rows, i);
            n_marked += retiring->fates[i].is_rare;
        }
    }
}

static int fates_compare(const void *a, const void *b)
{
    const struct fate *x = a, *y = b;
    return (x->revision > y->revision) - (x->revision < y->revision);
}

/* Derives the successors of each key's older rows from its newest row. Then keeps only the rows
 * that may need a copy, sorted by revision, and returns their number. A put without a successor is
 * still in the storage engine, so only its authorship may need a copy. */
static size_t fates_complete(struct retiring *retiring)
{
    struct fate newer = {0};
    size_t n = 0;
    for (size_t i = 0; i < retiring->rows.n; i++) {
        struct fate fate = retiring->fates[i];
        struct tree_row row;
        rows_get(&retiring->rows, i, &row);
        if (is_older(&retiring->rows, i)) {
            fate = (struct fate){.until = newer.revision, .successors = newer.successors};
            fate.successors.n++;
        }
        summarize_change(&fate.successors, &row);
        fate.revision = row.revision;
        fate.row = (uint32_t)i;
        newer = fate;
        const bool stays = fate.until == 0 && !is_delete(&row)
                               ? fate.is_rare || may_be_named(retiring, &row)
                               : fate.until > retiring->begin || fate.successors.n < QUIET_VERSIONS;
        if (row.revision <= retiring->begin && stays) {
            retiring->fates[n++] = fate;
        }
    }
    qsort(retiring->fates, n, sizeof(*retiring->fates), fates_compare);
    return n;
}

/* The time of the last change in the volume that has this revision. */
static uint64_t time_of(const struct volume_series *journal, uint64_t revision)
{
    for (size_t i = 0; i < journal->n_volumes; i++) {
        if (revision <= journal->volumes[i].last_revision) {
            return journal->volumes[i].last_ms;
        }
    }
    return journal->writer.volume.last_ms;
}

/* Copies a version to the store of replaced versions, to the store of quiet keys, or to both. A
 * delete goes only to the latter, where it ends the key's list of versions. */
static int version_keep(struct period *period, const struct retiring *retiring,
                        const struct tree_row *row, const struct fate *fate)
{
    struct volume_series *journal = &period->journal;
    const struct volume *volume = &journal->volumes[retiring->volume];
    const bool deleted = is_delete(row);
    const bool is_replaced = !deleted && fate->until > retiring->begin;
    const bool is_recent = fate->successors.n < QUIET_VERSIONS;
    const uint64_t ended_ms = is_recent ? time_of(journal, fate->until) : 0;
    if (!is_replaced && ended_ms <= retiring->oldest_ms) {
        return 0;
    }
    struct stored_change version = {.key = row->key,
                                    .key_len = row->key_len,
                                    .revision = row->revision,
                                    .until = fate->until != 0 ? fate->until
                                                              : journal->writer.place.revision + 1};
    int error = entry_change(&journal->reader, volume, row, &version.entry);
    if (error != 0) {
        return error;
    }
    if (is_replaced) {
        error = period_keep_replaced(period, &version);
        if (error != 0) {
            return error;
        }
    }
    if (ended_ms > retiring->oldest_ms) {
        return quiet_keep(&period->quiet, &version, &fate->successors, ended_ms);
    }
    return 0;
}

static int authorship_keep(struct period *period, const struct retiring *retiring,
                           const struct tree_row *row, const struct fate *fate)
{
    struct volume_series *journal = &period->journal;
    struct stored_change version = {
        .key = row->key, .key_len = row->key_len, .revision = row->revision, .until = UINT64_MAX};
    const int error =
        entry_change(&journal->reader, &journal->volumes[retiring->volume], row, &version.entry);
    if (error != 0) {
        return error;
    }
    if (fate->is_rare || version.entry.author_len + version.entry.note_len > 0) {
        return quiet_keep_authorship(&period->authorship, &version);
    }
    return 0;
}

/* Copies the first n of `fates`. Goes on after a damaged entry, and reports it at the end. */
static int versions_keep(struct period *period, const struct retiring *retiring, size_t n)
{
    int result = 0;
    for (size_t i = 0; i < n; i++) {
        const struct fate *fate = &retiring->fates[i];
        struct tree_row row;
        int error;
        if (i + 2 < n) {
            rows_prefetch(&retiring->rows, fate[1].row, fate[2].row);
        }
        rows_get(&retiring->rows, fate->row, &row);
        if (fate->until == 0 && !is_delete(&row)) {
            error = authorship_keep(period, retiring, &row, fate);
        } else {
            error = version_keep(period, retiring, &row, fate);
        }
        if (error == -EBADMSG) {
            result = error;
        } else if (error != 0) {
            return error;
        }
    }
    return result;
}

static int successors_find(struct retiring *retiring)
{
    if (retiring->rows.n == 0) {
        return 0;
    }
    for (size_t i = retiring->volume + 1; i < retiring->journal->n_volumes; i++) {
        const int error = find_successors_in_volume(retiring, i);
        if (error != 0) {
            return error;
        }
    }
    return find_successors_in_writer(retiring);
}

int period_retire(struct period *period, size_t volume, uint64_t begin, uint64_t oldest_ms)
{
    assert(volume < period->journal.n_volumes);
    struct retiring retiring = {
        .journal = &period->journal, .volume = volume, .begin = begin, .oldest_ms = oldest_ms};
    int error = volume_survey(period, &retiring);
    if (error != 0) {
        goto done;
    }
    error = rows_load(&retiring);
    if (error != 0) {
        goto done;
    }
    error = successors_find(&retiring);
    if (error != 0) {
        goto done;
    }
    rare_mark(&retiring);
    error = versions_keep(period, &retiring, fates_complete(&retiring));
done:
    volume_series_file_release(&period->journal, volume);
    rows_free(&retiring.rows);
    free(retiring.fates);
    free(retiring.named);
    return error;
}
