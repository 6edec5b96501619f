/* Looks up one key in the warm index. See warm/find.h.
 *
 * 1. The Bloom filters select the runs that may contain the key, unless a batch (warm/batch.h)
 *    already has the result.
 * 2. In each of these runs, newest first, find the first block that ends at or after the key, and
 *    search it. The first entry found decides.
 * 3. If the key falls between two blocks, verify that damage hides no block there (warm/lmdb/gaps.h).
 * 4. If no run has the key, try the rows of an earlier format.
 *
 * A damaged block ends the look-up with TIERS_CORRUPT, because an older run could have an outdated
 * entry. Only a view with `skips_damage` goes on.
 *
 * warm/warm.h defines the terms.
 */
#include "warm/find.h"

#include "base/bytes.h"
#include "base/damage_site.h"
#include "warm/batch.h"
#include "warm/block/item.h"
#include "warm/duplicates.h"
#include "warm/lmdb/direct_read.h"
#include "warm/lmdb/gaps.h"
#include "warm/private.h"

int warm_find_block(struct warm_view *view, bool strictly_after, MDB_val *name, MDB_val *ret_data)
{
    const unsigned char run = *(const unsigned char *)name->mv_data;
    const int rc = warm_table_seek(view, WARM_TREE_BLOCKS, strictly_after, name, ret_data);
    if (rc != 0) {
        return warm_error(rc);
    }
    return *(const unsigned char *)name->mv_data == run ? 0 : TIERS_NOT_FOUND;
}

void *warm_find_page(struct warm_view *view, struct warm_name *name)
{
    const MDB_val key = warm_name_key(name);
    const struct warm_found *found =
        view->batch != NULL ? warm_batch_find(view->batch, &key) : NULL;
    if (found != NULL && found->page != NULL) {
        return (void *)(uintptr_t)found->page;
    }
    const uint64_t selected = warm_runs_select(view->runs, &key);
    MDB_val block_name = warm_val(name->bytes, name->len), data;
    if (selected == 0) {
        return NULL;
    }
    name->bytes[0] = view->runs->runs[63 - __builtin_clzll(selected)].id;
    return warm_find_block(view, false, &block_name, &data) == 0
               ? (char *)data.mv_data - (uintptr_t)data.mv_data % view->warm->page_bytes
               : NULL;
}

int warm_find_in_block(const struct warm_name *name, const MDB_val *block_name, const MDB_val *data,
                       struct warm_entry *ret_entry, bool *ret_is_in_gap)
{
    const MDB_val key = warm_name_key(name);
    struct warm_block block;
    int error = warm_block_open(block_name, data, &block);
    if (error) {
        *ret_is_in_gap = false;
        return error;
    }
    error = warm_block_find(&block, &key, ret_entry);
    *ret_is_in_gap = error == TIERS_NOT_FOUND && !warm_block_spans(&block, block_name, &key);
    return error;
}

/* `finger` remembers the place in a block where the last look-up ended. Looks for the key in the
 * rest of that block, and returns false if the key is not there. */
static bool finger_advance(struct warm_finger *finger, const struct warm_name *name,
                           struct warm_entry *ret_entry)
{
    const MDB_val last = warm_name_key(&finger->name), key = warm_name_key(name);
    if (finger->name.len == 0 || finger->name.bytes[0] != name->bytes[0] ||
        !warm_block_advance(&finger->block, &last, &key, ret_entry)) {
        return false;
    }
    warm_name_key_set(&finger->name, &key);
    return true;
}

