/* Stores keys that exceed LMDB's limit, in a trie of rows. A key is cut into *pieces*. A *link* is
 * a row for one piece, and leads to the next node. A *leaf* is the row for the last piece, and has
 * the key's data. warm/long_keys.h describes the rows.
 *
 * - A get follows one link for each whole piece of the key, and then reads the leaf.
 * - A seek follows the links as far as they exist. It climbs back until a node has a later row, and
 *   descends from that row to its first leaf.
 * - A put adds the missing links, and then the leaf.
 * - A delete removes the leaf, and each link whose node has become empty.
 *
 * A row that fails its checksum, or a link to an empty node, gives MDB_CORRUPTED.
 */
#include "warm/long_keys.h"

#include "warm/lmdb/cursor.h"

#include <assert.h>
#include <string.h>

/* Builds the key of the row in `node` for the piece of `key` that starts at offset `at`. */
static void row_make(uint64_t node, const MDB_val *key, size_t at, struct warm_long_row *ret_row)
{
    assert(at <= key->mv_size && at % WARM_LONG_PIECE_BYTES == 0);
    const bool is_link = key->mv_size - at > WARM_LONG_PIECE_BYTES;
    const size_t n = is_link ? WARM_LONG_PIECE_BYTES : key->mv_size - at;
    assert(key->mv_size <= WARM_NAME_BYTES_MAX);
    warm_segment_key(node, ret_row->bytes);
    if (n > 0) {
        memcpy(ret_row->bytes + WARM_LONG_NODE_BYTES, (const char *)key->mv_data + at, n);
    }
    ret_row->bytes[WARM_LONG_NODE_BYTES + n] = 0;
    ret_row->at = at;
    ret_row->len = WARM_LONG_NODE_BYTES + n + is_link;
}

static int link_decode(const MDB_val *row_key, const MDB_val *data, uint64_t *ret_node)
{
    return warm_number_decode(row_key, data, ret_node) == 0 ? 0 : MDB_CORRUPTED;
}

int warm_long_decode(const MDB_val *row_key, const MDB_val *data, struct warm_long_leaf *ret_leaf)
{
    uint64_t n = 0;
    if (warm_long_is_link(row_key->mv_size)) {
        return link_decode(row_key, data, &n) == 0 ? MDB_NOTFOUND : MDB_CORRUPTED;
    }
    const char *bytes = data->mv_data;
    const MDB_val head = warm_val(bytes, WARM_NUMBER_ROW_BYTES);
    if (data->mv_size < head.mv_size || warm_number_decode(row_key, &head, &n) != 0 ||
        !warm_key_is_long(n) || n > WARM_NAME_BYTES_MAX || n > data->mv_size - head.mv_size) {
        return MDB_CORRUPTED;
    }
    *ret_leaf = (struct warm_long_leaf){
        .space = (enum tiers_space)(warm_long_node(row_key) & 1),
        .key = warm_val(bytes + head.mv_size, n),
        .item = warm_val(bytes + head.mv_size + n, data->mv_size - head.mv_size - n)};
    return 0;
}

/* ---- Looking keys up, and seeking in key order ---- */

void warm_long_row_first(enum tiers_space space, const MDB_val *key, struct warm_long_row *ret_row)
{
    row_make(WARM_LONG_ROOT | space, key, 0, ret_row);
}

int warm_long_row_next(const struct warm_long_keys *keys, const MDB_val *key,
                       struct warm_long_row *row)
{
    MDB_val row_key = warm_val(row->bytes, row->len);
    MDB_val data;
    uint64_t node = 0;
    int rc = mdb_get(keys->txn, keys->tree, &row_key, &data);
    if (rc == 0 && (rc = link_decode(&row_key, &data, &node)) == 0) {
        row_make(node, key, row->at + WARM_LONG_PIECE_BYTES, row);
    }
    return rc;
}

int warm_long_row_last(const struct warm_long_keys *keys, const MDB_val *key,
                       struct warm_long_row *ret_row)
{
    int rc = 0;
    warm_long_row_first(keys->space, key, ret_row);
    while (rc == 0 && warm_long_is_link(ret_row->len)) {
        rc = warm_long_row_next(keys, key, ret_row);
    }
    return rc;
}

/* The rows on the way to a key, up to its leaf or to the first absent link. */
struct path {
    struct warm_long_row rows[WARM_LONG_DEPTH_MAX];
    size_t n;
};

