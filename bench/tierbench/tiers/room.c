/* Estimates the space that keys and values take in memory and on the SSD. On the SSD, small values
 * are packed into blocks of one or more LMDB pages, and a large value has its own pages.
 * tierbench_tiers_test compares these estimates with the engine. */
#include "tierbench/tiers/room.h"

#include "tierbench/load/workload.h"
#include "tiers/tiers.h"

#include <stdlib.h>

/* Bytes that the hot tier's hash table takes for each key; the true number varies from 16 to 20. */
#define BUCKET_BYTES 18
/* Fixed overhead of the hot tier, counted for one shard (partition) of it. The overhead of further
 * shards is negligible. */
#define SHARD_BYTES 3072
/* The index entry of a key that is never requested. Its value stays in a pack with those of its
 * neighbours, so their entries share one pointer. */
#define UNREAD_INDEX_BYTES 13
/* The part of an index entry that points to a cold value. A warm value needs no such pointer. */
#define POINTER_BYTES   6
#define PAGE_BYTES      4096
#define BLOCK_BYTES     4030 /* Bytes of a page that can hold entries */
#define ROW_BYTES       64   /* Overhead of a value that has its own pages */
#define BLOCK_BYTES_MAX 1976 /* Largest value in a block of one page */
#define WIDE_BYTES_MAX  8376 /* Largest value in a block of several pages */

/* Returns the memory that one key and value take in the hot tier, or 0 if out of memory. */
static uint32_t hot_charge(const void *value, uint32_t value_bytes)
{
    const char key[WORKLOAD_KEY_BYTES] = {0};
    const struct tiers_meta meta = {0};
    const struct tiers_record *record =
        tiers_record_make(key, sizeof(key), value, value_bytes, &meta, NULL);

    if (record == NULL) {
        return 0;
    }
    uint32_t charge = record->charge + BUCKET_BYTES;
    tiers_record_release(record);
    return charge;
}

uint32_t *room_hot_charges(const struct source *source)
{
    const size_t bytes_max = source_value_bytes_max(source);
    uint32_t *charges = calloc(bytes_max + 1, sizeof(*charges));
    void *value = calloc(bytes_max, 1);
    bool has_memory = charges != NULL && value != NULL;

    for (uint64_t key = 0; has_memory && key < source->keys; key++) {
        uint32_t bytes = source_value_bytes(source, key);
        if (charges[bytes] == 0) {
            charges[bytes] = hot_charge(value, bytes);
            has_memory = charges[bytes] != 0;
        }
    }
    free(value);
    if (!has_memory) {
        free(charges);
        return NULL;
    }
    return charges;
}

uint64_t room_in_memory(uint64_t hot_bytes, uint64_t policy_bytes)
{
    uint64_t taken = SHARD_BYTES + policy_bytes;

    return hot_bytes > taken ? hot_bytes - taken : 0;
}

uint32_t room_warm_bytes(uint32_t value_bytes)
{
    if (value_bytes <= BLOCK_BYTES_MAX) {
        /* Take the smaller of two estimates. `loose` assumes that each page wastes the space of
         * half a value. `packed` assumes that a page holds as many values of this size as fit. */
        uint32_t loose =
            (value_bytes - POINTER_BYTES) * PAGE_BYTES / (PAGE_BYTES - value_bytes / 2);
        uint32_t in_page = BLOCK_BYTES / (value_bytes + ROOM_INDEX_BYTES - POINTER_BYTES);
        uint32_t packed = PAGE_BYTES / in_page - ROOM_INDEX_BYTES;
        uint32_t bytes = loose < packed ? loose : packed;
        return bytes + bytes / 20; /* Add 5 % for obsolete entries and for LMDB's B-tree pages */
    }
    uint32_t row = ((value_bytes + ROW_BYTES) / PAGE_BYTES + 1) * PAGE_BYTES;

    return value_bytes > WIDE_BYTES_MAX || row <= value_bytes + value_bytes / 5
               ? row
               : value_bytes + value_bytes / 10;
}

uint64_t room_index_bytes(uint64_t requested_keys, uint64_t unread_keys)
{
    return requested_keys * ROOM_INDEX_BYTES + unread_keys * UNREAD_INDEX_BYTES;
}

uint64_t room_for_values(uint64_t warm_bytes, uint64_t index_bytes, bool is_demoting)
{
    uint64_t index_max = warm_bytes / 4 * 3;

    return warm_bytes - (is_demoting ? warm_bytes / 16 : 0) -
           (index_bytes < index_max ? index_bytes : index_max);
}

uint64_t room_budget_for(uint64_t room, uint64_t index_bytes)
{
    uint64_t with_whole_index = (room + index_bytes) / 15 * 16;
    uint64_t with_index_max = room / 3 * 16;

    return with_whole_index < with_index_max ? with_whole_index : with_index_max;
}
