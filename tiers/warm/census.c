/* Updates, loads and stores the sums of value sizes and the progress of the sweep. See
 * warm/census.h. Runs on the thread that has the write transaction. */
#include "warm/census.h"

#include "base/bytes.h"
#include "warm/row.h"

#include <string.h>
#include <xxhash.h>

enum { TRANSACTION, VALUE, STORED, COLD_VALUE, PASSES, COUNTED, COMPRESSES, NUMBERS };

#define HAND_AT     ((size_t)NUMBERS * 8)
#define CHECK_BYTES 8

void warm_census_pass_add(struct warm_census *census)
{
    if (!census->counted || census->sums.value_bytes > 0) {
        census->passes = census->hand_len > 0 ? 2 : 1;
    }
}

void warm_census_follow(struct warm_census *census, enum tiers_space space, const MDB_val *key,
                        const struct warm_item *item, int sign)
{
    const MDB_val hand = warm_val(census->hand, census->hand_len);
    if (space != TIERS_SPACE_USER || (!census->counted && warm_val_compare(key, &hand) > 0)) {
        return;
    }
    if (item->cold) {
        census->sums.cold_value_bytes += (uint64_t)sign * item->value_len;
    } else {
        census->sums.value_bytes += (uint64_t)sign * item->value_len;
        census->sums.stored_bytes += (uint64_t)sign * warm_stored_len(item);
    }
}

/* Decodes the row "sums". Returns false if the row is damaged, or was not written by `transaction`.
 */
static bool census_decode(const MDB_val *row, uint64_t transaction, struct warm_census *ret_census)
{
    const unsigned char *in = row->mv_data;
    size_t n = row->mv_size - CHECK_BYTES;
    if (row->mv_size < HAND_AT + CHECK_BYTES || n > HAND_AT + TIERS_LONG_KEY_BYTES_MAX ||
        little_endian_get(in + n, CHECK_BYTES) != XXH3_64bits(in, n)) {
        return false;
    }
    uint64_t numbers[NUMBERS];
    for (size_t i = 0; i < NUMBERS; i++) {
        numbers[i] = little_endian_get(in + 8 * i, 8);
    }
    if (numbers[TRANSACTION] != transaction) {
        return false;
    }
    *ret_census = (struct warm_census){.sums = {.value_bytes = numbers[VALUE],
                                                .stored_bytes = numbers[STORED],
                                                .cold_value_bytes = numbers[COLD_VALUE]},
                                       .counted = numbers[COUNTED] != 0,
                                       .compresses = numbers[COMPRESSES] != 0,
                                       .passes = (unsigned)numbers[PASSES],
                                       .hand_len = n - HAND_AT};
    memcpy(ret_census->hand, in + HAND_AT, n - HAND_AT);
    return true;
}

void warm_census_load(struct warm_census *census, MDB_txn *txn, MDB_dbi meta, bool has_user_keys)
{
    MDB_val key = warm_val(WARM_META_SUMS, strlen(WARM_META_SUMS));
    MDB_val row;
    if (mdb_get(txn, meta, &key, &row) != 0 || !census_decode(&row, mdb_txn_id(txn) - 1, census)) {
        *census = (struct warm_census){.counted = !has_user_keys};
        warm_census_pass_add(census);
    }
}

int warm_census_put(const struct warm_census *census, MDB_txn *txn, MDB_dbi meta)
{
    const uint64_t numbers[NUMBERS] = {[TRANSACTION] = mdb_txn_id(txn),
                                       [VALUE] = census->sums.value_bytes,
                                       [STORED] = census->sums.stored_bytes,
                                       [COLD_VALUE] = census->sums.cold_value_bytes,
                                       [PASSES] = census->passes,
                                       [COUNTED] = census->counted,
                                       [COMPRESSES] = census->compresses};
    unsigned char bytes[HAND_AT + TIERS_LONG_KEY_BYTES_MAX + CHECK_BYTES];
    for (size_t i = 0; i < NUMBERS; i++) {
        little_endian_put(bytes + 8 * i, numbers[i], 8);
    }
    size_t n = HAND_AT + census->hand_len;
    memcpy(bytes + HAND_AT, census->hand, census->hand_len);
    little_endian_put(bytes + n, XXH3_64bits(bytes, n), CHECK_BYTES);
    MDB_val key = warm_val(WARM_META_SUMS, strlen(WARM_META_SUMS));
    MDB_val row = warm_val(bytes, n + CHECK_BYTES);
    return mdb_put(txn, meta, &key, &row, 0);
}
