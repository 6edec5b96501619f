/* Encodes and decodes rows of numbers that end with a checksum. See warm/row.h. Has no state and
 * does no I/O, so any thread may call it. */
#include "warm/row.h"

#include "base/bytes.h"
#include "base/damage_site.h"
#include "warm/private.h"

#include <string.h>
#include <xxhash.h>

#define NUMBERS_MAX 3
#define CHECK_BYTES 8

static uint64_t row_checksum(const MDB_val *key, const unsigned char *bytes, size_t n_bytes)
{
    return XXH3_64bits_withSeed(bytes, n_bytes, XXH3_64bits(key->mv_data, key->mv_size));
}

void warm_numbers_encode(const MDB_val *key, const uint64_t *numbers, size_t n, unsigned char *out)
{
    for (size_t i = 0; i < n; i++) {
        bytes_little_endian_put(out + 8 * i, numbers[i], 8);
    }
    bytes_little_endian_put(out + 8 * n, row_checksum(key, out, 8 * n), CHECK_BYTES);
}

int warm_numbers_decode(const MDB_val *key, const MDB_val *data, uint64_t *ret_numbers, size_t n)
{
    const unsigned char *in = data->mv_data;
    if (data->mv_size != 8 * n + CHECK_BYTES) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    if (bytes_little_endian_get(in + 8 * n, CHECK_BYTES) != row_checksum(key, in, 8 * n)) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    for (size_t i = 0; i < n; i++) {
        ret_numbers[i] = bytes_little_endian_get(in + 8 * i, 8);
    }
    return 0;
}

MDB_val warm_segment_key(uint64_t id, unsigned char ret_key[WARM_SEGMENT_KEY_BYTES])
{
    bytes_big_endian_put(ret_key, id, WARM_SEGMENT_KEY_BYTES);
    return warm_val(ret_key, WARM_SEGMENT_KEY_BYTES);
}

uint64_t warm_segment_id(const MDB_val *key)
{
    return bytes_big_endian_get(key->mv_data, WARM_SEGMENT_KEY_BYTES);
}

void warm_segment_row_encode(const struct warm_segment_row *row,
                             const unsigned char key[WARM_SEGMENT_KEY_BYTES],
                             unsigned char ret_bytes[WARM_SEGMENT_ROW_BYTES])
{
    const MDB_val key_val = warm_val(key, WARM_SEGMENT_KEY_BYTES);
    const uint64_t numbers[] = {row->bytes, row->live_bytes, row->live_records};
    warm_numbers_encode(&key_val, numbers, 3, ret_bytes);
}

int warm_segment_row_decode(const MDB_val *key, const MDB_val *data,
                            struct warm_segment_row *ret_row)
{
    uint64_t numbers[NUMBERS_MAX];
    if (key->mv_size != WARM_SEGMENT_KEY_BYTES) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    if (warm_numbers_decode(key, data, numbers, 3) != 0) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    *ret_row = (struct warm_segment_row){
        .bytes = numbers[0], .live_bytes = numbers[1], .live_records = numbers[2]};
    return 0;
}

void warm_number_encode(const MDB_val *key, uint64_t number,
                        unsigned char ret_bytes[WARM_NUMBER_ROW_BYTES])
{
    warm_numbers_encode(key, &number, 1, ret_bytes);
}

int warm_number_decode(const MDB_val *key, const MDB_val *data, uint64_t *ret_number)
{
    return warm_numbers_decode(key, data, ret_number, 1);
}

int warm_meta_get(MDB_txn *txn, MDB_dbi meta, const char *name, MDB_val *ret_row)
{
    MDB_val key = warm_val(name, strlen(name));
    return mdb_get(txn, meta, &key, ret_row);
}

int warm_meta_put(MDB_txn *txn, MDB_dbi meta, const char *name, const void *bytes, size_t n_bytes)
{
    MDB_val key = warm_val(name, strlen(name)), row = warm_val(bytes, n_bytes);
    return mdb_put(txn, meta, &key, &row, 0);
}

int warm_meta_numbers_get(MDB_txn *txn, MDB_dbi meta, const char *name, uint64_t *ret_numbers,
                          size_t n)
{
    MDB_val key = warm_val(name, strlen(name)), row;
    const int error = warm_error(mdb_get(txn, meta, &key, &row));
    if (error) {
        return error;
    }
    return warm_numbers_decode(&key, &row, ret_numbers, n);
}

int warm_meta_numbers_put(MDB_txn *txn, MDB_dbi meta, const char *name, const uint64_t *numbers,
                          size_t n)
{
    MDB_val key = warm_val(name, strlen(name)), row = {.mv_size = 8 * n + CHECK_BYTES};
    const int rc = mdb_put(txn, meta, &key, &row, MDB_RESERVE);
    if (rc == 0) {
        warm_numbers_encode(&key, numbers, n, row.mv_data);
    }
    return rc;
}

int warm_position_get(MDB_txn *txn, MDB_dbi meta, struct tiers_position *ret_position)
{
    uint64_t numbers[NUMBERS_MAX] = {0};
    const int error = warm_meta_numbers_get(txn, meta, WARM_META_POSITION, numbers, 3);
    if (error == 0) {
        *ret_position = (struct tiers_position){
            .index = numbers[0], .revision = numbers[1], .state_hash = numbers[2]};
    }
    return error;
}
