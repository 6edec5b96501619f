/* Collects rows of a volume, whose tree is ordered by key, and orders them by revision. One thread. The functions
 * return 0 or a negative errno number. */
#ifndef TIERKV_CLUSTER_HISTORY_FOUND_H
#define TIERKV_CLUSTER_HISTORY_FOUND_H

#include "cluster/history/span.h"
#include "cluster/history/volume.h"

struct found_row {
    struct tree_row row; /* found_sort sets its `key`, when the key buffer no longer moves */
    size_t number;       /* Counts the rows in the order in which they were added */
};

/* Rows of one volume, with copies of their keys. Among rows with the same key and revision the
 * first counts. Initialize it with zeros. */
struct found {
    struct found_row *rows;
    size_t n, capacity;
    unsigned char *keys;
    size_t keys_used, keys_capacity;
};

static inline bool span_ends_after(const struct history_span *span, const struct tree_row *row)
{
    return span->to_len == 0 || tree_compare(row, span->to, span->to_len, UINT64_MAX) < 0;
}

static inline bool span_has(const struct history_span *span, const struct tree_row *row)
{
    return tree_compare(row, span->from, span->from_len, UINT64_MAX) >= 0 &&
           span_ends_after(span, row);
}

int found_add(struct found *found, const struct tree_row *row);
/* Adds a finished volume's rows within `span` and strictly between the two revisions. The volume's
 * file must be open. */
int found_collect(struct found *found, const struct volume *volume, const struct history_span *span,
                  uint64_t after, uint64_t before);
/* Like found_collect, but returns -E2BIG if the span has more than `rows_max` rows of any revision.
 */
int found_collect_few(struct found *found, const struct volume *volume,
                      const struct history_span *span, uint64_t after, uint64_t before,
                      size_t rows_max);
/* Sorts the rows by revision, then by key. No row may be added afterwards until found_clear. */
void found_sort(struct found *found);
void found_clear(struct found *found);
void found_free(struct found *found);

#endif
