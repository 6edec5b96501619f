/* Collects rows of a volume, whose tree is ordered by key, and orders them by revision. One thread.
 * The functions return 0 or a negative errno number.
 *
 * history.h defines the terms.
 */
#ifndef TIERKV_HISTORY_JOURNAL_ROW_LIST_H
#define TIERKV_HISTORY_JOURNAL_ROW_LIST_H

#include "history/journal/volume.h"
#include "history/span.h"

struct row_list_item {
    struct tree_row row; /* row_list_sort sets its `key`, when the key buffer no longer moves */
    size_t number;       /* Counts the rows in the order in which they were added */
};

/* Rows of one volume, with copies of their keys. Among rows with the same key and revision the
 * first counts. Initialize it with zeros. */
struct row_list {
    struct row_list_item *rows;
    size_t n, capacity;
    unsigned char *keys;
    size_t keys_used, keys_capacity;
};

static inline bool row_span_ends_after(const struct history_span *span, const struct tree_row *row)
{
    return span->to_len == 0 || tree_compare(row, span->to, span->to_len, UINT64_MAX) < 0;
}

static inline bool row_span_has(const struct history_span *span, const struct tree_row *row)
{
    return tree_compare(row, span->from, span->from_len, UINT64_MAX) >= 0 &&
           row_span_ends_after(span, row);
}

/* Returns the first of `n` sorted and disjoint spans that ends after the row's key, or NULL. */
const struct history_span *row_span_find(const struct history_span *spans, size_t n,
                                         const struct tree_row *row);

int row_list_add(struct row_list *found, const struct tree_row *row);
/* Adds a finished volume's rows within `span` and strictly between the two revisions. The volume's
 * file must be open. Returns -E2BIG if the span has more than `rows_max` rows of any revision. */
int row_list_collect(struct row_list *found, const struct volume *volume,
                     const struct history_span *span, uint64_t after, uint64_t before,
                     size_t rows_max);
/* Removes the rows of earlier revisions. Must come before row_list_sort. */
void row_list_drop_before(struct row_list *found, uint64_t revision);
/* Sorts the rows by revision, then by key. No row may be added afterwards until row_list_clear. */
void row_list_sort(struct row_list *found);
void row_list_clear(struct row_list *found);
void row_list_free(struct row_list *found);

#endif
