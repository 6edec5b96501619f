/* The keys of a space in order, as they were at one position: the dirty records over the rows of
 * the warm index.
 */
#ifndef TIERS_READER_ROWS_H
#define TIERS_READER_ROWS_H

#include "engine.h"

struct dirty_view;

/* One key. Valid until the next call, and so is its key. Its other pointers last as long as view and snapshot. */
struct row {
    const void *key;
    size_t key_len;
    const struct tiers_record *record; /* If it is dirty; else NULL, and only then `item` is set */
    struct warm_item item;
};

struct rows {
    struct dirty_view *view; /* Both are borrowed */
    struct warm_read *snapshot;
    enum tiers_space space;
    /* May be set after rows_begin: the keys then may end at a deleted key from `to` on */
    const void *to;
    size_t to_len;
    const struct tiers_record *dirty; /* The next one; NULL: none */
    bool is_warm;                     /* `warm` is the next row of the index, or was the last */
    bool is_warm_used;                /* It was the last */
    struct row warm;
    struct row dirty_row;
};

/* Begins at the first key that is not below `from` (from_len 0: the first of all). The snapshot must
 * have every change that the view lacks, and none that is newer than the view. Errors as for
 * warm_next, without TIERS_NOT_FOUND. */
int rows_begin(struct rows *rows, struct dirty_view *view, struct warm_read *snapshot,
               enum tiers_space space, const void *from, size_t from_len);
/* TIERS_NOT_FOUND: there are no more keys. */
int rows_next(struct rows *rows, const struct row **ret_row);
/* Fills in the row as callers of the engine see it. Its pointers are those of `row`. A value that
 * is cold or compressed is NULL. */
void rows_describe(const struct row *row, struct tiers_row *ret_row);
/* Whether the row lies at the end of the range or behind it. to_len 0: there is no end. */
bool rows_is_past(const struct row *row, const void *to, size_t to_len);

#endif
