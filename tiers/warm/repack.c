/* Packs the items of a key range closer together, and changes some of them on the way. Mover
 * thread, within its write transaction.
 *
 * LMDB joins pages only when it deletes. So this takes the small items of the range out in key
 * order, and puts them back in key order: each page is full before the next one begins. Changing an
 * item on the way costs nothing extra. A look-up and a separate put would go down the tree three
 * times.
 *
 * When a page runs empty, LMDB looks at its neighbour. It joins the two if the neighbour is nearly
 * empty too, which is cheap. Otherwise it moves an item over from the neighbour, and that item must
 * be taken out again. So every now and then an item stays behind as an anchor. The following pages
 * run empty beside it. The anchors are taken out last.
 */
#include "warm/item.h"
#include "warm/layout.h"
#include "warm/page_fill.h"
#include "warm/private.h"

#include <string.h>

/* One anchor per this many bytes of leaf pages. So a few of the hundred or so leaves below a branch
 * page have one. */
#define ANCHOR_EVERY_BYTES 32768

struct taking {
    struct warm_write *write;
    enum tiers_space space;
    warm_repack_change change;
    void *context;
    size_t leaf_bytes_max;
    struct warm_page_fill fill;
    struct warm_page_fill anchors; /* Keys without data */
    size_t anchored;               /* Since the last anchor, which is included; 0: no anchor yet */
};

/* Counts the change of an item: in the sums, and in the live records of both segments. */
static int item_count(struct taking *taking, const MDB_val *key, const MDB_val *data,
                      const struct warm_item *changed)
{
    struct warm_write *write = taking->write;
    struct warm_item item;
    int error = warm_item_decode(key, data, &item);
    if (error == 0) {
        write->format = warm_format_with(write->format, changed);
        warm_census_follow(&write->census, taking->space, key, &item, changed);
        error = item.cold ? warm_segment_live_remove(write, &item.location) : 0;
    }
    return error == 0 && changed->cold ? warm_segment_live_add(write, &changed->location) : error;
}

/* Adds the item under the cursor to `fill`, perhaps changed. *ret_taken: it was added. */
static int item_take(struct taking *taking, const MDB_val *key, const MDB_val *data,
                     bool *ret_taken)
{
    struct warm_item changed;
    struct warm_stored stored = {.key = key->mv_data,
                                 .key_len = key->mv_size,
                                 .bytes = data->mv_data,
                                 .n_bytes = data->mv_size};
    if (taking->change != NULL && taking->change(taking->context, &stored, &changed)) {
        unsigned char *out = warm_page_fill_add(&taking->fill, key, warm_item_size(&changed));
        if (out == NULL) {
            return TIERS_NO_MEMORY;
        }
        warm_item_encode(&changed, key, out);
        *ret_taken = true;
        return item_count(taking, key, data, &changed);
    }
    *ret_taken = data->mv_size <= taking->leaf_bytes_max;
    if (*ret_taken) {
        unsigned char *out = warm_page_fill_add(&taking->fill, key, data->mv_size);
        if (out == NULL) {
            return TIERS_NO_MEMORY;
        }
        memcpy(out, data->mv_data, data->mv_size);
    }
    return 0;
}

/* The item under the cursor has `bytes`, and is in `fill` at `at`. Deletes it from the tree, or
 * leaves it as an anchor. An anchor shrinks to its new size if that is smaller. */
