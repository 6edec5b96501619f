/* Lists the revisions that have changed some key ranges (revisions.h). For each volume, from the
 * newest to the oldest:
 *
 * 1. Pick the rows of the newest revisions from the volume's index (shortlist.h).
 * 2. Read the entries of these rows, and no others. Erased versions are left out; damage fails the
 *    query.
 *
 * Watches and the storage engine wait for the history's thread, which runs the query. So a query
 * counts its work. Once that reaches WORK_MAX, the query ends at the next revision or volume.
 *
 * history.h defines the terms.
 */
#include "base/array.h"
#include "history/history.h"
#include "history/period.h"
#include "history/query/shortlist.h"

#include <assert.h>
#include <errno.h>

/* The work limit of a query, and the costs of its steps. The unit is one byte of an entry read. */
#define WORK_MAX    (32u << 20)
#define WORK_SEEK   (WORK_MAX / 64)
#define WORK_CHANGE (WORK_MAX / 2048)
#define WORK_ROW    (WORK_MAX / WRITER_ROWS_MAX / 2)

struct walk {
    struct period *present;
    struct volume_series *journal;
    struct history_changes *changes;
    struct history_revisions *back;
    uint64_t before; /* All revisions from this one on are done */
    size_t work, bytes;
    size_t changes_capacity, revisions_capacity;
};

/* ---- Adding revisions and their changes to the answer ---- */

/* Reads a row's change, and adds it to `revision` unless it is erased. */
static int change_add(struct walk *walk, const struct volume *volume, const struct tree_row *row,
                      struct history_revision *revision)
{
    struct history_changes *changes = walk->changes;
    struct volume_entry_reader *reader = &walk->journal->reader;
    struct volume_series_change change = {
        .key = row->key, .key_len = row->key_len, .revision = row->revision};
    const uint64_t n_loads = reader->n_loads;
    const int error = volume_entry_change(reader, volume, row, &change.entry);
    if (error != 0) {
        return error;
    }
    walk->work += WORK_CHANGE + (reader->n_loads == n_loads ? 0 : reader->entry_bytes);
    if (revision->n == 0) {
        revision->time_ms = change.entry.time_ms;
        history_authorship_copy(&change.entry, &revision->authorship);
    }
    if (period_is_erased(walk->present, &change)) {
        revision->n_left_out--;
        return 0;
    }
    revision->n++;
    if (!walk->back->with_values) {
        change.entry.op.value_len = 0;
    }
    walk->bytes += sizeof(*changes->changes) + row->key_len + change.entry.op.value_len;
    return history_changes_add(changes, &walk->changes_capacity, &change);
}

/* Adds a revision, with as many changes of its n rows as fit. */
static int revision_add(struct walk *walk, const struct volume *volume,
                        const struct shortlist_revision *listed, const struct row_list_item *rows,
                        size_t n)
{
    assert(n > 0);
    struct history_revisions *back = walk->back;
    struct history_revision revision = {
        .revision = listed->revision, .first = walk->changes->n, .n_left_out = listed->n_changes};
    const size_t bytes_end = walk->bytes + walk->changes->bytes_max;
    int error =
        array_reserve(&back->revisions, &walk->revisions_capacity, back->n + 1) ? 0 : -ENOMEM;
    for (size_t i = 0; error == 0 && i < n && walk->bytes < bytes_end; i++) {
        error = change_add(walk, volume, &rows[i].row, &revision);
    }
    if (error == 0 && revision.n_left_out > 0) {
        /* List the revision unless all its changes are erased. */
        revision.n_left_out -= revision.n;
        back->revisions[back->n++] = revision;
    }
    walk->before = revision.revision;
    return error;
}

/* Adds the list's revisions to the answer, newest first. If the volume has more than the answer
 * takes, or WORK_MAX is reached first, sets walk->back->next, where the next page continues. */
static int revisions_take(struct walk *walk, const struct volume *volume,
                          const struct shortlist *list)
{
    const struct row_list_item *rows = list->rows.rows;
    size_t i = 0, first = list->rows.n;
    int error = 0;
    for (; i < list->n && error == 0; i++) {
        if (walk->bytes >= walk->changes->bytes_max || walk->work >= WORK_MAX) {
            break;
        }
        const size_t end = first;
        while (first > 0 && rows[first - 1].row.revision == list->revisions[i].revision) {
            first--;
        }
        error = revision_add(walk, volume, &list->revisions[i], &rows[first], end - first);
    }
    if (i < list->n || list->has_older) {
        walk->back->next = walk->before;
    }
    return error;
}

/* ---- Going through the volumes, newest first ---- */

/* Adds the revisions of volume `i`. The search of its index counts as work only afterwards, so that
 * every query makes progress. */
static int volume_walk(struct walk *walk, size_t i)
{
    struct volume_series *journal = walk->journal;
    const bool is_finished = i < journal->n_volumes;
    struct volume *volume = volume_series_at(journal, i);
    struct shortlist list = {.spans = walk->back->spans,
                             .n_spans = walk->back->n_spans,
                             .before = walk->before,
                             .revisions_max = walk->back->n_max - walk->back->n,
                             .rows_max = HISTORY_REVISION_CHANGES_MAX};
    if (volume->tree.revision + 1 >= walk->before) {
        return 0;
    }
    if (walk->work >= WORK_MAX) {
        walk->back->next = walk->before;
        return 0;
    }
    int error;
    if (is_finished) {
        error = volume_series_file_open(journal, i);
        if (error == 0) {
            error = shortlist_from_file(&list, volume);
        }
    } else {
        error = shortlist_from_memory(&list, &journal->writer.rows);
    }
    if (error == 0) {
        error = revisions_take(walk, volume, &list);
    }
    walk->before = volume->tree.revision + 1;
    if (is_finished) {
        walk->work += walk->back->n_spans * WORK_SEEK + list.n_rows_read * WORK_ROW;
        volume_series_file_release(journal, i);
    }
    shortlist_free(&list);
    return volume_doubt(volume, error);
}

int history_revisions_find(struct period *period, struct history_changes *changes,
                           uint64_t revision)
{
    struct history_revisions *back = changes->back;
    struct walk walk = {.present = period,
                        .changes = changes,
                        .back = back,
                        .before = back->before <= revision ? back->before : revision + 1};
    int error = 0;
    changes->oldest = period_oldest(period);
    back->oldest_ms = period_oldest_ms(period);
    for (; period != NULL; period = period->older) {
        walk.journal = &period->journal;
        for (size_t i = walk.journal->n_volumes + 1; i > 0 && error == 0 && back->next == 0; i--) {
            error = volume_walk(&walk, i - 1);
        }
    }
    return error;
}
