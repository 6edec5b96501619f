/* Measures and writes JSON strings, and writes integers. See text.h. Strings are processed in
 * blocks of 64 bytes. A bit mask for each block marks the bytes that must be escaped. */
#include "document/json/text.h"

#include "base/simd/utf8_block.h"
#include "document/json/blocks.h"

#include <stdckdint.h>
#include <string.h>

static_assert(JSON_PART_BYTES >= JSON_ESCAPE_BYTES * BYTE_BLOCK + JSON_BLOCK_BEYOND,
              "room for any block");
static_assert(JSON_SLACK_BYTES >= BYTE_BLOCK + JSON_BLOCK_BEYOND,
              "blanks behind a text, and what is written beyond");

/* Returns a mask of the block's control characters that have a short escape: \b \t \n \f \r. */
static uint64_t short_escape_mask(const unsigned char *block)
{
    return byte_block_from(block, '\b') & ~byte_block_from(block, '\r' + 1) &
           ~byte_block_equal(block, '\v');
}

/* The number of bytes that escaping adds to a block. */
static size_t added_bytes(const unsigned char *block)
{
    uint64_t control = json_block_controls(block), letter;
    size_t added = (size_t)__builtin_popcountll(json_block_quotes(block));

    if (control != 0) {
        letter = short_escape_mask(block);
        added += (size_t)__builtin_popcountll(letter) +
                 5 * (size_t)__builtin_popcountll(control & ~letter);
    }
    return added;
}

/* Fills an incomplete block with blanks, which need no escape. */
static const unsigned char *padded(unsigned char block[static BYTE_BLOCK], const char *bytes,
                                   size_t n)
{
    memset(block, ' ', BYTE_BLOCK);
    memcpy(block, bytes, n);
    return block;
}

/* Returns whether none of the word's 8 bytes is special. Each term sets the top bit of a byte of
 * its kind. A carry or a borrow leaves only a byte that is special itself. */
static bool word_is_plain(uint64_t word)
{
    const uint64_t below_blank = word - BYTE_BLOCK_EACH(' ');
    const uint64_t above_tilde = word | (word + BYTE_BLOCK_EACH(1));
    const uint64_t quote = (word ^ BYTE_BLOCK_EACH('"')) - BYTE_BLOCK_EACH(1);
    const uint64_t backslash = (word ^ BYTE_BLOCK_EACH('\\')) - BYTE_BLOCK_EACH(1);

    return ((below_blank | above_tilde | quote | backslash) & BYTE_BLOCK_EACH(0x80)) == 0;
}

bool json_text_is_short_and_plain(const char *bytes, size_t n)
{
    const unsigned char *at = (const unsigned char *)bytes;

    if (n > JSON_SHORT_BYTES_MAX) {
        return false;
    }
    if (n < 8) {
        uint64_t word = BYTE_BLOCK_EACH(' ');
        for (size_t i = 0; i < n; i++) {
            word = word << 8 | at[i];
        }
        return word_is_plain(word);
    }
    for (size_t i = 0; i < n - 8; i += 8) {
        if (!word_is_plain(byte_block_word(at + i))) {
            return false;
        }
    }
    return word_is_plain(byte_block_word(at + n - 8));
}

bool json_text_measure(const char *bytes, size_t n, size_t *ret_size)
{
    if (json_text_is_short_and_plain(bytes, n)) {
        *ret_size = n;
        return true;
    }
    struct utf8_block check = {0};
    unsigned char last[BYTE_BLOCK];
    size_t size = n;

    for (; n > 0; n -= n < BYTE_BLOCK ? n : BYTE_BLOCK, bytes += BYTE_BLOCK) {
        const unsigned char *block = (const unsigned char *)bytes;
        if (n < BYTE_BLOCK) {
            block = padded(last, bytes, n);
        }
        if (!utf8_block_fits(&check, block)) {
            return false;
        }
        size += added_bytes(block);
    }
    *ret_size = size;
    return check.continuations == 0;
}

size_t json_text_fill(char *out, size_t capacity, const char **bytes, size_t *n)
{
    unsigned char last[BYTE_BLOCK + JSON_BLOCK_BEYOND] = {0};
    char *end = out;
    const char *limit = out + (capacity - JSON_PART_BYTES);

    if (*n > JSON_BLOCK_BEYOND) {
        size_t blocks = (*n - JSON_BLOCK_BEYOND) / BYTE_BLOCK;
        size_t done = json_blocks_write(&end, limit, (const unsigned char *)*bytes, blocks);
        *bytes += done * BYTE_BLOCK;
        *n -= done * BYTE_BLOCK;
        if (done < blocks) {
            return (size_t)(end - out);
        }
    }
    while (*n > 0 && end <= limit) {
        size_t part = *n < BYTE_BLOCK ? *n : BYTE_BLOCK;
        json_blocks_write(&end, limit, padded(last, *bytes, part), 1);
        end -= BYTE_BLOCK - part;
        *bytes += part;
        *n -= part;
    }
    return (size_t)(end - out);
}

char *json_text_write(char *out, const char *bytes, size_t n)
{
    return out + json_text_fill(out, n * JSON_ESCAPE_BYTES + JSON_PART_BYTES, &bytes, &n);
}

#define TENS(a) a "0" a "1" a "2" a "3" a "4" a "5" a "6" a "7" a "8" a "9"

char *json_number_write(char *out, uint64_t number)
{
    static const char pairs[] = TENS("0") TENS("1") TENS("2") TENS("3") TENS("4") TENS("5")
        TENS("6") TENS("7") TENS("8") TENS("9");
    char *end = out + 1;

    for (uint64_t power = 1, tenth = number / 10; power <= tenth; power *= 10) {
        end++;
    }
    for (char *at = end; number >= 10; number /= 100) {
        at -= 2;
        memcpy(at, pairs + 2 * (number % 100), 2);
    }
    if ((end - out) % 2 != 0) {
        *out = (char)('0' + number);
    }
    return end;
}

bool json_number_read(const char *text, size_t n, uint64_t *ret_number)
{
    uint64_t number = 0;

    if (n == 0) {
        return false;
    }
    for (size_t i = 0; i < n; i++) {
        const unsigned digit = (unsigned char)text[i] - (unsigned)'0';
        if (digit > 9 || ckd_mul(&number, number, 10) || ckd_add(&number, number, digit)) {
            return false;
        }
    }
    *ret_number = number;
    return true;
}
