/* An iterator over the keys of a space in order, as they were at one log position. It merges a view
 * of the dirty (unflushed) records with a snapshot of the warm index. */
#ifndef TIERS_READER_ROWS_H
#define TIERS_READER_ROWS_H

#include "engine/engine.h"

struct dirty_view;

/* One result of the iterator. The struct and `key` are valid until the iterator's next call. The
 * other pointers are valid as long as the view and the snapshot. */
struct row {
    const void *key;
    size_t key_len;
    /* The key's dirty record, or NULL. `item` is set only if this is NULL. */
    const struct tiers_record *record;
    struct warm_item item;
};

struct rows {
    struct dirty_view *view; /* The caller owns the view and the snapshot */
    struct warm_read *snapshot;
    enum tiers_space space;
    /* Exclusive end of the range, or empty for no end. The caller owns its bytes. */
    struct tiers_key to;
    /* Skip keys that damage has made unreadable, instead of failing. A caller that sets this must
     * also call warm_read_skip_damage on the snapshot. */
    bool passes_damage;
    /* Fail with TIERS_BUSY instead of skipping many deleted keys, or waiting for apply_mutex. */
    bool is_quick;
    size_t passed;                    /* Tombstones of the view that were skipped so far */
    const struct tiers_record *dirty; /* The next record of the view, or NULL at its end */
    bool is_warm;                     /* `warm` holds a row of the index */
    bool is_warm_used;                /* rows_next has already returned the row in `warm` */
    struct row warm;
    struct row dirty_row;
};

/* Positions the iterator at the first key that is not below `from`, or at the very first key if
 * `from` is empty. Set `view`, `snapshot`, `space` and `to` before. The bytes of `from` are not
 * copied.
 *
 * The snapshot must have every change that the view lacks, and no change that is newer than the
 * view. Returns the errors of warm_next, except TIERS_NOT_FOUND.
 */
[[nodiscard]] int rows_begin(struct rows *rows, struct tiers_key from);
/* Returns the next key in *ret_row, or TIERS_NOT_FOUND if there are no more keys below `to`. */
[[nodiscard]] int rows_next(struct rows *rows, const struct row **ret_row);
/* Calls rows_begin and rows_next, to get the first key from `from` on. `start`, the result of
 * vacancies_pass (reader/vacancies.h), may move the beginning past a range that is known to have
 * only deleted keys. If many deleted keys precede the first row, remembers their range, so that
 * later iterations can skip it. Set `is_applier` if the caller already holds tiers->apply_mutex. */
[[nodiscard]] int rows_begin_first(struct rows *rows, struct tiers *tiers, bool is_applier,
                                   struct tiers_key from, const struct vacancy_start *start,
                                   const struct row **ret_row);
/* Converts a row to the public struct tiers_row, without copying key or value. ret_row->value is
 * NULL if the value is cold or compressed. */
void rows_describe(const struct row *row, struct tiers_row *ret_row);

#endif
