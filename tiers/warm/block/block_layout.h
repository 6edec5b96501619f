/* What all formats of blocks have in common. See warm/block/block.h.
 *
 *   u64     check: XXH3-64 of the next 6 bytes and the directory. Its seed is the XXH3-64 of the
 *           name plus the size of the block
 *   4 bytes that depend on the format
 *   u16     in an item block, the bytes of the directory. 0 marks a column block
 *   the *directory*: the keys, and whatever else the check covers
 *   the *body*: items or values, which have their own checksums or digests
 *   zeros, if the block is *padded*
 */
#ifndef TIERS_WARM_BLOCK_BLOCK_LAYOUT_H
#define TIERS_WARM_BLOCK_BLOCK_LAYOUT_H

#include "warm/block/entry.h"

/* The most data that LMDB stores on one page of 4 KiB. For a block of this size, LMDB never has to
 * search for adjacent free pages. */
#define WARM_BLOCK_BYTES_MAX  4080
#define WARM_BLOCK_PAGE_BYTES 4096
#define WARM_WIDE_BYTES_MAX   (WARM_BLOCK_BYTES_MAX + 7 * WARM_BLOCK_PAGE_BYTES)
/* LMDB gives a row of this size a page of its own. So a block that is padded to this size survives
 * damage to its leaf page. */
#define WARM_BLOCK_PADDED_BYTES 2048
/* The largest item that needs no wide block. A larger item goes into one, or into the tree "values".
 */
#define WARM_BLOCK_ITEM_BYTES_MAX 2000
/* The largest item in a wide block: enough for a value of 8 KiB. */
#define WARM_WIDE_ITEM_BYTES_MAX 8400

enum { WARM_BLOCK_FORMAT_AT = 8, WARM_BLOCK_MARK_AT = 12, WARM_BLOCK_HEADER_BYTES = 14 };

/* The key of an entry as a directory stores it: `shared` bytes of the previous key, and then `rest`.
 */
struct warm_block_key {
    size_t shared;
    const unsigned char *rest;
    size_t rest_len;
};

/* The size of a block that is being built. */
struct warm_block_fill {
    size_t directory_bytes, body_bytes;
};

/* Whether a block may grow from `before` to `after`, with a name of this length. `is_wide` says that
 * it then has an item above WARM_BLOCK_ITEM_BYTES_MAX. An empty block accepts any entry. */
bool warm_block_has_room(struct warm_block_fill before, struct warm_block_fill after,
                         size_t name_len, bool is_wide);

#endif