static int item_remove(struct taking *taking, MDB_cursor *cursor, size_t at, size_t bytes)
{
    bool anchor = taking->anchored == 0 || taking->anchored >= ANCHOR_EVERY_BYTES;
    bool elsewhere = bytes > 2 * taking->leaf_bytes_max;
    taking->anchored = WARM_LEAF_ENTRY_BYTES + (elsewhere ? WARM_PAGE_NUMBER_BYTES : bytes) +
                       (anchor ? 0 : taking->anchored);
    if (!anchor) {
        return warm_write_error(taking->write, mdb_cursor_del(cursor, 0));
    }
    MDB_val key;
    MDB_val data;
    (void)warm_page_fill_item(&taking->fill, at, &key, &data);
    if (warm_page_fill_add(&taking->anchors, &key, 0) == NULL) {
        return TIERS_NO_MEMORY;
    }
    if (data.mv_size >= bytes) {
        return 0;
    }
    return warm_write_error(taking->write, mdb_cursor_put(cursor, &key, &data, MDB_CURRENT));
}

/* Takes out the items of [first, last] that lie in leaf pages, and the items that change. Other
 * values on overflow pages stay. */
static int items_take(struct taking *taking, MDB_cursor *cursor, MDB_val first, MDB_val last)
{
    MDB_txn *txn = taking->write->txn;
    MDB_dbi dbi = mdb_cursor_dbi(cursor);
    MDB_val key = first;
    MDB_val data;
    int error = 0;
    int rc = mdb_cursor_get(cursor, &key, &data, MDB_SET_RANGE);
    while (rc == 0 && mdb_cmp(txn, dbi, &key, &last) <= 0) {
        bool taken = false;
        size_t at = taking->fill.used;
        error = item_take(taking, &key, &data, &taken);
        if (error == 0 && taken) {
            error = item_remove(taking, cursor, at, data.mv_size);
        }
        if (error) {
            return error;
        }
        rc = mdb_cursor_get(cursor, &key, &data, MDB_NEXT);
    }
    return rc == MDB_NOTFOUND ? 0 : warm_write_error(taking->write, rc);
}

static int anchors_take(struct taking *taking, MDB_cursor *cursor)
{
    int rc = 0;
    for (size_t at = 0; at < taking->anchors.used && rc == 0;) {
        MDB_val key;
        MDB_val data;
        at = warm_page_fill_item(&taking->anchors, at, &key, &data);
        rc = mdb_cursor_get(cursor, &key, &data, MDB_SET);
        if (rc == 0) {
            rc = mdb_cursor_del(cursor, 0);
        }
    }
    return warm_write_error(taking->write, rc);
}

/* The sizes of the key and of the data in the row of an item. */
static void row_measure(size_t key_len, const struct warm_item *item, size_t *ret_key_len,
                        size_t *ret_data_len)
{
    const bool is_long = warm_key_is_long(key_len);
    *ret_key_len =
        is_long ? WARM_LONG_NODE_BYTES + (key_len - 1) % WARM_LONG_PIECE_BYTES + 1 : key_len;
    *ret_data_len = warm_item_size(item) + (is_long ? WARM_NUMBER_ROW_BYTES + key_len : 0);
}

/* An entry takes at most half a page. */
static bool is_in_leaf(const struct warm *warm, size_t key_len, size_t data_len)
{
    return WARM_LEAF_ENTRY_BYTES + key_len + data_len <= warm->page_bytes / 2;
}

size_t warm_leaf_bytes(const struct warm *warm, size_t key_len, const struct warm_item *item)
{
    size_t data_len;
    row_measure(key_len, item, &key_len, &data_len);
    return WARM_LEAF_ENTRY_BYTES + key_len +
           (is_in_leaf(warm, key_len, data_len) ? data_len : WARM_PAGE_NUMBER_BYTES);
}

uint64_t warm_item_bytes(const struct warm *warm, size_t key_len, const struct warm_item *item)
{
    size_t in_leaf = warm_leaf_bytes(warm, key_len, item);
    uint64_t share = warm->page_bytes / ((warm->page_bytes - PAGE_HEADER_BYTES) / in_leaf);
    size_t data_len;
    row_measure(key_len, item, &key_len, &data_len);
    if (is_in_leaf(warm, key_len, data_len)) {
        return share;
    }
    uint64_t n = PAGE_HEADER_BYTES + data_len + warm->page_bytes - 1;
    return share + n / warm->page_bytes * warm->page_bytes;
}