/* Finds the entry of a key in one run. `name` has both the run id and the key. */
static int run_find(struct warm_view *view, const struct warm_name *name,
                    struct warm_entry *ret_entry)
{
    const MDB_val from = warm_val(name->bytes, name->len);
    MDB_val block_name = from, data;
    struct warm_finger *finger = name->bytes[1] == TIERS_SPACE_USER ? view->finger : NULL;
    if (finger != NULL && finger_advance(finger, name, ret_entry)) {
        return 0;
    }
    int error = warm_find_block(view, false, &block_name, &data);
    bool is_in_gap = error == TIERS_NOT_FOUND;
    if (error == 0) {
        if (view->direct != NULL) {
            direct_pages_use(view->direct, view->runs->transaction, &data);
        }
        MDB_val chosen = block_name;
        if (warm_duplicate_is_possible(&chosen)) {
            warm_duplicate_choose(view, name->bytes[1] == TIERS_SPACE_SYSTEM || view->skips_damage,
                                  &chosen, &data);
        }
        if (finger != NULL && warm_block_open(&chosen, &data, &finger->block) == 0) {
            finger->name.bytes[0] = name->bytes[0];
            finger->name.len = 1;
            if (finger_advance(finger, name, ret_entry)) {
                return 0;
            }
        }
        error = warm_find_in_block(name, &chosen, &data, ret_entry, &is_in_gap);
    } else {
        block_name = (MDB_val){0};
    }
    if (is_in_gap) {
        const int gap_error = warm_gap_check(view, &from, false, &block_name);
        if (gap_error) {
            return gap_error;
        }
    }
    return error;
}

int warm_find_entry(struct warm_view *view, struct warm_name *name, struct warm_entry *ret_entry)
{
    const struct warm_runs *runs = view->runs;
    const MDB_val key = warm_name_key(name);
    const struct warm_found *found =
        view->batch != NULL ? warm_batch_find(view->batch, &key) : NULL;
    if (found != NULL && found->entry.key.mv_size > 0) {
        name->bytes[0] = runs->runs[63 - __builtin_clzll(found->selected)].id;
        *ret_entry = found->entry;
        ret_entry->key = key;
        return 0;
    }
    const uint64_t selected = found != NULL ? found->selected : warm_runs_select(runs, &key);
    int error = TIERS_NOT_FOUND;
    for (size_t i = runs->n; i-- > 0 && error == TIERS_NOT_FOUND;) {
        if ((selected >> i & 1) != 0) {
            name->bytes[0] = runs->runs[i].id;
            error = run_find(view, name, ret_entry);
            if (error == TIERS_CORRUPT && view->skips_damage) {
                error = TIERS_NOT_FOUND;
            }
        }
    }
    if (error != TIERS_NOT_FOUND || runs->totals.rows == 0 ||
        warm_key_space(&key) == WARM_SPACE_KEPT) {
        return error;
    }
    const MDB_val plain = warm_key_plain(&key);
    *ret_entry = (struct warm_entry){.key = key, .is_row = true};
    return warm_error(
        warm_table_get(view, (enum warm_tree)warm_key_space(&key), &plain, &ret_entry->item));
}

int warm_value_row_decode(const MDB_val *row, struct warm_entry *ret_entry)
{
    const unsigned char *in = row->mv_data;
    const size_t n = row->mv_size > WARM_VALUE_HEAD_BYTES
                         ? bytes_little_endian_get(in, WARM_VALUE_HEAD_BYTES)
                         : 0;
    if (n < 2 || n >= WARM_NAME_BYTES_MAX || WARM_VALUE_HEAD_BYTES + n >= row->mv_size) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    in += WARM_VALUE_HEAD_BYTES;
    *ret_entry = (struct warm_entry){
        .key = warm_val(in, n), .item = warm_val(in + n, row->mv_size - WARM_VALUE_HEAD_BYTES - n)};
    return 0;
}

bool warm_value_row_is_sound(const MDB_val *row)
{
    struct warm_entry entry;
    struct warm_item item;
    return warm_value_row_decode(row, &entry) == 0 && warm_entry_item(&entry, &item) == 0;
}

int warm_find_item(struct warm_view *view, const struct warm_entry *entry,
                   struct warm_item *ret_item)
{
    if (!entry->is_elsewhere) {
        if (entry->item.mv_size == 0 && !entry->is_row) {
            return TIERS_NOT_FOUND;
        }
        return warm_entry_item(entry, ret_item);
    }
    MDB_val row;
    struct warm_entry large;
    const int rc = warm_table_get(view, WARM_TREE_VALUES, &entry->item, &row);
    if (rc != 0) {
        return warm_error(warm_required(rc));
    }
    if (warm_key_space(&entry->key) == TIERS_SPACE_SYSTEM) {
        warm_duplicate_choose_value(view, &entry->item, &row);
    }
    const int error = warm_value_row_decode(&row, &large);
    if (error) {
        return error;
    }
    const MDB_val key = warm_key_plain(&entry->key);
    return warm_item_decode(&key, &large.item, ret_item);
}
