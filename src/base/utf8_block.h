/* Checks UTF-8 in blocks of 64 bytes, for callers that already read the text in blocks. No I/O. */
#ifndef TIERKV_BASE_UTF8_BLOCK_H
#define TIERKV_BASE_UTF8_BLOCK_H

#include "base/byte_block.h"

#include <stdbool.h>

/* What the bytes so far demand of the next block. All zeros at the start and after a complete
 * character. */
struct utf8_block {
    uint64_t continuations; /* Bytes that must be continuation bytes */
    unsigned char last;     /* Last byte of the block before */
};

/* Checks the second byte of sequences that begin with `first`. It must be at least `limit` if
 * `must_reach` is set, else below it (RFC 3629, table in section 4). Returns the violations. */
static inline uint64_t utf8_block_second(const struct utf8_block *check, const unsigned char *at,
                                         unsigned char first, unsigned char limit, bool must_reach)
{
    uint64_t second = byte_block_equal(at, first) << 1 | (check->last == first);
    uint64_t reaching = byte_block_from(at, limit);

    return second & (must_reach ? ~reaching : reaching);
}

/* Whether the block continues the well-formed text. Its last character may be incomplete. After the
 * last block `continuations` must be 0. */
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
        if (byte_block_from(at, 0xf5) != 0) { /* Most binary data ends here */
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