static int rows_repack(struct taking *taking, MDB_cursor *cursor, MDB_val first, MDB_val last)
{
    int error = items_take(taking, cursor, first, last);
    if (error == 0) {
        error = anchors_take(taking, cursor);
    }
    if (error == 0) {
        error = warm_page_fill_put(taking->write, cursor, &taking->fill, &last);
    }
    warm_page_fill_free(&taking->fill);
    warm_page_fill_free(&taking->anchors);
    return error;
}

/* Counts the long keys behind `first` up to `last`, and finds the leaf of the first one. */
static int long_keys_count(const struct warm_long_keys *keys, MDB_val first, MDB_val last,
                           struct warm_long_row *ret_leaf, size_t *n)
{
    MDB_val key;
    MDB_val item;
    int rc = warm_long_next(keys, &first, &key, &item);
    if (rc == 0) {
        rc = warm_long_row_last(keys, &key, ret_leaf);
    }
    for (; rc == 0 && mdb_cmp(keys->txn, keys->meta, &key, &last) <= 0; ++*n) {
        const MDB_val after = key;
        rc = warm_long_next(keys, &after, &key, &item);
    }
    return rc == MDB_NOTFOUND ? 0 : rc;
}

/* The leaves of neighbouring long keys lie together if they share a node, or came in one flush.
 * Otherwise they are scattered. So this packs as many leaves as the range has, from its first one on.
 * The ranges of a round then reach most of the scattered ones, too. */
static int long_keys_repack(struct warm_write *write, enum tiers_space space, MDB_val first,
                            MDB_val last)
{
    const struct warm_long_keys keys = warm_write_long_keys(write, space);
    struct warm_long_row from;
    MDB_cursor *cursor = NULL;
    size_t n = 0;
    int rc = long_keys_count(&keys, first, last, &from, &n);
    if (rc != 0 || n == 0 || (rc = mdb_cursor_open(write->txn, keys.meta, &cursor)) != 0) {
        return warm_error(rc);
    }
    struct warm_long_row to = from;
    MDB_val key = warm_val(from.bytes, from.len);
    rc = mdb_cursor_get(cursor, &key, NULL, MDB_SET_RANGE);
    for (size_t n_rows = n * WARM_LONG_DEPTH_MAX; rc == 0 && n > 0 && n_rows > 0; n_rows--) {
        to.len = warm_short_bound(&key).mv_size;
        memcpy(to.bytes, key.mv_data, to.len);
        n -= !warm_long_is_link(to.len);
        rc = mdb_cursor_get(cursor, &key, NULL, MDB_NEXT);
    }
    struct taking taking = {.write = write, .leaf_bytes_max = write->warm->page_bytes / 2};
    int error = rc != 0 && rc != MDB_NOTFOUND
                    ? warm_error(rc)
                    : rows_repack(&taking, cursor, warm_val(from.bytes, from.len),
                                  warm_val(to.bytes, to.len));
    mdb_cursor_close(cursor);
    return error;
}

int warm_repack(struct warm_write *write, enum tiers_space space, const void *first,
                size_t first_len, const void *last, size_t last_len, warm_repack_change change,
                void *context)
{
    MDB_cursor *cursor = NULL;
    struct taking taking = {.write = write,
                            .space = space,
                            .change = change,
                            .context = context,
                            .leaf_bytes_max = write->warm->page_bytes / 4};
    int error = warm_write_cursor(write, space, &cursor);
    if (error) {
        return error;
    }
    const MDB_val first_key = warm_val(first, first_len);
    const MDB_val last_key = warm_val(last, last_len);
    error = rows_repack(&taking, cursor, warm_short_bound(&first_key), last_key);
    return error == 0 && write->usage.long_keys > 0
               ? long_keys_repack(write, space, first_key, last_key)
               : error;
}
