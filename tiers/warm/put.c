/* Puts and deletes items within the write transaction. Runs only on the mover, the background
 * thread that writes the index.
 *
 * 1. Check that the key is above the transaction's previous key, or fail with TIERS_INVALID.
 * 2. Find the key's old item. If it is unreadable, fail, unless warm_overwrites allows the change.
 * 3. Subtract the old item from the key counts, the sums and the live bytes of segments, and add
 *    the new item. So these figures are exact at once.
 * 4. Append an entry to the transaction's new run. The old entry stays in its run; only its row in
 *    the tree "values" is deleted at once.
 *
 * A flushed record may carry a summary of the old item (struct record_former), so that the index is
 * read at most once for each write. The summary is valid unless other work, such as a move to the
 * cold tier, has changed the key since. warm/moves.h remembers such changes.
 *
 * warm/warm.h defines the terms.
 */
#include "base/array.h"
#include "record/record.h"
#include "tiers/repair.h"
#include "warm/block/frame.h"
#include "warm/block/item.h"
#include "warm/duplicates.h"
#include "warm/filter.h"
#include "warm/find.h"
#include "warm/lmdb/page_cache.h"
#include "warm/lmdb/spill.h"
#include "warm/moves.h"
#include "warm/private.h"

#include <assert.h>
#include <stdlib.h>

/* The overhead of a row in the tree "values": its key, its length field and LMDB's headers. */
#define ROW_OVERHEAD_BYTES 32

static_assert(WARM_WIDE_ITEM_BYTES_MAX < 1 << 14 && TIERS_VALUE_BYTES_MAX <= 1 << 24,
              "struct record_former holds any lengths");

/* Estimates the bytes that an item of this size takes in the file as a row of the tree "values". */
static uint64_t row_bytes(const struct warm *warm, size_t key_len, size_t size)
{
    const uint64_t row = ROW_OVERHEAD_BYTES + key_len + size;
    return row < warm->page_bytes / 2 ? row : (row / warm->page_bytes + 1) * warm->page_bytes;
}

/* Whether a row of its own takes at most a fifth more space than a large item. A row of just under
 * half a page does not count: it keeps the whole page once its only neighbour there is deleted. */
static bool row_is_compact(const struct warm *warm, size_t key_len, size_t size)
{
    const uint64_t row = row_bytes(warm, key_len, size);
    return row >= WARM_BLOCK_PAGE_BYTES / 2 && row <= size + size / 5;
}

/* Whether an item goes into the tree "values" instead of a block. Merges copy the items in blocks.
 * So a large item goes into a block only if its own row would waste space. */
static bool goes_elsewhere(const struct warm *warm, size_t key_len, size_t size)
{
    return size > WARM_BLOCK_ITEM_BYTES_MAX &&
           (size > WARM_WIDE_ITEM_BYTES_MAX || row_is_compact(warm, key_len, size));
}

/* Estimates the bytes that an entry takes in the file, including its share of the unused rest of
 * its page. The estimate decides how many values move to the cold tier. Without that share, up to
 * twice as much space as necessary would be freed. */
static uint64_t entry_bytes(const struct warm_entry *entry)
{
    const uint32_t weight = (uint32_t)warm_entry_weight(entry); /* A 32-bit division is faster */
    return entry->item.mv_size > WARM_BLOCK_ITEM_BYTES_MAX
               ? weight + weight / 8
               : WARM_BLOCK_BYTES_MAX / (WARM_BLOCK_BYTES_MAX / weight);
}

uint64_t warm_item_bytes(const struct warm *warm, size_t key_len, const struct warm_item *item)
{
    const size_t size = warm_item_size(item);
    if (goes_elsewhere(warm, key_len, size)) {
        return row_bytes(warm, key_len, size);
    }
    struct warm_entry entry;
    warm_entry_set(&entry, warm_val(NULL, 1 + key_len),
                   warm_val(NULL, warm_column_item_size(item)));
    return entry_bytes(&entry);
}

void warm_live_count(struct warm_write *write, const struct warm_entry *entry,
                     const struct warm_item *item, int sign)
{
    struct warm_totals *totals = &write->view.runs->totals;
    totals->live_weight += (uint64_t)sign * warm_entry_weight(entry);
    if (!item->cold && warm_key_space(&entry->key) == TIERS_SPACE_USER &&
        warm_stored_len(item) >= WARM_MOVABLE_BYTES_MIN) {
        const uint64_t bytes =
            entry->is_elsewhere
                ? row_bytes(write->view.warm, entry->key.mv_size - 1, warm_item_size(item))
                : entry_bytes(entry) - (warm_entry_weight(entry) - warm_stored_len(item));
        totals->movable_bytes += (uint64_t)sign * bytes;
    }
}

