/* Checks UTF-8 in texts that come from outside. No I/O. */
#ifndef TIERKV_BASE_UTF8_H
#define TIERKV_BASE_UTF8_H

#include <stddef.h>
#include <stdint.h>

/* Returns the number of bytes that a code point takes in UTF-8. */
static inline size_t utf8_encoded_length(uint32_t character)
{
    if (character < 0x80) {
        return 1;
    }
    if (character < 0x800) {
        return 2;
    }
    return character < 0x10000 ? 3 : 4;
}

/* Returns the length of the well-formed sequence at the start of a NUL-terminated text, or 0 if
 * there is none. For the NUL itself it returns 1. */
size_t utf8_length(const unsigned char *text);

/* Returns the length of the longest well-formed part at the start of `n` bytes. */
size_t utf8_prefix(const char *bytes, size_t n);

/* Returns the length of the byte-order mark at the start of `n` bytes, or 0 if there is none. */
size_t utf8_mark_bytes(const void *bytes, size_t n);

/* Replaces each of the `n` bytes that is not part of a well-formed sequence by a question mark. */
void utf8_repair(char *bytes, size_t n);

/* Whether a text starts with a control character, which could move a terminal's cursor: U+0001 to
 * U+001F, or U+007F to U+009F. Also true for the NUL. */
bool utf8_is_control(const unsigned char *text);

#endif
