/* Copying the rows of the warm tier: see warm/copy.h.
 *
 * A copy keeps one read transaction, and so its snapshot, from open to close. Filling appends the
 * rows, which come in key order (MDB_APPEND). It uses transactions of bounded size, and syncs once
 * at the end: nobody opens an incomplete index.
 */
#include "warm/copy.h"

#include "base/file.h"
#include "warm/cursor.h"
#include "warm/item.h"
#include "warm/private.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

/* LMDB keeps a transaction's pages in memory, so it must stay small. */
#define TRANSACTION_BYTES_MAX (8u << 20)

struct warm_copy {
    struct warm *warm;
    MDB_txn *txn;
    MDB_cursor *cursor; /* NULL: no table yet */
    enum warm_copy_table table;
    bool has_begun; /* With the rows of the table */
    struct warm_cursor walk;
    struct tiers_position position;
    uint64_t format;
};

static MDB_dbi database_of(const struct warm *warm, enum warm_copy_table table)
{
    if (table == WARM_COPY_DICTIONARIES) {
        return warm->meta;
    }
    return table == WARM_COPY_SEGMENTS ? warm->segments : warm->spaces[table];
}

static bool names_dictionaries(const MDB_val *key)
{
    return key->mv_size == strlen(WARM_META_DICTIONARIES) &&
           memcmp(key->mv_data, WARM_META_DICTIONARIES, key->mv_size) == 0;
}

static int position_load(struct warm_copy *copy)
{
    MDB_val key = warm_val(WARM_META_POSITION, strlen(WARM_META_POSITION));
    MDB_val found;
    int rc = mdb_get(copy->txn, copy->warm->meta, &key, &found);
    if (rc == MDB_NOTFOUND) {
        return 0; /* The warm tier has never had a flush */
    }
    if (rc != 0) {
        return warm_error(rc);
    }
    return warm_position_decode(&found, &copy->position);
}

int warm_copy_open(struct warm *warm, struct warm_copy **ret_copy)
{
    struct warm_copy *copy = calloc(1, sizeof(*copy));
    if (copy == NULL) {
        return TIERS_NO_MEMORY;
    }
    copy->warm = warm;
    int error = warm_error(mdb_txn_begin(warm->env, NULL, MDB_RDONLY, &copy->txn));
    if (error == 0) {
        error = position_load(copy);
    }
    if (error == 0) {
        error = warm_format_get(warm, copy->txn, &copy->format);
    }
    if (error) {
        warm_copy_close(copy);
        return error;
    }
    *ret_copy = copy;
    return 0;
}

void warm_copy_close(struct warm_copy *copy)
{
    if (copy->cursor != NULL) {
        mdb_cursor_close(copy->cursor);
    }
    if (copy->txn != NULL) {
        mdb_txn_abort(copy->txn);
    }
    free(copy);
}

void warm_copy_position(const struct warm_copy *copy, struct tiers_position *ret_position)
{
    *ret_position = copy->position;
}

bool warm_copy_has_claims(const struct warm_copy *copy)
{
    return copy->format == WARM_FORMAT_CLAIMS;
}

bool warm_copy_has_frames(const struct warm_copy *copy)
{
    return copy->format == WARM_FORMAT_FRAMES;
}

bool warm_copy_has_long_keys(const struct warm_copy *copy)
{
    return copy->format == WARM_FORMAT_LONG_KEYS;
}

int warm_copy_table(struct warm_copy *copy, enum warm_copy_table table)
{
    if (copy->cursor != NULL) {
        mdb_cursor_close(copy->cursor);
    }
    copy->cursor = NULL;
    copy->table = table;
    copy->has_begun = false;
    return warm_error(mdb_cursor_open(copy->txn, database_of(copy->warm, table), &copy->cursor));
}

static int row_next(struct warm_copy *copy, MDB_val *ret_key, MDB_val *ret_data)
{
    const bool is_first = !copy->has_begun;
    copy->has_begun = true;
    if (copy->table == WARM_COPY_DICTIONARIES) {
        *ret_key = warm_val(WARM_META_DICTIONARIES, strlen(WARM_META_DICTIONARIES));
        return is_first ? mdb_cursor_get(copy->cursor, ret_key, ret_data, MDB_SET) : MDB_NOTFOUND;
    }
    if (copy->table == WARM_COPY_SEGMENTS) {
        return mdb_cursor_get(copy->cursor, ret_key, ret_data, MDB_NEXT);
    }
    int rc = is_first ? warm_cursor_seek(&copy->walk, copy->warm, (enum tiers_space)copy->table,
                                         copy->cursor, &(MDB_val){0})
                      : warm_cursor_next(&copy->walk);
    *ret_key = warm_cursor_row(&copy->walk)->key;
    *ret_data = warm_cursor_row(&copy->walk)->item;
    return rc;
}

