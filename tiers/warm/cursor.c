/* See warm/cursor.h. */
#include "warm/cursor.h"

#include "warm/private.h"

#include <stdatomic.h>

static inline int row_choose(struct warm_cursor *cursor)
{
    const struct warm_cursor_row *rows = cursor->rows;
    if (rows[1].rc == 0 && rows[0].rc == 0) {
        cursor->is_at_long =
            mdb_cmp(cursor->long_keys.txn, cursor->long_keys.meta, &rows[1].key, &rows[0].key) < 0;
    } else { /* A failure comes before a row, and a row before the end */
        cursor->is_at_long =
            rows[1].rc != MDB_NOTFOUND && (rows[1].rc != 0 || rows[0].rc == MDB_NOTFOUND);
    }
    return rows[cursor->is_at_long].rc;
}

int warm_cursor_seek(struct warm_cursor *cursor, const struct warm *warm, enum tiers_space space,
                     MDB_cursor *tree, const MDB_val *after)
{
    struct warm_cursor_row *row = &cursor->rows[0];
    cursor->tree = tree;
    cursor->long_keys = (struct warm_long_keys){mdb_cursor_txn(tree), warm->meta, space};
    const MDB_val from = warm_short_bound(after);
    row->key = from;
    row->rc =
        mdb_cursor_get(tree, &row->key, &row->item, from.mv_size > 0 ? MDB_SET_RANGE : MDB_FIRST);
    if (row->rc == 0 && row->key.mv_size == from.mv_size &&
        mdb_cmp(cursor->long_keys.txn, warm->meta, &row->key, &from) == 0) {
        row->rc = mdb_cursor_get(tree, &row->key, &row->item, MDB_NEXT);
    }
    row = &cursor->rows[1];
    row->rc = atomic_load(&warm->has_long_keys)
                  ? warm_long_next(&cursor->long_keys, after, &row->key, &row->item)
                  : MDB_NOTFOUND;
    return row_choose(cursor);
}

int warm_cursor_next(struct warm_cursor *cursor)
{
    struct warm_cursor_row *row = &cursor->rows[cursor->is_at_long];
    if (cursor->is_at_long) {
        const MDB_val after = row->key;
        row->rc = warm_long_next(&cursor->long_keys, &after, &row->key, &row->item);
    } else {
        row->rc = mdb_cursor_get(cursor->tree, &row->key, &row->item, MDB_NEXT);
    }
    return row_choose(cursor);
}
