/* See room.h. tierbench_tiers_test compares these figures with the engine's. */
#include "tierbench/tiers/room.h"

#include "tierbench/load/workload.h"
#include "tiers/tiers.h"

#define RECORD_BYTES    96 /* A record's head, its part of the buckets, and the allocator's share */
#define POINTER_BYTES   8  /* Of a cold key; a value takes their place */
#define PAGE_BYTES      4096
#define BLOCK_BYTES     4066 /* Of a page, for entries */
#define ROW_BYTES       64   /* Beside a value with pages of its own */
#define BLOCK_BYTES_MAX 1976 /* Of a value in a block of one page */
#define WIDE_BYTES_MAX  8376 /* Of a value in a wide block */

uint32_t room_hot_bytes(uint32_t value_bytes)
{
    return RECORD_BYTES + WORKLOAD_KEY_BYTES + value_bytes +
           (uint32_t)sizeof(struct tiers_record_tail);
}

uint32_t room_warm_bytes(uint32_t value_bytes)
{
    if (value_bytes <= BLOCK_BYTES_MAX) {
        /* A page ends with half a value of free space, or with less if such values fill it well. */
        uint32_t loose =
            (value_bytes - POINTER_BYTES) * PAGE_BYTES / (PAGE_BYTES - value_bytes / 2);
        uint32_t in_page = BLOCK_BYTES / (value_bytes + ROOM_INDEX_BYTES - POINTER_BYTES);
        uint32_t packed = PAGE_BYTES / in_page - ROOM_INDEX_BYTES;
        uint32_t bytes = loose < packed ? loose : packed;
        return bytes + bytes / 20; /* Garbage, and LMDB's tree */
    }
    uint32_t row = ((value_bytes + ROW_BYTES) / PAGE_BYTES + 1) * PAGE_BYTES;

    return value_bytes > WIDE_BYTES_MAX || row <= value_bytes + value_bytes / 5
               ? row
               : value_bytes + value_bytes / 10;
}

uint64_t room_for_values(uint64_t warm_bytes, uint64_t keys, bool is_demoting)
{
    uint64_t index = keys * ROOM_INDEX_BYTES, index_max = warm_bytes / 4 * 3;

    return warm_bytes - (is_demoting ? warm_bytes / 16 : 0) -
           (index < index_max ? index : index_max);
}