/* The entry and the item that a put or a delete replaces. */
struct old {
    bool has_entry; /* Also true if the entry is a deletion */
    bool has_item;
    struct warm_entry entry;
    struct warm_item item;
};

static int old_find(struct warm_write *write, struct warm_name *name, struct old *old)
{
    int error = warm_find_entry(&write->view, name, &old->entry);
    old->has_entry = error == 0;
    if (old->has_entry) {
        error = warm_find_item(&write->view, &old->entry, &old->item);
    }
    old->has_item = error == 0;
    return error == TIERS_NOT_FOUND ? 0 : error;
}

int warm_write_get(struct warm_write *write, enum tiers_space space, const void *key,
                   size_t key_len, struct warm_item *ret_item)
{
    struct warm_name name;
    struct warm_entry entry;
    warm_name_set(&name, space, key, key_len);
    const int error = warm_find_entry(&write->view, &name, &entry);
    if (error) {
        return error;
    }
    return warm_find_item(&write->view, &entry, ret_item);
}

/* Whether the summary `former` still describes the key's item. */
static bool former_is_valid(const struct warm *warm, const MDB_val *key,
                            const struct record_former *former)
{
    return former->kind != RECORD_FORMER_UNKNOWN &&
           warm_moves_spare(warm, key, former->transaction);
}

/* Fills `old` from a summary. Sets only the fields that the counts need. */
static void old_from_former(const MDB_val *key, const struct record_former *former, struct old *old)
{
    old->has_entry = former->kind != RECORD_FORMER_NONE;
    old->has_item = former->kind >= RECORD_FORMER_INLINE;
    warm_entry_set(&old->entry, *key, warm_val(NULL, former->item_len));
    old->item =
        (struct warm_item){.cold = former->kind == RECORD_FORMER_COLD,
                           .value_len = former->value_len,
                           .frame = former,
                           .frame_len = former->stored_len,
                           .location = {.segment = former->segment, .bytes = former->stored_len}};
}

void warm_flush_fetch(struct warm_write *write, const struct tiers_record *record)
{
    struct warm_name name;
    warm_name_set(&name, record->space, tiers_record_key(record), record->key_len);
    const MDB_val key = warm_name_key(&name);
    const struct record_former former = record_former_get(record);
    if (former_is_valid(write->view.warm, &key, &former)) {
        return;
    }
    void *page = warm_find_page(&write->view, &name);
    if (page != NULL) {
        page_cache_fetch(page, write->view.warm->page_bytes);
    }
}

/* Updates all counts for an item that is added (`sign` 1) or removed (-1). */
static int item_count(struct warm_write *write, const MDB_val *key, const struct warm_item *item,
                      int sign)
{
    struct warm_totals *totals = &write->view.runs->totals;
    const MDB_val plain = warm_key_plain(key);
    const enum tiers_space space = warm_key_space(key);
    totals->keys += space != WARM_SPACE_KEPT ? (uint64_t)sign : 0;
    if (space == WARM_SPACE_KEPT) {
        warm_kept_count(write, plain.mv_size, item, sign);
    } else if (warm_key_is_long(plain.mv_size)) {
        totals->long_keys += (uint64_t)sign;
    } else if (space == TIERS_SPACE_SYSTEM) {
        totals->system_keys += (uint64_t)sign;
    }
    warm_sweep_state_count(&write->sweep_state, space, &plain, item, sign);
    if (!item->cold) {
        return 0;
    }
    return warm_segment_live_count(write, item, sign);
}

/* Saves the key's hash for the new run's Bloom filter, whose size is known only at the end of the
 * transaction. */
static int hash_keep(struct warm_write *write, const MDB_val *key)
{
    if (!array_reserve(&write->hashes, &write->hashes_max, write->run.entries + 1)) {
        return TIERS_NO_MEMORY;
    }
    write->hashes[write->run.entries] = warm_filter_hash(key);
    return 0;
}

/* Subtracts the old entry from the live totals, and deletes its row in the tree "values", if it has
 * one. */
static int old_remove(struct warm_write *write, const struct old *old)
{
    unsigned char id[WARM_VALUE_KEY_BYTES];
    warm_live_count(write, &old->entry, &old->item, -1);
    if (!old->entry.is_elsewhere) {
        return 0;
    }
    if (warm_key_space(&old->entry.key) == TIERS_SPACE_SYSTEM) {
        return warm_duplicates_delete_value(write, warm_segment_id(&old->entry.item));
    }
    const MDB_val key = warm_val(memcpy(id, old->entry.item.mv_data, sizeof(id)), sizeof(id));
    return warm_row_delete(write, WARM_TREE_VALUES, &key, warm_segment_id(&key));
}

