/* Gets, seeks, puts and deletes rows with keys of any length. Short keys go through a cached LMDB
 * cursor, and long keys through warm/long_keys.h. See warm/table.h. */
#include "warm/table.h"

#include "warm/lmdb/cursor.h"
#include "warm/private.h"

struct warm_long_keys warm_table_long_keys(const struct warm_view *view, enum warm_tree tree)
{
    return tree == WARM_TREE_BLOCKS
               ? (struct warm_long_keys){view->txn, view->warm->trees[tree], TIERS_SPACE_USER}
               : (struct warm_long_keys){view->txn, view->warm->meta, (enum tiers_space)tree};
}

/* Opens the tree's cursor, or renews it for this snapshot. An old one would show older pages. */
static inline int cursor_prepare(struct warm_view *view, enum warm_tree tree)
{
    MDB_cursor **cursor = &view->cursors[tree];
    if (view->is_fresh[tree]) {
        return 0;
    }
    int rc;
    if (*cursor == NULL) {
        rc = mdb_cursor_open(view->txn, view->warm->trees[tree], cursor);
    } else {
        rc = mdb_cursor_renew(view->txn, *cursor);
    }
    view->is_fresh[tree] = rc == 0;
    return rc;
}

int warm_table_get(struct warm_view *view, enum warm_tree tree, const MDB_val *key,
                   MDB_val *ret_data)
{
    if (warm_key_is_long(key->mv_size)) {
        const struct warm_long_keys keys = warm_table_long_keys(view, tree);
        return warm_long_get(&keys, key, ret_data);
    }
    MDB_val wanted = *key;
    const int rc = cursor_prepare(view, tree);
    if (rc != 0) {
        return rc;
    }
    return warm_cursor_get(view->cursors[tree], &wanted, ret_data, MDB_SET);
}

int warm_table_step(struct warm_view *view, enum warm_tree tree, MDB_val *ret_key,
                    MDB_val *ret_data)
{
    return warm_cursor_get(view->cursors[tree], ret_key, ret_data, MDB_NEXT);
}

static int short_seek(struct warm_view *view, enum warm_tree tree, bool strictly_after,
                      MDB_val *key, MDB_val *ret_data)
{
    const MDB_val from = warm_short_bound(key);
    strictly_after |= from.mv_size < key->mv_size;
    *key = from;
    int rc = cursor_prepare(view, tree);
    if (rc != 0) {
        return rc;
    }
    rc = warm_cursor_get(view->cursors[tree], key, ret_data,
                         from.mv_size > 0 ? MDB_SET_RANGE : MDB_FIRST);
    if (rc != 0) {
        return rc;
    }
    if (strictly_after && warm_val_compare(key, &from) == 0) {
        rc = warm_table_step(view, tree, key, ret_data);
        if (rc != 0) {
            return rc;
        }
    }
    return key->mv_size == 0 ? MDB_CORRUPTED : 0;
}

int warm_table_seek(struct warm_view *view, enum warm_tree tree, bool strictly_after, MDB_val *key,
                    MDB_val *ret_data)
{
    const MDB_val from = *key;
    const int rc = short_seek(view, tree, strictly_after, key, ret_data);
    if (!atomic_load(&view->warm->has_long_keys[tree]) || (rc != 0 && rc != MDB_NOTFOUND)) {
        return rc;
    }
    const struct warm_long_keys keys = warm_table_long_keys(view, tree);
    MDB_val long_key, long_data;
    const int long_rc = warm_long_seek(&keys, &from, strictly_after, &long_key, &long_data);
    if (long_rc == 0 && (rc != 0 || warm_val_compare(&long_key, key) < 0)) {
        *key = long_key;
        *ret_data = long_data;
    }
    return long_rc == MDB_NOTFOUND ? rc : long_rc;
}

int warm_table_reserve(struct warm_view *view, enum warm_tree tree, const MDB_val *key,
                       MDB_val *data)
{
    if (warm_key_is_long(key->mv_size)) {
        const struct warm_long_keys keys = warm_table_long_keys(view, tree);
        atomic_store(&view->warm->has_long_keys[tree], true);
        return warm_long_reserve(&keys, key, data);
    }
    MDB_val at = *key;
    int rc = cursor_prepare(view, tree);
    /* Try MDB_APPEND first: with it, LMDB fills each page completely before it starts the next. */
    if (rc == 0 && (rc = mdb_cursor_put(view->cursors[tree], &at, data,
                                        MDB_RESERVE | MDB_APPEND)) == MDB_KEYEXIST) {
        rc = mdb_cursor_put(view->cursors[tree], &at, data, MDB_RESERVE);
    }
    return rc;
}

int warm_table_delete(struct warm_view *view, enum warm_tree tree, const MDB_val *key)
{
    if (warm_key_is_long(key->mv_size)) {
        const struct warm_long_keys keys = warm_table_long_keys(view, tree);
        return warm_long_delete(&keys, key);
    }
    MDB_val data;
    const int rc = warm_table_get(view, tree, key, &data);
    if (rc != 0) {
        return rc;
    }
    return mdb_cursor_del(view->cursors[tree], 0);
}
