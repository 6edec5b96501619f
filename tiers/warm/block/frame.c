/* Takes the head off a zstd frame, and puts it back. See warm/block/frame.h. A head is:
 *
 *   u32       zstd's magic number
 *   u8        descriptor: the sizes of the next two fields, and "single segment"
 *   0 to 4    bytes: id of the dictionary
 *   1, 2 or 4 bytes: length of the value. The field of two bytes counts from 256
 *   3         bytes: length of the block, which is compressed and the last
 */
#include "warm/block/frame.h"

#include "base/bytes.h"
#include "record/packed.h"
#include "warm/row.h"

#include <assert.h>
#include <string.h>
#include <zstd.h>

enum { SINGLE_SEGMENT = 1 << 5, LENGTH_FIELD_SHIFT = 6 };
enum { LAST_COMPRESSED_BLOCK = 1 | 2 << 1, BLOCK_LEN_SHIFT = 3, BLOCK_HEADER_BYTES = 3 };

/* The sizes of the two fields, for each value of their bits in the descriptor. */
static const unsigned char id_bytes[] = {0, 1, 2, 4};
static const unsigned char length_bytes[] = {1, 2, 4};

static unsigned id_field(uint32_t id)
{
    return (id > 0) + (id > UINT8_MAX) + (id > UINT16_MAX);
}

static unsigned length_field(uint32_t value_len)
{
    return (value_len > UINT8_MAX) + (value_len > 256 + UINT16_MAX);
}

static size_t head_len(uint32_t id, uint32_t value_len)
{
    return 4 + 1 + id_bytes[id_field(id)] + length_bytes[length_field(value_len)] +
           BLOCK_HEADER_BYTES;
}

/* Writes the head, and returns its length. Stores of a constant size are much faster, so each of the
 * two fields is written as four bytes. The following fields overwrite what was too much. */
static inline size_t head_put(unsigned char *head, uint32_t id, uint32_t value_len,
                              size_t block_len)
{
    const unsigned id_code = id_field(id), length_code = length_field(value_len);
    bytes_little_endian_put(head, ZSTD_MAGICNUMBER, 4);
    head[4] = (unsigned char)(length_code << LENGTH_FIELD_SHIFT | SINGLE_SEGMENT | id_code);
    size_t n = 5;
    bytes_little_endian_put(head + n, id, 4);
    n += id_bytes[id_code];
    bytes_little_endian_put(head + n, value_len - (length_code == 1 ? 256 : 0), 4);
    n += length_bytes[length_code];
    bytes_little_endian_put(head + n, block_len << BLOCK_LEN_SHIFT | LAST_COMPRESSED_BLOCK,
                            BLOCK_HEADER_BYTES);
    return n + BLOCK_HEADER_BYTES;
}

/* Returns the id by which zstd knows the frame's dictionary, or 0 if the set has no such dictionary. */
static uint32_t dictionary_id(const struct warm_dictionaries *set, const struct warm_item *item)
{
    if (item->dictionary == 0 || item->dictionary > set->n) {
        return 0;
    }
    return ZSTD_getDictID_fromDDict(packed_decompressor(set->readable[item->dictionary - 1]));
}

bool warm_frame_strip(const struct warm_dictionaries *set, struct warm_item *item)
{
    if (item->cold || item->frame == NULL || item->is_headless) {
        return false;
    }
    const uint32_t id = dictionary_id(set, item);
    const size_t n = head_len(id, item->value_len);
    if (item->frame_len <= n || item->frame_len - n > WARM_HEADLESS_BYTES_MAX) {
        return false;
    }
    unsigned char head[WARM_FRAME_HEAD_BYTES_MAX];
    (void)head_put(head, id, item->value_len, item->frame_len - n);
    if (memcmp(head, item->frame, n) != 0) {
        return false;
    }
    item->frame = (const unsigned char *)item->frame + n;
    item->frame_len -= (uint32_t)n;
    item->is_headless = true;
    return true;
}

size_t warm_frame_whole_len(const struct warm_dictionaries *set, const struct warm_item *item)
{
    if (!item->is_headless) {
        return item->frame_len;
    }
    return head_len(dictionary_id(set, item), item->value_len) + item->frame_len;
}

MDB_val warm_frame_whole(const struct warm_dictionaries *set, const struct warm_item *item,
                         struct warm_frame_buffer *buffer)
{
    if (!item->is_headless) {
        return warm_val(item->frame, item->frame_len);
    }
    assert(item->frame_len <= WARM_HEADLESS_BYTES_MAX);
    const size_t n =
        head_put(buffer->bytes, dictionary_id(set, item), item->value_len, item->frame_len);
    memcpy(buffer->bytes + n, item->frame, item->frame_len);
    return warm_val(buffer->bytes, n + item->frame_len);
}