int warm_copy_next(struct warm_copy *copy, const void **ret_key, size_t *ret_key_len,
                   const void **ret_row, size_t *ret_row_len)
{
    MDB_val key;
    MDB_val data;
    int rc = row_next(copy, &key, &data);
    if (rc != 0) {
        return warm_error(rc);
    }
    *ret_key = key.mv_data;
    *ret_key_len = key.mv_size;
    *ret_row = data.mv_data;
    *ret_row_len = data.mv_size;
    return 0;
}

bool warm_copy_segment(const void *key, size_t key_len, const void *row, size_t row_len,
                       struct warm_segment *ret_segment)
{
    MDB_val key_val = warm_val(key, key_len);
    MDB_val row_val = warm_val(row, row_len);
    struct warm_segment_row decoded;
    if (warm_segment_row_decode(&key_val, &row_val, &decoded) != 0) {
        return false;
    }
    *ret_segment = (struct warm_segment){
        .id = warm_segment_id(&key_val), .bytes = decoded.bytes, .live_bytes = decoded.live_bytes};
    return true;
}

/* ---- Filling ---- */

struct warm_fill {
    struct warm *warm;
    MDB_txn *txn; /* NULL between transactions */
    size_t bytes; /* Of rows in the transaction */
    uint64_t digests;
    uint64_t segment_last;
    uint64_t long_keys;
    uint64_t format;
    unsigned dictionary_max; /* The highest number in an item */
};

int warm_fill_open(const char *directory, struct warm_fill **ret_fill, char *error_text,
                   size_t error_text_size)
{
    struct warm_fill *fill = calloc(1, sizeof(*fill));
    if (fill == NULL) {
        return TIERS_NO_MEMORY;
    }
    int error = warm_open(directory, 0, 0, &fill->warm, error_text, error_text_size);
    if (error == 0) {
        error = warm_error(mdb_env_set_flags(fill->warm->env, MDB_NOSYNC, 1));
    }
    if (error) {
        warm_fill_close(fill);
        return error;
    }
    fill->format = WARM_FORMAT;
    *ret_fill = fill;
    return 0;
}

void warm_fill_close(struct warm_fill *fill)
{
    if (fill->txn != NULL) {
        mdb_txn_abort(fill->txn);
    }
    if (fill->warm != NULL) {
        warm_close(fill->warm);
    }
    free(fill);
}

static int fill_commit(struct warm_fill *fill)
{
    MDB_txn *txn = fill->txn;
    fill->txn = NULL;
    fill->bytes = 0;
    int error = txn != NULL ? warm_error(mdb_txn_commit(txn)) : 0;
    mdb_filehandle_t fd;
    if (error == 0 && mdb_env_get_fd(fill->warm->env, &fd) == MDB_SUCCESS &&
        file_write_back(fd) != 0) {
        error = warm_error(errno);
    }
    return error;
}

/* Checks the properties of a row that the engine relies on when it opens the index. */
static int row_check(struct warm_fill *fill, enum warm_copy_table table, const void *key,
                     size_t key_len, const void *row, size_t row_len)
{
    struct warm_segment segment;
    if (table == WARM_COPY_SEGMENTS) {
        if (!warm_copy_segment(key, key_len, row, row_len, &segment)) {
            return TIERS_CORRUPT;
        }
        fill->segment_last = segment.id;
        return 0;
    }
    MDB_val key_val = warm_val(key, key_len);
    MDB_val row_val = warm_val(row, row_len);
    if (table == WARM_COPY_DICTIONARIES) {
        fill->format = WARM_FORMAT_FRAMES;
        return names_dictionaries(&key_val) && fill->warm->dictionaries.n == 0
                   ? warm_dictionaries_load(&fill->warm->dictionaries, &row_val)
                   : TIERS_CORRUPT;
    }
    struct warm_item item;
    if (key_len == 0 || key_len > TIERS_LONG_KEY_BYTES_MAX ||
        warm_item_decode(&key_val, &row_val, &item) != 0) {
        return TIERS_CORRUPT;
    }
    fill->digests += item.digest;
    fill->format = warm_format_with(fill->format, &item);
    if (item.dictionary > fill->dictionary_max) {
        fill->dictionary_max = item.dictionary;
    }
    warm_census_follow(&fill->warm->census, (enum tiers_space)table, &key_val, NULL, &item);
    return 0;
}

