/* Any bytes are refused as a block of the index, or give entries that survive in a column block.
 *
 * The bytes get a valid checksum, so that the decoder's other checks are reached. With an odd first
 * byte, the rest is a list of changes to a valid column block instead. */
#include "warm/block/block.h"
#include "warm/block/frame.h"
#include "warm/block/item.h"

#include <assert.h>
#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct warm_builder builder;

/* Ends the builder's block. Its allocation ends with it. */
static MDB_val block_end(void)
{
    MDB_val block = {.mv_size = warm_builder_size(&builder)};
    block.mv_data = malloc(block.mv_size);
    assert(block.mv_data != NULL);
    (void)warm_builder_end(&builder, &block);
    return block;
}

/* Makes a block with an entry of each form. */
static MDB_val example_make(void)
{
    static const char value[100];
    const struct tiers_meta meta = {.create_revision = 3, .mod_revision = 70, .version = 2};
    const struct warm_item items[] = {
        {.meta = meta, .value = value, .value_len = 100, .claims.lease = 5},
        {.meta = meta, .frame = value, .frame_len = 20, .value_len = 90, .until = 80},
        {.meta = meta, .frame = value, .frame_len = 9, .value_len = 70, .is_headless = true},
        {.meta = meta, .cold = true, .value_len = 500, .location = {2, 4096, 300, 0}},
        {.meta = meta, .cold = true, .value_len = 130, .location = {3, 8192, 1800, 8000}},
        {.meta = meta, .value = value, .value_len = 4, .lacks_digest = true}};
    const size_t n_items = sizeof(items) / sizeof(*items);
    warm_builder_begin(&builder, 0);
    for (size_t i = 0; i < n_items + 3; i++) {
        const unsigned char key[] = {TIERS_SPACE_USER, 'k', (unsigned char)i};
        struct warm_entry entry;
        warm_entry_set(&entry, warm_val(key, sizeof(key)), warm_val(value, 0));
        if (i < n_items) {
            entry.is_decoded = true;
            entry.decoded = items[i];
            entry.item.mv_size = warm_item_size(&items[i]);
        } else {
            entry.item.mv_size = (i - n_items) * WARM_VALUE_KEY_BYTES;
            entry.is_elsewhere = entry.item.mv_size == WARM_VALUE_KEY_BYTES;
        }
        const bool is_added = warm_builder_add(&builder, &entry);
        assert(is_added);
    }
    return block_end();
}

/* Encodes the item of a decoded entry. The caller frees it. */
static MDB_val item_encode(const struct warm_entry *entry)
{
    const MDB_val key = warm_key_plain(&entry->key);
    struct warm_item item;
    const int error = warm_entry_item(entry, &item);
    assert(error == 0);
    if (item.frame != NULL) {
        static const struct warm_dictionaries none;
        struct warm_frame_buffer room;
        (void)warm_frame_whole(&none, &item, &room);
    }
    const MDB_val bytes = {warm_item_size(&item), malloc(warm_item_size(&item))};
    assert(bytes.mv_data != NULL);
    warm_item_encode(&item, &key, bytes.mv_data);
    return bytes;
}

static void round_trip_check(const struct warm_entry *entry)
{
    warm_builder_begin(&builder, 0);
    const bool is_added = warm_builder_add(&builder, entry);
    assert(is_added);
    const struct warm_name name = builder.name;
    const MDB_val data = block_end();
    struct warm_block block;
    struct warm_entry again;
    int error = warm_block_open(&(MDB_val){name.len, (void *)(uintptr_t)name.bytes}, &data, &block);
    assert(error == 0);
    error = warm_block_find(&block, &entry->key, &again);
    assert(error == 0 && again.item.mv_size == entry->item.mv_size);
    const MDB_val before = item_encode(entry), after = item_encode(&again);
    assert(warm_val_compare(&before, &after) == 0);
    free(before.mv_data);
    free(after.mv_data);
    free(data.mv_data);
}

static void block_check(const MDB_val *data)
{
    static struct warm_name name;
    const MDB_val block_name = warm_val("\0\0k", 3);
    struct warm_block first;
    (void)warm_block_is_misnamed(data);
    (void)warm_block_check_set(&block_name, data);
    if (warm_block_open(&block_name, data, &first) != 0) {
        return;
    }
    struct warm_block block = first;
    struct warm_entry entry, found;
    while (!warm_block_is_at_end(&block) && warm_block_next(&block, &name, &entry) == 0) {
        (void)warm_block_find(&first, &entry.key, &found);
        if (entry.is_decoded && entry.item.mv_size <= WARM_WIDE_ITEM_BYTES_MAX) {
            round_trip_check(&entry);
        }
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size > 0 && data[0] % 2 == 1) {
        const MDB_val block = example_make();
        unsigned char *bytes = block.mv_data;
        for (size_t i = 1; i + 1 < size; i += 2) {
            bytes[data[i] % block.mv_size] = data[i + 1];
        }
        block_check(&block);
        free(bytes);
    } else if (size >= WARM_BLOCK_HEADER_BYTES) {
        const MDB_val block = {.mv_size = size, .mv_data = malloc(size)};
        assert(block.mv_data != NULL);
        memcpy(block.mv_data, data, size);
        block_check(&block);
        free(block.mv_data);
    }
    return 0;
}