static int path_find(const struct warm_long_keys *keys, const MDB_val *key, struct path *ret_path)
{
    ret_path->n = 0;
    struct warm_long_row *row = ret_path->rows;
    int rc = 0;
    warm_long_row_first(keys->space, key, row);
    while (rc == 0 && warm_long_is_link(row->len)) {
        assert(row + 1 < ret_path->rows + WARM_LONG_DEPTH_MAX);
        row[1] = row[0];
        rc = warm_long_row_next(keys, key, &row[1]);
        row += rc == 0;
    }
    ret_path->n = (size_t)(row - ret_path->rows) + 1;
    return rc;
}

int warm_long_get(const struct warm_long_keys *keys, const MDB_val *key, MDB_val *ret_item)
{
    struct warm_long_row row;
    struct warm_long_leaf leaf;
    MDB_val data;
    int rc = warm_long_row_last(keys, key, &row);
    if (rc != 0) {
        return rc;
    }
    MDB_val row_key = warm_val(row.bytes, row.len);
    rc = mdb_get(keys->txn, keys->tree, &row_key, &data);
    if (rc != 0) {
        return rc;
    }
    rc = warm_long_decode(&row_key, &data, &leaf);
    if (rc != 0) {
        return rc;
    }
    *ret_item = leaf.item;
    return 0;
}

/* Advances *row_key to the next row of the same node, or returns MDB_NOTFOUND. A key that has only
 * the node's number leads to the node's first row. */
static int row_step(const struct warm_long_keys *keys, MDB_val *row_key, MDB_val *ret_data)
{
    const MDB_val after = *row_key;
    MDB_cursor *cursor = NULL;
    int rc = mdb_cursor_open(keys->txn, keys->tree, &cursor);
    if (rc != 0) {
        return rc;
    }
    rc = warm_cursor_get(cursor, row_key, ret_data, MDB_SET_RANGE);
    if (rc == 0 && mdb_cmp(keys->txn, keys->tree, row_key, &after) == 0) {
        rc = warm_cursor_get(cursor, row_key, ret_data, MDB_NEXT);
    }
    mdb_cursor_close(cursor);
    if (rc == 0 && !warm_long_is_row(row_key)) {
        return MDB_CORRUPTED;
    }
    return rc == 0 && warm_long_node(row_key) != warm_long_node(&after) ? MDB_NOTFOUND : rc;
}

static int node_first(const struct warm_long_keys *keys, uint64_t node, MDB_val *ret_row_key,
                      MDB_val *ret_data)
{
    unsigned char number[WARM_LONG_NODE_BYTES];
    MDB_val row_key = warm_segment_key(node, number);
    int rc = row_step(keys, &row_key, ret_data);
    *ret_row_key = rc == 0 ? row_key : (MDB_val){0};
    return rc;
}

/* Descends from a row to the first leaf below it, and decodes that leaf. The row may itself be the
 * leaf. */
static int leaf_first(const struct warm_long_keys *keys, MDB_val row_key, MDB_val data,
                      struct warm_long_leaf *ret_leaf)
{
    for (unsigned depth = 1; warm_long_is_link(row_key.mv_size); depth++) {
        if (depth >= WARM_LONG_DEPTH_MAX) {
            return MDB_CORRUPTED;
        }
        uint64_t node = 0;
        int rc = link_decode(&row_key, &data, &node);
        if (rc != 0) {
            return rc;
        }
        rc = node_first(keys, node, &row_key, &data);
        if (rc != 0) {
            return rc == MDB_NOTFOUND ? MDB_CORRUPTED : rc;
        }
    }
    return warm_long_decode(&row_key, &data, ret_leaf);
}

int warm_long_seek(const struct warm_long_keys *keys, const MDB_val *from, bool strictly_after,
                   MDB_val *ret_key, MDB_val *ret_item)
{
    struct path path;
    struct warm_long_leaf leaf;
    MDB_val row_key;
    MDB_val data;
    int rc = path_find(keys, from, &path);
    if (rc == 0 && !strictly_after && warm_key_is_long(from->mv_size)) {
        row_key = warm_val(path.rows[path.n - 1].bytes, path.rows[path.n - 1].len);
        rc = mdb_get(keys->txn, keys->tree, &row_key, &data);
    } else if (rc == 0) {
        rc = MDB_NOTFOUND;
    }
    while (rc == MDB_NOTFOUND && path.n > 0) {
        const struct warm_long_row *row = &path.rows[--path.n];
        row_key = warm_val(row->bytes, row->len);
        rc = row_step(keys, &row_key, &data);
    }
    if (rc == 0 && (rc = leaf_first(keys, row_key, data, &leaf)) == 0) {
        *ret_key = leaf.key;
        *ret_item = leaf.item;
    }
    return rc;
}

