/* Validates and repairs UTF-8. Long texts are checked in blocks of 64 bytes, and the remainder
 * character by character. See utf8.h. */
#include "base/utf8.h"

#include "base/simd/utf8_block.h"
#include "base/text.h"

/* Returns the length of the well-formed sequence at `at`, or 0 if there is none (RFC 3629, table in
 * section 4). Reads nothing after the first invalid byte. */
static size_t sequence_length(const unsigned char *at, size_t left)
{
    unsigned char low = 0x80, high = 0xbf;
    size_t n;

    if (at[0] < 0x80) {
        return 1;
    }
    if (at[0] >= 0xc2 && at[0] <= 0xdf) {
        n = 2;
    } else if (at[0] >= 0xe0 && at[0] <= 0xef) {
        n = 3;
    } else if (at[0] >= 0xf0 && at[0] <= 0xf4) {
        n = 4;
    } else {
        return 0;
    }
    if (at[0] == 0xe0) {
        low = 0xa0;
    } else if (at[0] == 0xed) {
        high = 0x9f;
    } else if (at[0] == 0xf0) {
        low = 0x90;
    } else if (at[0] == 0xf4) {
        high = 0x8f;
    }
    if (left < n || at[1] < low || at[1] > high) {
        return 0;
    }
    for (size_t i = 2; i < n; i++) {
        if (at[i] < 0x80 || at[i] > 0xbf) {
            return 0;
        }
    }
    return n;
}

size_t utf8_length(const unsigned char *text)
{
    /* This cannot read past the NUL, because a NUL is not a valid continuation byte. */
    return sequence_length(text, 4);
}

void utf8_repair(char *bytes, size_t n)
{
    for (size_t at = utf8_prefix(bytes, n); at < n; at += utf8_prefix(bytes + at, n - at)) {
        bytes[at] = '?';
    }
}

bool utf8_is_control(const unsigned char *text)
{
    return text[0] < 0x20 || text[0] == 0x7f || (text[0] == 0xc2 && text[1] < 0xa0);
}

/* Validates whole blocks of 64 bytes until one is invalid. Returns the length of a valid prefix
 * that ends at a character boundary. */
static size_t blocks_length(const unsigned char *bytes, size_t n)
{
    struct utf8_block check = {0};
    size_t length = 0, begin;

    while (n - length >= BYTE_BLOCK && utf8_block_fits(&check, bytes + length)) {
        length += BYTE_BLOCK;
    }
    /* The last character may continue beyond the checked blocks. So step back three bytes, and then
     * advance to the start of a character. */
    begin = length > 3 ? length - 3 : 0;
    while (begin < length && (bytes[begin] & 0xc0) == 0x80) {
        begin++;
    }
    return begin;
}

size_t utf8_prefix(const char *bytes, size_t n)
{
    const unsigned char *begin = (const unsigned char *)bytes;
    size_t at = blocks_length(begin, n), length = 1;

    while (at < n && length > 0) {
        length = sequence_length(begin + at, n - at);
        at += length;
    }
    return at;
}

size_t utf8_mark_bytes(const void *bytes, size_t n)
{
    return text_begins(bytes, n, "\xef\xbb\xbf") ? 3 : 0;
}
