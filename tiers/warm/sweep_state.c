/* Updates, loads and stores the sums of value sizes, and the progress of the sweep: the background
 * pass that counts and compresses values. See warm/sweep_state.h. Runs on the thread that has the
 * write transaction. */
#include "warm/sweep_state.h"

#include "base/bytes.h"
#include "warm/row.h"

#include <assert.h>
#include <string.h>
#include <xxhash.h>

enum { TRANSACTION, VALUE, STORED, COLD_VALUE, PASSES, COUNTED, COMPRESSES, NUMBERS };

#define LAST_KEY_AT ((size_t)NUMBERS * 8)
#define CHECK_BYTES 8

void warm_sweep_state_pass_add(struct warm_sweep_state *sweep_state)
{
    if (!sweep_state->counted || sweep_state->sums.value_bytes > 0) {
        sweep_state->passes = sweep_state->last_key_len > 0 ? 2 : 1;
    }
}

void warm_sweep_state_count(struct warm_sweep_state *sweep_state, enum tiers_space space,
                            const MDB_val *key, const struct warm_item *item, int sign)
{
    const MDB_val last_key = warm_val(sweep_state->last_key, sweep_state->last_key_len);
    if (space != TIERS_SPACE_USER ||
        (!sweep_state->counted && warm_val_compare(key, &last_key) > 0)) {
        return;
    }
    if (item->cold) {
        sweep_state->sums.cold_value_bytes += (uint64_t)sign * item->value_len;
    } else {
        sweep_state->sums.value_bytes += (uint64_t)sign * item->value_len;
        sweep_state->sums.stored_bytes += (uint64_t)sign * warm_stored_len(item);
    }
}

/* Decodes the row "sums". Returns false if the row is damaged, or was not written by `transaction`.
 */
static bool row_decode(const MDB_val *row, uint64_t transaction,
                       struct warm_sweep_state *ret_census)
{
    const unsigned char *in = row->mv_data;
    size_t n = row->mv_size - CHECK_BYTES;
    if (row->mv_size < LAST_KEY_AT + CHECK_BYTES || n > LAST_KEY_AT + TIERS_LONG_KEY_BYTES_MAX ||
        bytes_little_endian_get(in + n, CHECK_BYTES) != XXH3_64bits(in, n)) {
        return false;
    }
    uint64_t numbers[NUMBERS];
    for (size_t i = 0; i < NUMBERS; i++) {
        numbers[i] = bytes_little_endian_get(in + 8 * i, 8);
    }
    if (numbers[TRANSACTION] != transaction) {
        return false;
    }
    *ret_census = (struct warm_sweep_state){.sums = {.value_bytes = numbers[VALUE],
                                                     .stored_bytes = numbers[STORED],
                                                     .cold_value_bytes = numbers[COLD_VALUE]},
                                            .counted = numbers[COUNTED] != 0,
                                            .passes = (unsigned)numbers[PASSES],
                                            .last_key_len = n - LAST_KEY_AT};
    memcpy(ret_census->last_key, in + LAST_KEY_AT, n - LAST_KEY_AT);
    if (numbers[COMPRESSES] == 0) {
        warm_sweep_state_pass_add(ret_census);
    }
    return true;
}

void warm_sweep_state_load(struct warm_sweep_state *sweep_state, MDB_txn *txn, MDB_dbi meta,
                           bool has_user_keys)
{
    MDB_val row;
    if (warm_meta_get(txn, meta, WARM_META_SUMS, &row) != 0 ||
        !row_decode(&row, mdb_txn_id(txn) - 1, sweep_state)) {
        *sweep_state = (struct warm_sweep_state){.counted = !has_user_keys};
        warm_sweep_state_pass_add(sweep_state);
    }
}

int warm_sweep_state_put(const struct warm_sweep_state *sweep_state, MDB_txn *txn, MDB_dbi meta)
{
    assert(sweep_state->last_key_len <= sizeof(sweep_state->last_key));
    const uint64_t numbers[NUMBERS] = {[TRANSACTION] = mdb_txn_id(txn),
                                       [VALUE] = sweep_state->sums.value_bytes,
                                       [STORED] = sweep_state->sums.stored_bytes,
                                       [COLD_VALUE] = sweep_state->sums.cold_value_bytes,
                                       [PASSES] = sweep_state->passes,
                                       [COUNTED] = sweep_state->counted,
                                       [COMPRESSES] = 1};
    unsigned char bytes[LAST_KEY_AT + TIERS_LONG_KEY_BYTES_MAX + CHECK_BYTES];
    for (size_t i = 0; i < NUMBERS; i++) {
        bytes_little_endian_put(bytes + 8 * i, numbers[i], 8);
    }
    size_t n = LAST_KEY_AT + sweep_state->last_key_len;
    memcpy(bytes + LAST_KEY_AT, sweep_state->last_key, sweep_state->last_key_len);
    bytes_little_endian_put(bytes + n, XXH3_64bits(bytes, n), CHECK_BYTES);
    return warm_meta_put(txn, meta, WARM_META_SUMS, bytes, n + CHECK_BYTES);
}
