/* Checks UTF-8 in blocks of 64 bytes, for callers that already read the text in blocks. No I/O. */
#ifndef TIERKV_BASE_SIMD_UTF8_BLOCK_H
#define TIERKV_BASE_SIMD_UTF8_BLOCK_H

#include "base/simd/byte_block.h"

/* The state that the check carries from one block to the next. All zeros is the right state at the
 * start of a text, and after any complete character. */
struct utf8_block {
    uint64_t continuations; /* Mask of the next block's bytes that must be continuation bytes */
    unsigned char last;     /* The last byte of the previous block */
};

/* Checks the second byte of each sequence that begins with `first`. That byte must be at least
 * `limit` if `must_reach` is set, and otherwise below `limit` (RFC 3629, table in section 4).
 * Returns a mask of the invalid bytes. */
static inline uint64_t utf8_block_second(const struct utf8_block *check, const unsigned char *at,
                                         unsigned char first, unsigned char limit, bool must_reach)
{
    uint64_t second = byte_block_equal(at, first) << 1 | (check->last == first);
    uint64_t reaching = byte_block_from(at, limit);

    return second & (must_reach ? ~reaching : reaching);
}

/* Checks the next block, and returns whether the text is still valid UTF-8. The block's last
 * character may be incomplete. After the last block, the caller must check that `continuations` is
 * 0. */
static inline bool utf8_block_fits(struct utf8_block *check, const unsigned char *at)
{
    uint64_t high = byte_block_from(at, 0x80), lead, lead3, lead4 = 0, bad = 0, wanted;

    if ((high | check->continuations) == 0) {
        check->last = 0;
        return true;
    }
    lead = byte_block_from(at, 0xc0);
    lead3 = byte_block_from(at, 0xe0);
    if ((lead3 | (check->last >= 0xe0)) != 0) {
        if (byte_block_from(at, 0xf5) != 0) {
            /* Bytes from 0xf5 up never occur in UTF-8. This rejects most binary data early. */
            return false;
        }
        lead4 = byte_block_from(at, 0xf0);
        bad = utf8_block_second(check, at, 0xe0, 0xa0, true) |
              utf8_block_second(check, at, 0xed, 0xa0, false) |
              utf8_block_second(check, at, 0xf0, 0x90, true) |
              utf8_block_second(check, at, 0xf4, 0x90, false);
    }
    bad |= lead & ~byte_block_from(at, 0xc2);
    wanted = lead << 1 | lead3 << 2 | lead4 << 3 | check->continuations;
    check->continuations = lead >> 63 | lead3 >> 62 | lead4 >> 61;
    check->last = at[BYTE_BLOCK - 1];
    return (bad | (wanted ^ (high & ~lead))) == 0;
}

#endif