/* Gives an entry its item, whose encoded size it has already. A large item gets a row in the tree
 * "values", whose key is stored in `row_key`. */
static int entry_fill(struct warm_write *write, struct warm_entry *entry,
                      const struct warm_item *item, unsigned char row_key[WARM_VALUE_KEY_BYTES])
{
    const MDB_val key = warm_key_plain(&entry->key);
    if (!goes_elsewhere(write->view.warm, key.mv_size, entry->item.mv_size)) {
        entry->is_decoded = true;
        entry->decoded = *item;
        entry->item.mv_size = warm_column_item_size(item);
        return 0;
    }
    void *place = NULL;
    const int error = warm_append_value(write, entry, row_key, &place);
    if (error == 0) {
        warm_item_encode(item, &key, place);
    }
    return error;
}

/* Appends the key's new entry to the run, as a deletion if `item` is NULL. With `hides`, the entry
 * gets an invalid item of one byte, so that reads of the key report damage. `note` receives the
 * sizes of the new item; it may be NULL. */
static int entry_change(struct warm_write *write, const MDB_val *key, const struct old *old,
                        const struct warm_item *item, bool hides, struct record_note *note)
{
    unsigned char row_key[WARM_VALUE_KEY_BYTES];
    struct warm_entry entry;
    warm_entry_set(&entry, *key, warm_val(NULL, item != NULL ? warm_item_size(item) : 0));
    entry.is_first = !old->has_entry;
    if (old->has_item && !old->entry.is_row) {
        const int error = old_remove(write, old);
        if (error) {
            return error;
        }
    }
    if (item != NULL) {
        const int error = entry_fill(write, &entry, item, row_key);
        if (error) {
            return error;
        }
        warm_live_count(write, &entry, item, 1);
    }
    if (note != NULL && item != NULL) {
        note->transaction = (uint32_t)mdb_txn_id(write->view.txn);
        /* A length of 0 means unknown. It is used for an item that is stored in the tree "values".
         */
        note->item_len = entry.is_elsewhere ? 0 : (uint16_t)entry.item.mv_size;
        note->stored_len = (uint16_t)warm_stored_len(item);
    }
    if (hides) {
        entry.item = warm_val("", 1);
        write->view.runs->totals.live_weight += warm_entry_weight(&entry);
    }
    if (write->appender.run == &write->run) {
        const int error = hash_keep(write, key);
        if (error) {
            return error;
        }
    }
    return warm_append(write, &write->appender, &entry);
}

/* Puts the item, or deletes the key if `item` is NULL, by the steps at the top of this file.
 * `flushed` is the record that is being flushed, or NULL for other work. */
static int key_change(struct warm_write *write, enum tiers_space space, const void *bytes,
                      size_t key_len, const struct warm_item *item,
                      const struct tiers_record *flushed)
{
    struct warm_name *name = &write->last;
    const MDB_val last = warm_name_key(name), last_plain = warm_key_plain(&last);
    const MDB_val plain = warm_val(bytes, key_len);
    if (space != warm_key_space(&last) ? space < warm_key_space(&last)
                                       : warm_val_compare(&plain, &last_plain) <= 0) {
        return TIERS_INVALID;
    }
    warm_name_set(name, space, bytes, key_len);
    const MDB_val key = warm_name_key(name);
    struct old old;
    /* `fills`: this transaction fills a new index in key order, so there is no old item. */
    const bool fills = write->appender.run != &write->run;
    const bool hides = flushed != NULL && tiers_record_is_hidden(flushed);
    const struct record_former former =
        flushed != NULL ? record_former_get(flushed) : (struct record_former){0};
    int error = 0;
    /* Kept versions have no summaries. */
    if (flushed == NULL && !fills && space != WARM_SPACE_KEPT) {
        error = warm_moves_note(write, &key);
        if (error) {
            return error;
        }
    }
    if (fills) {
        old = (struct old){0};
    } else if (former_is_valid(write->view.warm, &key, &former)) {
        old_from_former(&key, &former, &old);
    } else {
        error = old_find(write, name, &old);
    }
    if (error && (flushed != NULL || space == WARM_SPACE_KEPT) &&
        warm_overwrites(write->view.warm, space, error)) {
        old = (struct old){.has_entry = true};
        warm_kept_lose(write, space == WARM_SPACE_KEPT ? write->kept.until_max : 0);
    } else if (error || (item == NULL && !old.has_item && !hides)) {
        return error;
    }
    if (space == WARM_SPACE_KEPT && old.has_item && item != NULL && item->until != old.item.until) {
        warm_kept_lose(write, old.item.until);
    }
    if (old.has_item) {
        error = item_count(write, &key, &old.item, -1);
        if (error) {
            return error;
        }
    }
    if (item != NULL) {
        error = item_count(write, &key, item, 1);
        if (error) {
            return error;
        }
    }
    struct record_note *note = flushed != NULL ? record_note(flushed) : NULL;
    error = entry_change(write, &key, &old, item, hides, note);
    if (error) {
        return error;
    }
    return warm_spill_if_due(write);
}

