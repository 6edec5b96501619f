/* Finds the later changes of the keys in some volumes of the journal (successors.h).
 *
 * A key is "open" until QUIET_VERSIONS later changes are known. More of them would not change which
 * versions are kept. So the search gets cheaper with each volume, and ends when no key is open.
 */
#include "history/versions/successors.h"

#include "base/key.h"
#include "base/number.h"
#include "history/step.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>

/* After this many rows without an open key, a merge seeks the next open key from the tree's root.
 * That costs about as much as reading so many rows. */
#define PASSED_ROWS_MAX 512

/* Opens the file of volume `i`, and points the cursor at it. A cursor needs this in each step: the
 * file may have been closed, and the list of volumes may have moved. */
static int cursor_attach(struct tree_cursor *cursor, struct volume_series *journal, size_t i)
{
    const int error = volume_series_file_open(journal, i);
    cursor->tree = &journal->volumes[i].tree;
    cursor->fd = journal->volumes[i].fd;
    cursor->volume = journal->volumes[i].number;
    return error;
}

/* Compares the key of row `i` with that of another row. */
static int order_of(const struct rows *rows, size_t i, const struct tree_row *other)
{
    const struct row *row = &rows->rows[i];
    return key_compare(rows->keys + row->key, row->key_len, other->key, other->key_len);
}

bool successors_share_key(const struct successors *successors, size_t i, size_t k)
{
    const struct rows *rows = &successors->rows;
    const struct tree_row other = {.key = rows->keys + rows->rows[k].key,
                                   .key_len = rows->rows[k].key_len};
    return rows->hashes[i] == rows->hashes[k] && order_of(rows, i, &other) == 0;
}

/* ---- Loading the indexes ---- */

/* Takes the result of a cursor's move. The end of the index is no error. */
static int cursor_arrive(struct tree_cursor *cursor, int error)
{
    if (error == -ENOENT) {
        cursor->row.key = NULL;
        return 0;
    }
    return error;
}

/* Returns the cursor with the first row in the order of a tree, or NULL if all have ended. */
static struct tree_cursor *cursor_first(const struct successors *successors)
{
    struct tree_cursor *first = NULL;
    for (size_t i = 0; i < successors->n_volumes; i++) {
        const struct tree_row *row = &successors->cursors[i].row;
        if (row->key != NULL && (first == NULL || tree_compare(&first->row, row->key, row->key_len,
                                                               row->revision) > 0)) {
            first = &successors->cursors[i];
        }
    }
    return first;
}

static int cursors_attach(struct successors *successors, struct volume_series *journal)
{
    const bool begins = successors->cursors == NULL;
    if (begins) {
        successors->cursors = calloc(successors->n_volumes, sizeof(*successors->cursors));
    }
    int error = successors->cursors != NULL ? 0 : -ENOMEM;
    for (size_t i = 0; i < successors->n_volumes && error == 0; i++) {
        struct tree_cursor *cursor = &successors->cursors[i];
        error = cursor_attach(cursor, journal, successors->first + i);
        if (error == 0 && begins) {
            error = cursor_arrive(cursor, tree_seek(cursor, "", 0, UINT64_MAX));
        }
    }
    return error;
}

static int cursors_merge(struct successors *successors, uint64_t until_ms)
{
    size_t n_rounds = 0;
    for (struct tree_cursor *cursor; (cursor = cursor_first(successors)) != NULL;) {
        if (step_is_over_after(until_ms, &n_rounds)) {
            return STEP_PAUSED;
        }
        int error = rows_add(&successors->rows, &cursor->row);
        if (error == 0) {
            error = cursor_arrive(cursor, tree_next(cursor));
        }
        if (error != 0) {
            return error;
        }
    }
    return 0;
}

/* Gives each key an empty fate, and makes it open. */
static int keys_open(struct successors *successors)
{
    const size_t n = successors->rows.n;
    successors->fates = calloc(n + 1, sizeof(*successors->fates));
    successors->open = calloc(n + 1, sizeof(*successors->open));
    if (successors->fates == NULL || successors->open == NULL) {
        return -ENOMEM;
    }
    for (size_t i = 0; i < n; i++) {
        if (i == 0 || !successors_share_key(successors, i - 1, i)) {
            successors->open[successors->n_open++] = (uint32_t)i;
        }
    }
    return 0;
}

int successors_load(struct successors *successors, struct volume_series *journal, size_t first,
                    size_t n, uint64_t until_ms)
{
    assert(n > 0 && first + n <= journal->n_volumes && successors->fates == NULL);
    successors->first = first;
    successors->n_volumes = n;
    successors->searched = journal->volumes[first + n - 1].last_revision;
    int result = cursors_attach(successors, journal);
    if (result == 0) {
        result = cursors_merge(successors, until_ms);
    }
    for (size_t i = first; i < first + n; i++) {
        volume_series_file_release(journal, i);
    }
    if (result != 0) {
        return result;
    }
    return keys_open(successors);
}

void successors_close(struct successors *successors)
{
    free(successors->cursors);
    rows_free(&successors->rows);
    free(successors->fates);
    free(successors->open);
    *successors = (struct successors){0};
}

