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
    struct tiers_key to;              /* Borrowed. Empty: no end */
    bool passes_damage;               /* May be set. The snapshot must do so, too */
    size_t passed;                    /* Deletes in the view */
    const struct tiers_record *dirty; /* The next one; NULL: none */
    bool is_warm;                     /* `warm` is the next row of the index, or was the last */
    bool is_warm_used;                /* It was the last */
    struct row warm;
    struct row dirty_row;
};

/* Set the first four fields, then call this. It goes to the first key that is not below `from` (empty: the first of all), which
 * it borrows. The snapshot must have every change that the view lacks, and none that is newer than the view. Errors as for
 * warm_next, without TIERS_NOT_FOUND. */
int rows_begin(struct rows *rows, struct tiers_key from);
/* TIERS_NOT_FOUND: there are no more keys below `to`. */
int rows_next(struct rows *rows, const struct row **ret_row);
/* Both calls, for a list from `from` that begins at `start`. It notes a vacancy before the first row. `is_applier`: the caller has
 * the applier's mutex. */
int rows_begin_first(struct rows *rows, struct tiers *tiers, bool is_applier, struct tiers_key from,
                     const struct vacancy_start *start, const struct row **ret_row);
/* Fills in the row as callers of the engine see it. Its pointers are those of `row`. A value that
 * is cold or compressed is NULL. */
void rows_describe(const struct row *row, struct tiers_row *ret_row);

#endif
