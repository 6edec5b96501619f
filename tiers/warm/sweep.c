/* See warm/sweep.h.
 *
 * A step replaces the items behind the hand that shrink. LMDB joins pages only when it deletes. So a
 * step that has saved much packs its pages again.
 *
 * A frame that cannot be decoded stays as it is: reads and the scrubber report it.
 */
#include "warm/sweep.h"

#include "warm/cursor.h"
#include "warm/item.h"
#include "warm/private.h"
#include "warm/read_ahead.h"

#include <string.h>

#define STEP_BYTES (2u << 20)
/* Packing pays if a step has saved at least this part of its bytes. */
#define REPACK_SHARE 4

void warm_compression_begin(struct warm *warm)
{
    atomic_store(&warm->compresses, true);
}

bool warm_dictionary_due(const struct warm *warm)
{
    return warm_encoder_ready(&warm->encoder);
}

int warm_dictionary_train(struct warm *warm, unsigned *ret_saved_percent)
{
    struct cold_dictionary *dictionary = NULL;
    int error =
        warm_encoder_train(&warm->encoder, &warm->dictionaries, &dictionary, ret_saved_percent);
    error = error == 0 ? warm_dictionary_add(warm, dictionary) : error;
    cold_dictionary_release(dictionary);
    return error;
}

int warm_dictionary_add(struct warm *warm, struct cold_dictionary *dictionary)
{
    int error = warm_dictionaries_add(&warm->dictionaries, dictionary);
    if (error == 0) {
        warm->dictionaries_due = true;
        warm_census_pass_add(&warm->census);
    }
    return error;
}

struct cold_dictionary *warm_dictionary_newest(const struct warm *warm)
{
    return warm->dictionaries.newest;
}

bool warm_sweep_due(const struct warm *warm)
{
    const struct warm_census *census = &warm->census;
    return census->passes > 0 || warm->dictionaries_due ||
           (atomic_load(&warm->compresses) && !census->compresses && census->sums.value_bytes > 0);
}

struct sweep {
    struct warm_write *write;
    struct warm_decoder decoder;
    struct warm_ahead ahead;
    size_t work_bytes; /* Of items that were seen, and of values that were decoded */
    size_t seen_bytes;
    size_t saved_bytes;
    bool has_put;     /* Since the cursor has moved */
    size_t first_len; /* 0: no key yet */
    unsigned char first[TIERS_LONG_KEY_BYTES_MAX];
};

static bool may_shrink(const struct warm_write *write, const struct warm_item *item)
{
    if (!write->census.compresses || item->cold) {
        return false;
    }
    return item->frame == NULL || (item->value_len <= COLD_DICTIONARY_VALUE_MAX &&
                                   item->dictionary != write->warm->dictionaries.n);
}

/* The hand is at the item's key. */
static int item_shrink(struct sweep *sweep, struct warm_item *item)
{
    struct warm_write *write = sweep->write;
    struct warm *warm = write->warm;
    const void *value = NULL;
    size_t before = warm_stored_len(item);
    warm_value_prefetch(item);
    int error = warm_decode(&sweep->decoder, &warm->dictionaries, item, &value);
    sweep->work_bytes += item->value_len - before;
    if (error || !warm_encode(&warm->encoder, &warm->dictionaries, value, item)) {
        return error == TIERS_CORRUPT ? 0 : error;
    }
    sweep->saved_bytes += before - item->frame_len;
    sweep->has_put = true;
    return warm_put(write, TIERS_SPACE_USER, write->census.hand, write->census.hand_len, item);
}

static int item_sweep(struct sweep *sweep, const MDB_val *key, const MDB_val *data)
{
    struct warm_census *census = &sweep->write->census;
    struct warm_item item;
    int error = warm_item_decode(key, data, &item);
    if (error || key->mv_size > TIERS_LONG_KEY_BYTES_MAX) {
        return TIERS_CORRUPT;
    }
    warm_ahead_visit(&sweep->ahead, data->mv_data, sweep->write->warm->page_bytes);
    sweep->seen_bytes += key->mv_size + data->mv_size;
    sweep->work_bytes += key->mv_size + data->mv_size;
    memcpy(census->hand, key->mv_data, key->mv_size);
    census->hand_len = key->mv_size;
    if (sweep->first_len == 0) {
        memcpy(sweep->first, key->mv_data, key->mv_size);
        sweep->first_len = key->mv_size;
    }
    if (!census->counted) {
        warm_census_follow(census, TIERS_SPACE_USER, key, NULL, &item);
    }
    return may_shrink(sweep->write, &item) ? item_shrink(sweep, &item) : 0;
}

/* TIERS_NOT_FOUND: the hand has reached the last key. */
static int items_sweep(struct sweep *sweep)
{
    const struct warm_census *census = &sweep->write->census;
    MDB_cursor *cursor = NULL;
    int error = warm_write_cursor(sweep->write, TIERS_SPACE_USER, &cursor);
    if (error) {
        return error;
    }
    const struct warm *warm = sweep->write->warm;
    struct warm_cursor walk;
    MDB_val hand = warm_val(census->hand, census->hand_len);
    int rc = warm_cursor_seek(&walk, warm, TIERS_SPACE_USER, cursor, &hand);
    while (rc == 0 && sweep->work_bytes < STEP_BYTES) {
        sweep->has_put = false;
        error = item_sweep(sweep, &warm_cursor_row(&walk)->key, &warm_cursor_row(&walk)->item);
        if (error) {
            return error;
        }
        hand.mv_size = census->hand_len;
        rc = sweep->has_put ? warm_cursor_seek(&walk, warm, TIERS_SPACE_USER, cursor, &hand)
                            : warm_cursor_next(&walk);
    }
    return warm_error(rc);
}

static int pass_continue(struct warm_write *write)
{
    struct warm_census *census = &write->census;
    struct sweep sweep = {.write = write};
    int error = items_sweep(&sweep);
    bool at_end = error == TIERS_NOT_FOUND;
    error = at_end ? 0 : error;
    warm_decoder_free(&sweep.decoder);
    if (error == 0 && sweep.saved_bytes > sweep.seen_bytes / REPACK_SHARE) {
        error = warm_repack(write, TIERS_SPACE_USER, sweep.first, sweep.first_len, census->hand,
                            census->hand_len, NULL, NULL);
    }
    if (at_end) {
        census->passes--;
        census->counted = true;
        census->hand_len = 0;
    }
    return error;
}

int warm_sweep_step(struct warm *warm)
{
    struct warm_write *write = NULL;
    int error = warm_write_begin(warm, &write);
    if (error) {
        return error;
    }
    error = write->census.passes > 0 ? pass_continue(write) : 0;
    if (error) {
        warm_write_abort(write);
        return error;
    }
    return warm_write_commit(write);
}
