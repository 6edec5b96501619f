/* Keeps the rows that an ended session leaves behind; session.h has their format. An *orphan* is a
 * key whose record still names the ended session as its lock holder. A *lock delay* is a period in
 * which nobody may lock a key. */
#include "state/machine/session.h"

#include "state/command/codec.h"

#include <string.h>

/* A delay that ends further in the future than this is ignored, because it was set by a wrong
 * clock. */
#define DELAY_AHEAD_MS_MAX (2 * COMMAND_LEASE_DELAY_MS_MAX)

/* ---- Orphans ---- */

static const unsigned char orphans_first[STORE_ROW_KEY_BYTES] = {STORE_ROW_ORPHAN};
static const unsigned char orphans_end[] = {STORE_ROW_ORPHAN + 1};

int session_orphan_rows(struct tiers *tiers, const unsigned char from[STORE_ROW_KEY_BYTES],
                        int (*visit)(void *context, const struct tiers_row *row), void *context)
{
    return tiers_scan(tiers, TIERS_SPACE_SYSTEM, from != NULL ? from : orphans_first,
                      sizeof(orphans_first), orphans_end, sizeof(orphans_end), visit, context);
}

void session_orphan_rows_announce(struct tiers_preload *preload,
                                  const unsigned char from[STORE_ROW_KEY_BYTES], uint32_t rows_max)
{
    (void)tiers_preload_range(preload, TIERS_SPACE_SYSTEM, from != NULL ? from : orphans_first,
                              sizeof(orphans_first), orphans_end, sizeof(orphans_end), rows_max);
}

static int row_stop(void *, const struct tiers_row *)
{
    return 1;
}

int session_has_orphans(const struct store *store, uint64_t lease, bool *ret_has)
{
    unsigned char behind[STORE_ROW_KEY_BYTES + 1];
    memset(behind, 0xff, sizeof(behind));
    behind[0] = STORE_ROW_ORPHAN;
    command_id_encode(lease, behind + 1);
    int found = tiers_scan(store->tiers, TIERS_SPACE_SYSTEM, behind, sizeof(struct store_head),
                           behind, sizeof(behind), row_stop, NULL);
    *ret_has = found > 0;
    return found < 0 ? found : 0;
}

/* ---- Lock delays ---- */

static int end_note(void *context, const struct tiers_row *row)
{
    if (row->value == NULL || row->value_len != COMMAND_ID_BYTES) {
        return TIERS_CORRUPT;
    }
    *(uint64_t *)context = command_id_decode(row->value);
    return 0;
}

/* Gets the time at which a key's lock delay ends, or 0 if it has no delay. Most keys have none, so
 * a fast look-up comes before the scan that reads the value. */
static int delay_find(const struct store *store, const void *key, size_t key_len,
                      uint64_t *ret_end_ms)
{
    unsigned char row[STORE_ROW_KEY_BYTES + 1] = {0};
    struct tiers_meta meta;
    store_row_key(STORE_ROW_DELAY, 0, key, key_len, row);
    *ret_end_ms = 0;
    int error =
        tiers_lookup_meta(store->tiers, TIERS_SPACE_SYSTEM, row, STORE_ROW_KEY_BYTES, &meta);
    if (error != 0) {
        return error == TIERS_NOT_FOUND ? 0 : error;
    }
    return tiers_scan(store->tiers, TIERS_SPACE_SYSTEM, row, STORE_ROW_KEY_BYTES, row, sizeof(row),
                      end_note, ret_end_ms);
}

static int delay_remove(struct store *store, const void *key, size_t key_len)
{
    uint64_t end_ms;
    int error = delay_find(store, key, key_len, &end_ms);
    if (error != 0 || end_ms == 0) {
        return error;
    }
    error = store_unlist(store, STORE_ROW_DELAY, 0, key, key_len);
    if (error != 0) {
        return error;
    }
    return store_unlist(store, STORE_ROW_DELAY, end_ms, key, key_len);
}

int session_delay_begin(struct store *store, const void *key, size_t key_len, uint64_t delay_ms)
{
    unsigned char row[STORE_ROW_KEY_BYTES], end[COMMAND_ID_BYTES];
    uint64_t end_ms = store->time_ms + delay_ms;
    int error = delay_remove(store, key, key_len);
    if (error != 0) {
        return error;
    }
    command_id_encode(end_ms, end);
    error = store_list(store, STORE_ROW_DELAY, end_ms, key, key_len);
    if (error != 0) {
        return error;
    }
    store_row_key(STORE_ROW_DELAY, 0, key, key_len, row);
    return store_row_put(store, row, sizeof(row), end, sizeof(end));
}

int session_is_delayed(const struct store *store, const void *key, size_t key_len,
                       bool *ret_delayed)
{
    uint64_t end_ms;
    int error = delay_find(store, key, key_len, &end_ms);
    *ret_delayed = store->time_ms < end_ms && end_ms - store->time_ms <= DELAY_AHEAD_MS_MAX;
    return error;
}

static int delayed_collect(void *context, const struct tiers_row *row)
{
    struct store_keys *keys = context;
    if (row->value == NULL) {
        return TIERS_CORRUPT;
    }
    if (keys->n == COMMAND_RANGE_KEYS_MAX) {
        return 1;
    }
    return store_keys_add(keys, row->value, row->value_len);
}

int session_delays_sweep(struct store *store)
{
    const struct store_head from = store_head_of(STORE_ROW_DELAY, 1),
                            to = store_head_of(STORE_ROW_DELAY, store->time_ms + 1);
    struct store_keys keys = {0};
    if (store->has_limits && store->has_swept) {
        return 0;
    }
    store->has_swept = true;
    int error = tiers_scan(store->tiers, TIERS_SPACE_SYSTEM, from.bytes, sizeof(from), to.bytes,
                           sizeof(to), delayed_collect, &keys);
    for (struct tiers_key key = {0}; error >= 0 && store_keys_next(&keys, &key);) {
        error = delay_remove(store, key.bytes, key.len);
    }
    store->entry_work += keys.n;
    store_keys_free(&keys);
    return error < 0 ? error : 0;
}
