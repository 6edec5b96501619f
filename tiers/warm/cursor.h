/* Goes through the keys of a space in order: it merges the space's tree with its long keys. All walks
 * through the index use it, except those that check pages.
 *
 * The functions return an error of LMDB; MDB_NOTFOUND behind the last key. Key and item point into the
 * map. After a write, or after another use of `tree`, seek again. One thread.
 */
#ifndef TIERS_WARM_CURSOR_H
#define TIERS_WARM_CURSOR_H

#include "warm/long_keys.h"

struct warm;

struct warm_cursor {
    MDB_cursor *tree;
    struct warm_long_keys long_keys;
    /* The next row of each kind: a short key, a long key. */
    struct warm_cursor_row {
        int rc;
        MDB_val key, item;
    } rows[2];
    bool is_at_long;
};

/* The first key behind `after`, which may be empty. `tree` is a cursor of the space's tree; the
 * caller owns it. */
int warm_cursor_seek(struct warm_cursor *cursor, const struct warm *warm, enum tiers_space space,
                     MDB_cursor *tree, const MDB_val *after);
/* Call it only after a success. */
int warm_cursor_next(struct warm_cursor *cursor);

static inline const struct warm_cursor_row *warm_cursor_row(const struct warm_cursor *cursor)
{
    return &cursor->rows[cursor->is_at_long];
}

#endif