static int node_last(MDB_txn *txn, MDB_dbi tree, uint64_t *ret_node)
{
    MDB_cursor *cursor = NULL;
    MDB_val last;
    int rc = mdb_cursor_open(txn, tree, &cursor);
    if (rc != 0) {
        return rc;
    }
    rc = warm_cursor_get(cursor, &last, NULL, MDB_LAST);
    mdb_cursor_close(cursor);
    if (rc != 0) {
        return rc;
    }
    if (!warm_long_is_row(&last)) {
        return MDB_NOTFOUND;
    }
    *ret_node = warm_long_node(&last);
    return 0;
}

bool warm_long_any(MDB_txn *txn, MDB_dbi tree)
{
    uint64_t node = 0;
    return node_last(txn, tree, &node) != MDB_NOTFOUND;
}

/* ---- Inserting and deleting keys ---- */

/* Writes `row` as a link to a new node, and advances `row` into that node. The new node's number
 * must exceed all numbers in use. Every node has rows, except perhaps the node that gets this link.
 * So the highest number is that node's, or that of the tree's last row. */
static int link_put(const struct warm_long_keys *keys, const MDB_val *key,
                    struct warm_long_row *row)
{
    assert(warm_long_is_link(row->len));
    MDB_val row_key = warm_val(row->bytes, row->len);
    uint64_t node = warm_long_node(&row_key), last = 0;
    int rc = node_last(keys->txn, keys->tree, &last);
    if (rc != 0 && rc != MDB_NOTFOUND) {
        return rc;
    }
    node = last > node ? last : node;
    node = (node | 1) + 1 + keys->space;
    unsigned char bytes[WARM_NUMBER_ROW_BYTES];
    MDB_val data = warm_val(bytes, sizeof(bytes));
    warm_number_encode(&row_key, node, bytes);
    rc = mdb_put(keys->txn, keys->tree, &row_key, &data, 0);
    row_make(node, key, row->at + WARM_LONG_PIECE_BYTES, row);
    return rc;
}

int warm_long_reserve(const struct warm_long_keys *keys, const MDB_val *key, MDB_val *item)
{
    struct warm_long_row row;
    int rc = warm_long_row_last(keys, key, &row);
    if (rc != 0 && rc != MDB_NOTFOUND) {
        return rc;
    }
    while (warm_long_is_link(row.len)) {
        rc = link_put(keys, key, &row);
        if (rc != 0) {
            return rc;
        }
    }
    MDB_val row_key = warm_val(row.bytes, row.len);
    MDB_val data = {.mv_size = WARM_NUMBER_ROW_BYTES + key->mv_size + item->mv_size};
    rc = mdb_put(keys->txn, keys->tree, &row_key, &data, MDB_RESERVE);
    if (rc != 0) {
        return rc;
    }
    unsigned char *bytes = data.mv_data;
    warm_number_encode(&row_key, key->mv_size, bytes);
    memcpy(bytes + WARM_NUMBER_ROW_BYTES, key->mv_data, key->mv_size);
    item->mv_data = bytes + WARM_NUMBER_ROW_BYTES + key->mv_size;
    return 0;
}

/* Deletes the key's leaf. If that empties its node, deletes the link to the node too, and so on
 * upwards. */
int warm_long_delete(const struct warm_long_keys *keys, const MDB_val *key)
{
    struct path path;
    int rc = path_find(keys, key, &path);
    while (rc == 0) {
        const struct warm_long_row *row = &path.rows[--path.n];
        MDB_val row_key = warm_val(row->bytes, row->len);
        MDB_val data;
        rc = mdb_del(keys->txn, keys->tree, &row_key, NULL);
        if (rc != 0 || path.n == 0 ||
            (rc = node_first(keys, warm_long_node(&row_key), &row_key, &data)) != MDB_NOTFOUND) {
            break;
        }
        rc = 0;
    }
    return rc;
}