/* ---- Finding the later changes ---- */

static void change_note(struct successors_fate *fate, const struct tree_row *change)
{
    if (fate->until == 0 || change->revision < fate->until) {
        fate->until = change->revision;
    }
    successors_summarize(&fate->summary, change);
    fate->summary.n++;
}

/* Keeps only those keys open that have fewer than `n_max` later changes. */
static void open_reduce(struct successors *successors, uint32_t n_max)
{
    assert(successors->n_merged == 0);
    size_t n = 0;
    for (size_t i = 0; i < successors->n_open; i++) {
        if (successors->fates[successors->open[i]].summary.n < n_max) {
            successors->open[n++] = successors->open[i];
        }
    }
    successors->n_open = n;
}

void successors_narrow(struct successors *successors)
{
    open_reduce(successors, 1);
}

static int key_seek(struct tree_cursor *cursor, const struct rows *rows, size_t i)
{
    return tree_seek(cursor, rows->keys + rows->rows[i].key, rows->rows[i].key_len, UINT64_MAX);
}

/* Advances the cursor over the key of row `i`, and notes that key's changes up to `upto`. */
static int key_merge(struct successors *successors, size_t i, struct tree_cursor *cursor,
                     uint64_t upto)
{
    const struct tree_row *row = &cursor->row;
    size_t n_passed = 0;
    int error = 0;
    for (int order; error == 0 && (order = order_of(&successors->rows, i, row)) >= 0;) {
        if (order == 0 && row->revision > successors->searched && row->revision <= upto) {
            change_note(&successors->fates[i], row);
        }
        if (order > 0 && ++n_passed > PASSED_ROWS_MAX) {
            error = key_seek(cursor, &successors->rows, i);
        } else {
            error = tree_next(cursor);
        }
    }
    return error;
}

/* Merges the open keys with the index of a finished volume. */
static int tree_merge(struct successors *successors, struct tree_cursor *cursor, uint64_t upto,
                      uint64_t until_ms)
{
    size_t n_rounds = 0;
    int error = key_seek(cursor, &successors->rows, successors->open[successors->n_merged]);
    while (error == 0 && successors->n_merged < successors->n_open) {
        if (step_is_over_after(until_ms, &n_rounds)) {
            return STEP_PAUSED;
        }
        error = key_merge(successors, successors->open[successors->n_merged++], cursor, upto);
    }
    successors->n_merged = 0;
    return error == -ENOENT ? 0 : error;
}

static int finished_search(struct successors *successors, struct volume_series *journal, size_t i,
                           uint64_t upto, uint64_t until_ms)
{
    struct tree_cursor cursor;
    int result = cursor_attach(&cursor, journal, i);
    if (result == 0) {
        result = tree_merge(successors, &cursor, upto, until_ms);
    }
    volume_series_file_release(journal, i);
    return result;
}

/* Searches the volume being written. Its rows are not sorted by key, so they are put into a hash
 * table. The links of its chains are row numbers plus 1. */
static int newest_search(struct successors *successors, const struct rows *newest, uint64_t upto)
{
    const size_t first = rows_before(newest, successors->searched + 1);
    const size_t end = rows_before(newest, upto + 1);
    size_t mask = 1;
    while (mask < 2 * (end - first)) {
        mask = 2 * mask + 1;
    }
    uint32_t *heads = calloc(mask + 1 + end, sizeof(*heads));
    if (heads == NULL) {
        return -ENOMEM;
    }
    uint32_t *next = heads + mask + 1;
    for (size_t k = first; k < end; k++) {
        uint32_t *head = &heads[newest->hashes[k] & mask];
        next[k] = *head;
        *head = (uint32_t)k + 1;
    }
    for (size_t at = 0; at < successors->n_open; at++) {
        const size_t i = successors->open[at];
        const uint32_t hash = successors->rows.hashes[i];
        for (size_t link = heads[hash & mask]; link != 0; link = next[link - 1]) {
            struct tree_row row;
            if (newest->hashes[link - 1] != hash) {
                continue;
            }
            rows_get(newest, link - 1, &row);
            if (order_of(&successors->rows, i, &row) == 0) {
                change_note(&successors->fates[i], &row);
            }
        }
    }
    free(heads);
    return 0;
}

int successors_find(struct successors *successors, struct volume_series *journal, uint64_t upto,
                    uint64_t until_ms)
{
    assert(successors->fates != NULL && upto <= journal->writer.place.revision);
    while (successors->searched < upto && successors->n_open > 0) {
        const size_t i = volume_series_find(journal, successors->searched + 1);
        uint64_t end = upto;
        int result;
        if (i < journal->n_volumes) {
            end = number_min(upto, journal->volumes[i].last_revision);
            result = finished_search(successors, journal, i, end, until_ms);
        } else {
            result = newest_search(successors, &journal->writer.rows, end);
        }
        if (result != 0) {
            return result;
        }
        successors->searched = end;
        open_reduce(successors, QUIET_VERSIONS);
        if (end < upto && step_is_over(until_ms)) {
            return STEP_PAUSED;
        }
    }
    successors->searched = number_max(successors->searched, upto);
    return 0;
}
