/* Decides when a block is full, whatever its format. See warm/block/block_layout.h. */
#include "warm/block/block_layout.h"

/* A wide block ends when the unused rest of its last page is at most the block's size divided by
 * this number. */
#define WIDE_REST_DIVISOR 6

/* Returns the largest size of a block of one page. A long name is stored before its block, in the
 * same row (warm/long_keys.h). If the name takes at most a quarter of the page, the block leaves
 * room for it. */
static size_t size_max(size_t name_len)
{
    return warm_key_is_long(name_len) && name_len <= WARM_BLOCK_BYTES_MAX / 4
               ? WARM_BLOCK_BYTES_MAX - WARM_NUMBER_ROW_BYTES - name_len
               : WARM_BLOCK_BYTES_MAX;
}

static size_t size_of(struct warm_block_fill fill)
{
    return WARM_BLOCK_HEADER_BYTES + fill.directory_bytes + fill.body_bytes;
}

bool warm_block_has_room(struct warm_block_fill before, struct warm_block_fill after,
                         size_t name_len, bool is_wide)
{
    if (before.directory_bytes == 0) {
        return true;
    }
    const size_t first_page = size_max(name_len);
    if (!is_wide) {
        return size_of(after) <= first_page;
    }
    if (WARM_BLOCK_HEADER_BYTES + after.directory_bytes > first_page ||
        size_of(after) > first_page + (WARM_WIDE_BYTES_MAX - WARM_BLOCK_BYTES_MAX)) {
        return false;
    }
    const size_t size = size_of(before);
    const size_t rest = size <= first_page ? first_page - size
                                           : (WARM_BLOCK_PAGE_BYTES - 1) -
                                                 (size - first_page - 1) % WARM_BLOCK_PAGE_BYTES;
    return size_of(after) <= size + rest || rest > size / WIDE_REST_DIVISOR;
}
