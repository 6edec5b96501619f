/* Writes blocks of 64 bytes as parts of JSON strings: escapes quotes, backslashes and control
 * characters, and copies everything else. No I/O. */
#ifndef TIERKV_DOCUMENT_JSON_BLOCKS_H
#define TIERKV_DOCUMENT_JSON_BLOCKS_H

#include "base/simd/byte_block.h"

/* The functions may read this many bytes past the end of a block, and write this many past the end
 * of their output. */
#define JSON_BLOCK_BEYOND 16

static inline uint64_t json_block_quotes(const unsigned char *block)
{
    return byte_block_equal(block, '"') | byte_block_equal(block, '\\');
}

/* Returns a mask of the block's control characters, including DEL. */
static inline uint64_t json_block_controls(const unsigned char *block)
{
    return ~byte_block_from(block, 0x20) | byte_block_equal(block, 0x7f);
}

/* Escapes up to `n` blocks into *out, and advances *out. Stops before a block if *out is beyond
 * `limit`. Returns the number of blocks written. */
size_t json_blocks_write(char **out, const char *limit, const unsigned char *blocks, size_t n);
/* The portable version of json_blocks_write(), which needs no SSSE3. */
size_t json_blocks_write_anywhere(char **out, const char *limit, const unsigned char *blocks,
                                  size_t n);

/* A fast path that checks and escapes ASCII text in one pass. `out` must have room for 2 * (n +
 * JSON_BLOCK_BEYOND) bytes. Returns the end of the output. Returns NULL if the caller must use the
 * general path: the text is not ASCII, needs a \u escape or has fewer than 8 bytes, or the
 * processor lacks SSSE3. */
char *json_ascii_write(char *out, const unsigned char *bytes, size_t n);

#endif
