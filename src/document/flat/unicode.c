/* Converts Latin-1 and \uXXXX escapes to UTF-8, and back to escapes. See unicode.h. We do not use
 * iconv, because it loads modules at run time, which small container images lack. */
#include "document/flat/unicode.h"

#include "base/number.h"
#include "base/plain_text.h"
#include "base/utf8.h"

#include <stdio.h>
#include <string.h>

#define NO_CHARACTER UINT32_MAX

static bool is_high_surrogate(uint32_t unit)
{
    return unit >= 0xd800 && unit < 0xdc00;
}

static uint32_t surrogates_join(uint32_t high, uint32_t low)
{
    return low >= 0xdc00 && low < 0xe000 ? 0x10000 + ((high - 0xd800) << 10) + (low - 0xdc00)
                                         : NO_CHARACTER;
}

/* Appends a code point as UTF-8. Returns false for a surrogate, or a value above U+10FFFF. */
static bool character_add(struct text *out, uint32_t character)
{
    static const unsigned char leads[] = {0, 0, 0xc0, 0xe0, 0xf0};
    const size_t n = utf8_encoded_length(character);
    char bytes[4];

    if (character > 0x10ffff || (character >= 0xd800 && character < 0xe000)) {
        return false;
    }
    for (size_t i = n - 1; i > 0; i--, character >>= 6) {
        bytes[i] = (char)(0x80 | (character & 0x3f));
    }
    bytes[0] = (char)(leads[n] | character);
    text_add(out, bytes, n);
    return true;
}

/* Converts Latin-1 to UTF-8. Reads the bytes 0x80 to 0x9f as Windows-1252, which has printable
 * characters there. In Latin-1 they are control characters that nobody types. */
static void decode_latin1(const char *bytes, size_t n, struct text *out)
{
    static const uint16_t windows_1252[] = u"€\x81‚ƒ„…†‡ˆ‰Š‹Œ\x8dŽ\x8f\x90‘’“”•–—˜™š›œ\x9džŸ";

    for (size_t i = 0; i < n; i++) {
        const unsigned char byte = (unsigned char)bytes[i];
        character_add(out, byte >= 0x80 && byte < 0xa0 ? windows_1252[byte - 0x80] : byte);
    }
}

/* Whether bytes that are not UTF-8 can be Latin-1. They cannot if they have a NUL, or a multi-byte
 * sequence of UTF-8. */
static bool is_latin1(const char *bytes, size_t n)
{
    const unsigned char *byte = (const unsigned char *)bytes;

    for (size_t i = 0; i < n; i++) {
        if (byte[i] == 0 || (byte[i] >= 0x80 && utf8_prefix(bytes + i, number_min(n - i, 4)) > 0)) {
            return false;
        }
    }
    return true;
}

bool unicode_decode(const char *bytes, size_t n, bool may_be_latin1, struct text *out,
                    struct settings_format_error *error)
{
    const size_t mark = utf8_mark_bytes(bytes, n);
    struct plain_text_place place;

    if (text_begins(bytes, n, "\xff\xfe") || text_begins(bytes, n, "\xfe\xff")) {
        syntax_fail(error, 1,
                    "this is not UTF-8 but UTF-16; convert it with iconv -f UTF-16 -t UTF-8");
        error->column = 1;
        return false;
    }
    if (!plain_text_check(bytes, n, &place)) {
        if (!may_be_latin1 || !is_latin1(bytes, n)) {
            return syntax_fail_encoding(error, place);
        }
        decode_latin1(bytes, n, out);
    } else if (n > mark) {
        text_add(out, bytes + mark, n - mark);
    }
    char *end = text_room(out, 1);
    if (end == NULL) {
        return syntax_fail_memory(error);
    }
    *end = '\0';
    return true;
}

uint32_t unicode_next(const char **at)
{
    const size_t n = utf8_length((const unsigned char *)*at);
    const uint32_t character = plain_text_code_point(*at, n);

    *at += n;
    return character;
}

static uint32_t hex_unit_read(struct syntax_cursor *cursor)
{
    uint32_t unit = 0;

    for (int i = 0; i < 4; i++, cursor->at++) {
        const int digit = number_of_hex_digit(*cursor->at);
        if (digit < 0) {
            return NO_CHARACTER;
        }
        unit = unit << 4 | (uint32_t)digit;
    }
    return unit;
}

bool unicode_unescape(struct syntax_cursor *cursor, struct text *out)
{
    uint32_t character = hex_unit_read(cursor);

    if (is_high_surrogate(character) && syntax_take(cursor, "\\u")) {
        character = surrogates_join(character, hex_unit_read(cursor));
    }
    return character_add(out, character) ||
           syntax_fail_at(
               cursor,
               "\\u needs the four hexadecimal digits of a character; write a backslash as \\\\");
}

void unicode_escape(struct text *out, uint32_t character)
{
    char code[sizeof("\\uXXXX")];

    if (character > 0xffff) {
        unicode_escape(out, 0xd800 + ((character - 0x10000) >> 10));
        character = 0xdc00 + (character & 0x3ff);
    }
    snprintf(code, sizeof(code), "\\u%04X", character);
    switch (character) {
    case '\n':
        text_add_string(out, "\\n");
        break;
    case '\r':
        text_add_string(out, "\\r");
        break;
    case '\t':
        text_add_string(out, "\\t");
        break;
    default:
        text_add_string(out, code);
    }
}