int warm_put(struct warm_write *write, enum tiers_space space, const void *key, size_t key_len,
             const struct warm_item *item)
{
    struct warm_item stored = *item;
    (void)warm_frame_strip(&write->view.warm->dictionaries, &stored);
    return key_change(write, space, key, key_len, &stored, NULL);
}

int warm_delete(struct warm_write *write, enum tiers_space space, const void *key, size_t key_len)
{
    return key_change(write, space, key, key_len, NULL, NULL);
}

/* Gives the item a plain value of a user key, compressed if that is worth it. */
static void value_encode(struct warm *warm, const struct tiers_record *record, const void *value,
                         struct warm_item *item)
{
    const MDB_val key = warm_val(tiers_record_key(record), record->key_len);
    item->value = value;
    (void)warm_encode(&warm->encoder, &warm->dictionaries, &key, value, item);
}

/* Gives the item the frame of a packed record, if the index has its dictionary. `buffer` takes the
 * plain value, if that must be compressed again or serves as a sample. */
static int frame_take(struct warm *warm, const struct tiers_record *record,
                      unsigned char buffer[TIERS_FRAME_VALUE_BYTES_MAX], struct warm_item *item)
{
    const struct record_frame *frame = record_frame(record);
    const unsigned number = warm_dictionaries_find(&warm->dictionaries, frame->dictionary->id);
    if (number == 0 || warm->dictionaries.are_retiring) {
        const int error = tiers_record_copy_value(record, buffer);
        if (error == 0) {
            value_encode(warm, record, buffer, item);
        }
        return error;
    }
    warm_encoder_sample_packed(&warm->encoder, &warm->dictionaries, record, buffer);
    item->frame = frame->bytes;
    item->frame_len = frame->len;
    item->dictionary = (uint8_t)number;
    return 0;
}

static int record_change(struct warm_write *write, const struct tiers_record *record,
                         const struct tiers_record *flushed)
{
    struct warm *warm = write->view.warm;
    unsigned char buffer[TIERS_FRAME_VALUE_BYTES_MAX];
    struct warm_item item = {.meta = *tiers_record_meta(record),
                             .digest = tiers_record_digest(record),
                             .value_len = record->value_len};
    if (record->has_claims) {
        item.claims = *tiers_record_claims(record);
    }
    if (record->is_packed) {
        const int error = frame_take(warm, record, buffer, &item);
        if (error) {
            return error;
        }
    } else if (record->space == TIERS_SPACE_USER) {
        value_encode(warm, record, tiers_record_value(record), &item);
    } else {
        item.value = tiers_record_value(record);
    }
    (void)warm_frame_strip(&warm->dictionaries, &item);
    return key_change(write, record->space, tiers_record_key(record), record->key_len, &item,
                      flushed);
}

int warm_put_record(struct warm_write *write, const struct tiers_record *record)
{
    return record_change(write, record, NULL);
}

int warm_flush_record(struct warm_write *write, const struct tiers_record *record)
{
    if (record->tombstone) {
        return key_change(write, record->space, tiers_record_key(record), record->key_len, NULL,
                          record);
    }
    return record_change(write, record, record);
}

int warm_run_end(struct warm_write *write)
{
    struct warm_run *run = &write->run;
    const int error = warm_append_end(write, &write->appender);
    if (error || run->entries == 0) {
        return error;
    }
    assert(run->filter == NULL);
    assert(run->entries <= write->hashes_max);
    if ((run->filter = warm_filter_new(run->entries)) == NULL) {
        return TIERS_NO_MEMORY;
    }
    for (size_t i = 0; i < run->entries; i++) {
        warm_filter_add(run->filter, write->hashes[i]);
    }
    run->is_filtered = true;
    warm_runs_insert(write->view.runs, write->view.runs->n, run);
    return 0;
}
