/* Adds and removes dictionaries, and recompresses existing values in a background pass over all
 * user keys, the *sweep*. See warm/sweep.h. One step of the sweep is one transaction:
 *
 * 1. Read the next user items from a snapshot, after the last key that the sweep has seen.
 * 2. Add their sizes to the index's totals of value sizes, if these totals are still incomplete.
 * 3. Replace each item that shrinks by compression or without the head of its frame, or that uses a
 *    dictionary which is being removed.
 * 4. Commit the new items together with the sweep's position.
 *
 * Unreadable keys are skipped. A frame that cannot be decoded stays as it is: reads and the
 * scrubber report it.
 *
 * warm/warm.h defines the terms.
 */
#include "warm/sweep.h"

#include "warm/block/frame.h"
#include "warm/block/item.h"
#include "warm/private.h"
#include "warm/purge.h"

#include <assert.h>
#include <string.h>

#define STEP_BYTES (2u << 20)

struct cold_samples *warm_samples_take(struct warm *warm)
{
    return warm_encoder_samples_take(&warm->encoder);
}

void warm_samples_begin_anew(struct warm *warm, bool begins_anew)
{
    warm->encoder.begins_anew = begins_anew;
}

bool warm_dictionary_is_wanted(const struct warm *warm, const struct cold_dictionary *dictionary)
{
    const struct warm_dictionaries *set = &warm->dictionaries;
    return !set->are_retiring && set->n < WARM_DICTIONARIES_MAX &&
           warm_dictionaries_find(set, dictionary->checksum) == 0;
}

int warm_dictionary_add(struct warm *warm, struct cold_dictionary *dictionary)
{
    int error = warm_dictionaries_add(&warm->dictionaries, dictionary);
    if (error == 0) {
        warm->dictionaries_due = true;
        warm->encoder.fruitless_trainings = 0;
        warm_sweep_state_pass_add(&warm->sweep_state);
    }
    return error;
}

struct cold_dictionary *warm_dictionary_newest(const struct warm *warm)
{
    return warm->dictionaries.newest;
}

void warm_samples_forget(struct warm *warm)
{
    cold_samples_free(warm->encoder.samples);
    warm->encoder.samples = NULL;
    warm->encoder.fruitless_trainings = 0;
}

int warm_dictionaries_retire_if_needed(struct warm *warm)
{
    struct warm_dictionaries *set = &warm->dictionaries;
    int error = 0;
    for (unsigned i = 0; i < set->n && error == 0; i++) {
        error = warm_sample_keys_find(warm, set->checksums[i]);
    }
    if (error == TIERS_NOT_FOUND) {
        set->are_retiring = true;
        warm_sweep_state_pass_add(&warm->sweep_state);
    }
    return error == TIERS_NOT_FOUND ? 0 : error;
}

bool warm_dictionaries_are_retiring(const struct warm *warm)
{
    return warm->dictionaries.are_retiring;
}

int warm_dictionaries_drop(struct warm *warm)
{
    struct warm_write *write = NULL;
    warm_dictionaries_free(&warm->dictionaries);
    warm->dictionaries_due = true;
    int error = warm_transaction_begin(warm, &write);
    if (error == 0 && (error = warm_write_commit(write)) == 0) {
        warm->dictionaries.are_retiring = false;
        warm_sweep_state_pass_add(&warm->sweep_state);
    }
    return error;
}

bool warm_sweep_due(const struct warm *warm)
{
    return warm->sweep_state.passes > 0 || warm->dictionaries_due;
}

struct sweep {
    struct warm_write *write;
    struct warm_read *read;
    size_t work_bytes; /* Bytes of items read and of values decoded in this step */
};

static bool may_shrink(const struct warm_write *write, const struct warm_item *item)
{
    if (item->cold || write->view.warm->dictionaries.are_retiring) {
        return false;
    }
    return item->frame == NULL || (item->value_len <= COLD_DICTIONARY_VALUE_MAX &&
                                   item->dictionary != write->view.warm->dictionaries.n);
}

/* Compresses the item's value again. Returns 0 if the item has changed, and otherwise
 * TIERS_NOT_FOUND or an error. With `must_change`, the item gives up its dictionary in any case. */
static int value_recompress(struct sweep *sweep, const MDB_val *key, bool must_change,
                            struct warm_item *item)
{
    struct warm *warm = sweep->write->view.warm;
    const void *value = NULL;
    sweep->work_bytes += item->value_len - warm_stored_len(item);
    warm_value_prefetch(item);
    const int error = warm_value(sweep->read, item, &value);
    if (error) {
        return error == TIERS_CORRUPT ? TIERS_NOT_FOUND : error;
    }
    if (must_change) {
        item->value = value;
        item->frame = NULL;
        item->dictionary = 0;
    }
    const bool has_shrunk = warm_encode(&warm->encoder, &warm->dictionaries, key, value, item);
    return has_shrunk || must_change ? 0 : TIERS_NOT_FOUND;
}

/* Advances the sweep to this key, counts its item, and recompresses the value if that is useful or
 * necessary. */
static int item_sweep(struct sweep *sweep, const MDB_val *key, struct warm_item *item)
{
    struct warm_write *write = sweep->write;
    struct warm *warm = write->view.warm;
    struct warm_sweep_state *sweep_state = &write->sweep_state;
    memcpy(sweep_state->last_key, key->mv_data, key->mv_size);
    sweep_state->last_key_len = key->mv_size;
    if (!sweep_state->counted) {
        warm_sweep_state_count(sweep_state, TIERS_SPACE_USER, key, item, 1);
    }
    sweep->work_bytes += key->mv_size + warm_item_size(item);
    const bool must_change = warm->dictionaries.are_retiring && item->dictionary != 0;
    int error = TIERS_NOT_FOUND;
    if (must_change || may_shrink(write, item)) {
        error = value_recompress(sweep, key, must_change, item);
    }
    if (error == 0 || (error == TIERS_NOT_FOUND && warm_frame_strip(&warm->dictionaries, item))) {
        return warm_put(write, TIERS_SPACE_USER, key->mv_data, key->mv_size, item);
    }
    return error == TIERS_NOT_FOUND ? 0 : error;
}

/* Sweeps about STEP_BYTES of items. Ends the pass after the last key. */
static int pass_continue(struct warm_write *write)
{
    assert(write->sweep_state.passes > 0);
    struct warm_sweep_state *sweep_state = &write->sweep_state;
    struct sweep sweep = {.write = write};
    int error = warm_snapshot_open(write->view.warm, &sweep.read);
    while (error == 0 && sweep.work_bytes < STEP_BYTES) {
        const void *key = NULL;
        size_t key_len = 0;
        struct warm_item item;
        error = warm_next_readable(sweep.read, TIERS_SPACE_USER, sweep_state->last_key,
                                   sweep_state->last_key_len, &key, &key_len, &item);
        if (error) {
            break;
        }
        const MDB_val found = warm_val(key, key_len);
        error = item_sweep(&sweep, &found, &item);
    }
    warm_read_close(sweep.read);
    if (error == TIERS_NOT_FOUND) {
        sweep_state->passes--;
        sweep_state->counted = true;
        sweep_state->last_key_len = 0;
    }
    return error == TIERS_NOT_FOUND ? 0 : error;
}

int warm_sweep_step(struct warm *warm)
{
    struct warm_write *write = NULL;
    int error = warm_write_begin(warm, &write);
    if (error) {
        return error;
    }
    if (write->sweep_state.passes > 0) {
        error = pass_continue(write);
    }
    return warm_write_end(write, error);
}
