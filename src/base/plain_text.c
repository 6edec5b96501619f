/* Checks plain text, and describes a place in it for an error message. See plain_text.h. */
#include "base/plain_text.h"

#include "base/utf8.h"

#include <stdio.h>
#include <string.h>

#define CHARACTER_BYTES_MAX 4
#define VISIBLE_BEGIN       " (at '"

struct plain_text_place plain_text_place(const char *text, size_t n, size_t at)
{
    struct plain_text_place place = {1, 1};

    for (size_t i = utf8_mark_bytes(text, n); i < at; i++) {
        const bool ends_line =
            text[i] == '\n' || (text[i] == '\r' && (i + 1 == n || text[i + 1] != '\n'));
        if (ends_line) {
            place = (struct plain_text_place){place.line + 1, 1};
        } else if (((unsigned char)text[i] & 0xc0) != 0x80) {
            place.column++;
        }
    }
    return place;
}

bool plain_text_check(const char *bytes, size_t n, struct plain_text_place *ret_place)
{
    const size_t n_good = n > 0 ? utf8_prefix(bytes, strnlen(bytes, n)) : 0;

    if (n_good < n) {
        *ret_place = plain_text_place(bytes, n, n_good);
    }
    return n_good == n;
}

uint32_t plain_text_code_point(const char *sequence, size_t n)
{
    const unsigned char *bytes = (const unsigned char *)sequence;
    uint32_t character = n == 1 ? bytes[0] : bytes[0] & (0x7fU >> n);

    for (size_t i = 1; i < n; i++) {
        character = character << 6 | (bytes[i] & 0x3fU);
    }
    return character;
}

bool plain_text_is_misleading(uint32_t character)
{
    return character < 0x20 || (character >= 0x7f && character < 0xa0) ||
           (character >= 0x2028 && character <= 0x202e) ||
           (character >= 0x2066 && character <= 0x2069);
}

/* Control characters, spaces, and characters that only join, separate or direct others. */
static bool is_invisible(uint32_t character)
{
    static const uint32_t ranges[][2] = {
        {0x0000, 0x0020}, {0x007f, 0x00a0}, {0x00ad, 0x00ad},   {0x061c, 0x061c},
        {0x2000, 0x200f}, {0x2028, 0x202f}, {0x205f, 0x206f},   {0x3000, 0x3000},
        {0xfe00, 0xfe0f}, {0xfeff, 0xfeff}, {0xe0000, 0xe01ef},
    };

    for (size_t i = 0; i < sizeof(ranges) / sizeof(ranges[0]); i++) {
        if (character >= ranges[i][0] && character <= ranges[i][1]) {
            return true;
        }
    }
    return false;
}

void plain_text_character_append(char *message, size_t size, const char *text, size_t n)
{
    if (utf8_prefix(text, n < CHARACTER_BYTES_MAX ? n : CHARACTER_BYTES_MAX) == 0) {
        return;
    }
    const size_t length = strlen(message);
    const size_t n_bytes = utf8_length((const unsigned char *)text);
    const uint32_t character = plain_text_code_point(text, n_bytes);
    if (is_invisible(character)) {
        snprintf(message + length, size - length, " (at U+%04X)", character);
    } else {
        snprintf(message + length, size - length, VISIBLE_BEGIN "%.*s')", (int)n_bytes, text);
    }
}

void plain_text_character_hide(char *message)
{
    char *appended = strstr(message, VISIBLE_BEGIN);

    if (appended != NULL) {
        *appended = '\0';
    }
}
