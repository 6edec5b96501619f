/* Writes blocks of 64 bytes as parts of JSON texts: escapes quotes, backslashes and control
 * characters, and copies everything else. No I/O. */
#ifndef TIERKV_BASE_JSON_BLOCKS_H
#define TIERKV_BASE_JSON_BLOCKS_H

#include "base/byte_block.h"

#define JSON_BLOCK_BEYOND 16 /* Bytes after a block that may be read and written */

static inline uint64_t json_block_quotes(const unsigned char *block)
{
    return byte_block_equal(block, '"') | byte_block_equal(block, '\\');
}

/* DEL counts as a control character. */
static inline uint64_t json_block_controls(const unsigned char *block)
{
    return ~byte_block_from(block, 0x20) | byte_block_equal(block, 0x7f);
}

/* Writes up to `n` blocks to *out, and moves *out to their end. Begins no block after `limit`.
 * Returns the number of blocks written. */
size_t json_blocks_write(char **out, const char *limit, const unsigned char *blocks, size_t n);
/* The same for every processor, without newer instructions. */
size_t json_blocks_write_anywhere(char **out, const char *limit, const unsigned char *blocks,
                                  size_t n);

/* Checks and writes a text in one pass, into room for 2 * (n + JSON_BLOCK_BEYOND) bytes. Returns the end. NULL: it needs
 * the general way, as all text does that is not ASCII or has an escape of six bytes. */
char *json_ascii_write(char *out, const unsigned char *bytes, size_t n);

#endif
