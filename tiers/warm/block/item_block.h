/* An *item block* stores whole encoded items (warm/block/item.h). It is the format of blocks up to release
 * 0.8.0, and is only read. Does no I/O.
 *
 * In the frame of warm/block/block_layout.h, it has:
 *
 *   u32     sum of bytes 1 to 4 of each item, which hold the item's own checksum
 *   the directory, for each entry:
 *     varint  bytes that the key shares with the previous key
 *     varint  bytes of the rest of the key
 *             the rest of the key
 *     varint  4 * bytes of the item, up to 8191, + 2 * is_first + is_elsewhere
 *     varint  only after 8191: further bytes of the item
 *             if is_elsewhere: the key of the item's row, which has no checksum of its own
 *   the body: the other items, in the same order
 *
 * Here a varint has one byte of 7 bits, or two bytes of 7 and 8 bits.
 */
#ifndef TIERS_WARM_BLOCK_ITEM_BLOCK_H
#define TIERS_WARM_BLOCK_ITEM_BLOCK_H

#include "warm/block/block_layout.h"

/* The unread rest of an item block. */
struct warm_item_block {
    const unsigned char *at, *directory_end;
    const unsigned char *item, *end;
};

/* One entry of the directory. */
struct warm_item_line {
    struct warm_block_key key;
    const unsigned char *item;
    size_t item_len;
    unsigned flags;
};

enum { WARM_ITEM_IS_ELSEWHERE = 1, WARM_ITEM_IS_FIRST = 2, WARM_ITEM_FLAG_BITS = 2 };
#define WARM_ITEM_LEN_SPLIT 8191 /* An item of this length or more needs a second varint */

/* Reads a varint, and advances *at. If the varint would cross `end`, returns UINT32_MAX, which
 * fails every later bounds check. */
static inline size_t warm_item_length_get(const unsigned char **at, const unsigned char *end)
{
    if (*at < end && **at < 0x80) {
        return *(*at)++;
    }
    if (end - *at < 2) {
        return UINT32_MAX;
    }
    *at += 2;
    return ((*at)[-2] & 0x7fu) | (size_t)(*at)[-1] << 7;
}

/* Decodes the next entry of the directory, and advances the block. Returns false if a length is out
 * of bounds. */
__attribute__((always_inline)) static inline bool warm_item_line_get(struct warm_item_block *block,
                                                                     struct warm_item_line *line)
{
    line->key.shared = warm_item_length_get(&block->at, block->directory_end);
    line->key.rest_len = warm_item_length_get(&block->at, block->directory_end);
    line->key.rest = block->at;
    if (line->key.rest_len > (size_t)(block->directory_end - block->at)) {
        return false;
    }
    block->at += line->key.rest_len;
    const size_t flagged_len = warm_item_length_get(&block->at, block->directory_end);
    size_t item_len = flagged_len >> WARM_ITEM_FLAG_BITS;
    if (__builtin_expect(item_len == WARM_ITEM_LEN_SPLIT, 0)) {
        item_len += warm_item_length_get(&block->at, block->directory_end);
    }
    line->item_len = item_len;
    line->flags = (unsigned)flagged_len;
    if ((flagged_len & WARM_ITEM_IS_ELSEWHERE) != 0) {
        line->item = block->at;
        if (item_len > (size_t)(block->directory_end - block->at)) {
            return false;
        }
        block->at += item_len;
        return true;
    }
    line->item = block->item;
    if (item_len > (size_t)(block->end - block->item)) {
        return false;
    }
    block->item += item_len;
    return true;
}

/* Sets all of an entry but its key. */
static inline void warm_item_line_entry(const struct warm_item_line *line,
                                        struct warm_entry *ret_entry)
{
    warm_entry_set(ret_entry, (MDB_val){0}, warm_val(line->item, line->item_len));
    ret_entry->is_elsewhere = (line->flags & WARM_ITEM_IS_ELSEWHERE) != 0;
    ret_entry->is_first = (line->flags & WARM_ITEM_IS_FIRST) != 0;
}

#endif