static int long_row_put(struct warm_fill *fill, enum tiers_space space, const MDB_val *key,
                        const MDB_val *row)
{
    const struct warm_long_keys keys = {fill->txn, fill->warm->meta, space};
    MDB_val place = {.mv_size = row->mv_size};
    int rc = warm_long_reserve(&keys, key, &place, MDB_NOOVERWRITE);
    if (rc == 0) {
        memcpy(place.mv_data, row->mv_data, row->mv_size);
        fill->long_keys++;
        fill->bytes += 2 * key->mv_size; /* Its links, and the page's unused room */
    }
    return rc;
}

int warm_fill_row(struct warm_fill *fill, enum warm_copy_table table, const void *key,
                  size_t key_len, const void *row, size_t row_len)
{
    int error = row_check(fill, table, key, key_len, row, row_len);
    if (table == WARM_COPY_DICTIONARIES) {
        return error; /* warm_fill_end writes them */
    }
    if (error == 0 && fill->txn != NULL && fill->bytes >= TRANSACTION_BYTES_MAX) {
        error = fill_commit(fill);
    }
    if (error == 0 && fill->txn == NULL) {
        error = warm_error(mdb_txn_begin(fill->warm->env, NULL, 0, &fill->txn));
    }
    if (error) {
        return error;
    }
    MDB_val key_val = warm_val(key, key_len);
    MDB_val row_val = warm_val(row, row_len);
    int rc =
        warm_key_is_long(key_len)
            ? long_row_put(fill, (enum tiers_space)table, &key_val, &row_val)
            : mdb_put(fill->txn, database_of(fill->warm, table), &key_val, &row_val, MDB_APPEND);
    fill->bytes += key_len + row_len;
    return rc == MDB_KEYEXIST ? TIERS_CORRUPT : warm_error(rc);
}

static int meta_put(struct warm_fill *fill, const char *name, const unsigned char *value, size_t n)
{
    MDB_val key = warm_val(name, strlen(name));
    MDB_val data = warm_val(value, n);
    return warm_error(mdb_put(fill->txn, fill->warm->meta, &key, &data, 0));
}

int warm_fill_end(struct warm_fill *fill, const struct tiers_position *position)
{
    const struct warm *warm = fill->warm;
    if (fill->digests != position->state_hash || fill->dictionary_max > warm->dictionaries.n) {
        return TIERS_CORRUPT;
    }
    int error = 0;
    if (fill->txn == NULL) {
        error = warm_error(mdb_txn_begin(fill->warm->env, NULL, 0, &fill->txn));
    }
    unsigned char bytes[WARM_POSITION_ROW_BYTES];
    warm_position_encode(position, bytes);
    unsigned char next[WARM_NEXT_SEGMENT_ROW_BYTES];
    warm_next_segment_encode(fill->segment_last + 1, next);
    if (error == 0) {
        error = meta_put(fill, WARM_META_POSITION, bytes, sizeof(bytes));
    }
    if (error == 0) {
        error = meta_put(fill, WARM_META_NEXT_SEGMENT, next, sizeof(next));
    }
    if (error == 0 && fill->long_keys > 0) {
        fill->format = WARM_FORMAT_LONG_KEYS;
        error = warm_error(warm_long_count_put(warm, fill->txn, fill->long_keys));
    }
    if (error == 0) {
        error = warm_error(warm_format_put(warm, fill->txn, fill->format));
    }
    if (error == 0 && fill->format >= WARM_FORMAT_FRAMES) {
        error = warm_error(warm_dictionaries_put(&warm->dictionaries, fill->txn, warm->meta));
    }
    if (error == 0) {
        error = warm_error(warm_census_put(&warm->census, fill->txn, warm->meta));
    }
    if (error == 0) {
        error = fill_commit(fill);
    }
    return error ? error : warm_error(mdb_env_sync(fill->warm->env, 1));
}
