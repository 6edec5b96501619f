/* Stores the rows that *purges* need. A purge erases all traces of some keys' old values. One row
 * has the serial number of the last finished purge. Further rows have the *sample keys* of each
 * compression dictionary: the keys whose values have trained it. See warm/purge.h. */
#include "warm/purge.h"

#include "base/bytes.h"
#include "warm/lmdb/cursor.h"
#include "warm/private.h"

#include <xxhash.h>

#define META_PURGED      "purged"
#define META_SAMPLE_KEYS "origins/"

#define PREFIX_BYTES         (sizeof(META_SAMPLE_KEYS) - 1)
#define ROW_KEY_BYTES        (PREFIX_BYTES + 8)
#define SAMPLE_KEYS_ROWS_MAX 64
#define CHECK_BYTES          8

static bool names_sample_keys(const MDB_val *key)
{
    return key->mv_size == ROW_KEY_BYTES &&
           memcmp(key->mv_data, META_SAMPLE_KEYS, PREFIX_BYTES) == 0;
}

bool warm_purge_has_row(const void *key, size_t key_len)
{
    const MDB_val name = warm_val(key, key_len);
    return names_sample_keys(&name) ||
           key_compare(key, key_len, META_PURGED, strlen(META_PURGED)) == 0;
}

/* ---- Reading and storing the serial number of the last finished purge ---- */

uint64_t warm_purged_get(struct warm *warm)
{
    MDB_txn *txn = NULL;
    uint64_t serial = 0;
    if (mdb_txn_begin(warm->env, NULL, MDB_RDONLY, &txn) == 0) {
        (void)warm_meta_numbers_get(txn, warm->meta, META_PURGED, &serial, 1);
        mdb_txn_abort(txn);
    }
    return serial;
}

int warm_purged_put(struct warm *warm, uint64_t serial)
{
    struct warm_write *write = NULL;
    const int error = warm_transaction_begin(warm, &write);
    if (error) {
        return error;
    }
    return warm_write_end(write,
                          warm_write_error(write, warm_meta_numbers_put(write->view.txn, warm->meta,
                                                                        META_PURGED, &serial, 1)));
}

/* ---- Storing and searching the keys whose values have trained each dictionary ---- */

static MDB_val row_key_of(uint64_t checksum, unsigned char bytes[ROW_KEY_BYTES])
{
    bytes_little_endian_put(mempcpy(bytes, META_SAMPLE_KEYS, PREFIX_BYTES), checksum, 8);
    return warm_val(bytes, ROW_KEY_BYTES);
}

/* Whether a row of sample keys may contain one of `keys`. A damaged row may contain any key. */
static bool row_may_have(const MDB_val *row, const struct record_ranges *keys)
{
    const unsigned char *in = row->mv_data;
    const size_t n = row->mv_size - CHECK_BYTES;
    if (row->mv_size < CHECK_BYTES ||
        bytes_little_endian_get(in + n, CHECK_BYTES) != XXH3_64bits(in, n)) {
        return true;
    }
    return cold_sample_keys_may_have(in, n, keys);
}

/* Deletes the rows of sample keys that may contain one of `keys`, and all but the first `rows_max`
 * other rows. Returns an error of LMDB. */
static int rows_delete(struct warm_write *write, const struct record_ranges *keys, size_t rows_max)
{
    MDB_cursor *cursor = NULL;
    MDB_val key = warm_val(META_SAMPLE_KEYS, PREFIX_BYTES), row;
    int rc = mdb_cursor_open(write->view.txn, write->view.warm->meta, &cursor);
    if (rc != 0) {
        return rc;
    }
    rc = warm_cursor_get(cursor, &key, &row, MDB_SET_RANGE);
    for (size_t rows = 0; rc == 0 && names_sample_keys(&key);) {
        if (row_may_have(&row, keys) || ++rows > rows_max) {
            rc = mdb_cursor_del(cursor, 0);
            if (rc != 0) {
                break;
            }
        }
        rc = warm_cursor_get(cursor, &key, &row, MDB_NEXT);
    }
    mdb_cursor_close(cursor);
    return rc == MDB_NOTFOUND ? 0 : rc;
}

int warm_sample_keys_put(struct warm *warm, const struct cold_dictionary *dictionary)
{
    struct warm_write *write = NULL;
    const int error = warm_transaction_begin(warm, &write);
    if (error) {
        return error;
    }
    const size_t n = dictionary->sample_keys_bytes;
    unsigned char bytes[ROW_KEY_BYTES];
    MDB_val key = row_key_of(dictionary->checksum, bytes), row = {.mv_size = n + CHECK_BYTES};
    int rc = rows_delete(write, &(struct record_ranges){0}, SAMPLE_KEYS_ROWS_MAX - 1);
    if (rc == 0 && (rc = mdb_put(write->view.txn, warm->meta, &key, &row, MDB_RESERVE)) == 0) {
        bytes_little_endian_put(mempcpy(row.mv_data, dictionary->sample_keys, n),
                                XXH3_64bits(dictionary->sample_keys, n), CHECK_BYTES);
    }
    return warm_write_end(write, warm_write_error(write, rc));
}

int warm_sample_keys_forget(struct warm *warm, const struct record_ranges *keys)
{
    struct warm_write *write = NULL;
    const int error = warm_transaction_begin(warm, &write);
    if (error) {
        return error;
    }
    return warm_write_end(write, warm_write_error(write, rows_delete(write, keys, SIZE_MAX)));
}

int warm_sample_keys_find(struct warm *warm, uint64_t checksum)
{
    MDB_txn *txn = NULL;
    unsigned char bytes[ROW_KEY_BYTES];
    MDB_val key = row_key_of(checksum, bytes), row;
    int rc = mdb_txn_begin(warm->env, NULL, MDB_RDONLY, &txn);
    if (rc == 0) {
        rc = mdb_get(txn, warm->meta, &key, &row);
        mdb_txn_abort(txn);
    }
    return warm_error(rc);
}

bool warm_sample_keys_may_have(struct warm_read *read, uint64_t checksum,
                               const struct record_ranges *keys)
{
    const struct warm_view *view = warm_read_view(read);
    unsigned char bytes[ROW_KEY_BYTES];
    MDB_val key = row_key_of(checksum, bytes), row;
    return mdb_get(view->txn, view->warm->meta, &key, &row) != 0 || row_may_have(&row, keys);
}

bool warm_dictionaries_may_have(struct warm_read *read, const struct record_ranges *keys)
{
    const struct warm_view *view = warm_read_view(read);
    struct warm_dictionaries set = {0};
    MDB_val row;
    const int rc = warm_dictionaries_get(view->txn, view->warm->meta, &row);
    if (rc != 0) {
        return rc != MDB_NOTFOUND;
    }
    bool may_have = warm_dictionaries_load(&set, &row) != 0;
    for (unsigned i = 0; i < set.n && !may_have; i++) {
        may_have = warm_sample_keys_may_have(read, set.checksums[i], keys);
    }
    warm_dictionaries_free(&set);
    return may_have;
}
