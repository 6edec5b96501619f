/* Picks the rows that a page of revisions lists (shortlist.h).
 *
 * The index in memory is ordered by revision, so it is read backwards until the list is full. The
 * index of a file is ordered by key, so all rows within the spans are read. Meanwhile the list
 * keeps the newest revisions that it has seen.
 *
 * history.h defines the terms.
 */
#include "history/query/shortlist.h"

#include "base/array.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

/* Inserts a revision without changes as element `at`. Returns false if out of memory. */
static bool revision_insert(struct shortlist *list, size_t at, uint64_t revision)
{
    if (!array_reserve(&list->revisions, &list->capacity, list->n + 1)) {
        return false;
    }
    memmove(list->revisions + at + 1, list->revisions + at,
            (list->n - at) * sizeof(*list->revisions));
    list->revisions[at] = (struct shortlist_revision){.revision = revision};
    list->n++;
    return true;
}

/* ---- The index in memory ---- */

/* Counts the rows within the spans for the list's last revision, and adds the first of them.
 * `order` has the revision's n rows, sorted by key. */
static int ordered_take(struct shortlist *list, const struct rows *rows, const uint32_t *order,
                        size_t n)
{
    size_t *n_changes = &list->revisions[list->n - 1].n_changes;
    int error = 0;
    for (size_t at = 0; at < n && error == 0;) {
        struct tree_row row;
        rows_get(rows, order[at], &row);
        const struct history_span *span = row_span_find(list->spans, list->n_spans, &row);
        if (span == NULL) {
            break;
        }
        const size_t first = rows_seek(rows, order, n, span->from, span->from_len, UINT64_MAX);
        at = span->to_len == 0 ? n : rows_seek(rows, order, n, span->to, span->to_len, UINT64_MAX);
        for (size_t i = first; i < at && *n_changes + i - first < list->rows_max && error == 0;
             i++) {
            rows_get(rows, order[i], &row);
            error = row_list_add(&list->rows, &row);
        }
        *n_changes += at - first;
    }
    return error;
}

/* Appends the revision that has the rows from `first` up to `end`, which is excluded. */
static int revision_take(struct shortlist *list, const struct rows *rows, size_t first, size_t end)
{
    size_t n;
    uint32_t *order = rows_order_part(rows, first, end, &n);
    int error = -ENOMEM;
    if (order != NULL && revision_insert(list, list->n, rows->rows[first].revision)) {
        error = ordered_take(list, rows, order, n);
    }
    free(order);
    return error;
}

int shortlist_from_memory(struct shortlist *list, const struct rows *rows)
{
    int error = 0;
    for (size_t end = rows_before(rows, list->before); end > 0 && error == 0;) {
        struct tree_row row;
        rows_get(rows, end - 1, &row);
        const struct history_span *span = row_span_find(list->spans, list->n_spans, &row);
        if (span == NULL || !row_span_has(span, &row)) {
            end--;
        } else if (list->n == list->revisions_max) {
            list->has_older = true;
            break;
        } else {
            const size_t first = rows_before(rows, row.revision);
            error = revision_take(list, rows, first, end);
            end = first;
        }
    }
    row_list_sort(&list->rows);
    return error;
}

/* ---- The index of a file ---- */

static bool is_newer(const void *listed, const void *revision)
{
    return ((const struct shortlist_revision *)listed)->revision > *(const uint64_t *)revision;
}

/* Counts the row, and adds it if it is among the first of its revision. A new revision pushes the
 * oldest out of a full list, whose rows are dropped later. */
static int row_offer(struct shortlist *list, const struct tree_row *row)
{
    const size_t at = array_count_before(list->revisions, list->n, is_newer, &row->revision);
    if (at == list->revisions_max) {
        list->has_older = true;
        return 0;
    }
    if (at == list->n || list->revisions[at].revision != row->revision) {
        if (list->n == list->revisions_max) {
            list->has_older = true;
            list->n--;
        }
        if (!revision_insert(list, at, row->revision)) {
            return -ENOMEM;
        }
    }
    if (list->revisions[at].n_changes++ >= list->rows_max) {
        return 0;
    }
    return row_list_add(&list->rows, row);
}

static int span_read(struct shortlist *list, const struct volume *volume,
                     const struct history_span *span)
{
    struct tree_cursor cursor = {.tree = &volume->tree, .fd = volume->fd, .volume = volume->number};
    int error = tree_seek(&cursor, span->from, span->from_len, UINT64_MAX);
    while (error == 0 && row_span_ends_after(span, &cursor.row)) {
        if (cursor.row.revision < list->before) {
            list->n_rows_read++;
            error = row_offer(list, &cursor.row);
        }
        if (error == 0) {
            error = tree_next(&cursor);
        }
    }
    return error == -ENOENT ? 0 : error;
}

int shortlist_from_file(struct shortlist *list, const struct volume *volume)
{
    int error = 0;
    for (size_t i = 0; i < list->n_spans && error == 0; i++) {
        error = span_read(list, volume, &list->spans[i]);
    }
    if (list->n > 0) {
        row_list_drop_before(&list->rows, list->revisions[list->n - 1].revision);
    }
    row_list_sort(&list->rows);
    return error;
}

void shortlist_free(struct shortlist *list)
{
    free(list->revisions);
    row_list_free(&list->rows);
}
