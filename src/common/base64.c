/* See base64.h. */
#include "common/base64.h"

#include <stdint.h>
#include <stdlib.h>

static inline void group_write(char *out, uint32_t group)
{
    static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

    out[0] = digits[group >> 18];
    out[1] = digits[group >> 12 & 63];
    out[2] = digits[group >> 6 & 63];
    out[3] = digits[group & 63];
}

size_t base64_encode(char *out, const void *bytes, size_t n)
{
    const unsigned char *from = bytes;
    size_t left = n;

    for (; left >= 3; left -= 3, from += 3, out += 4) {
        group_write(out, (uint32_t)from[0] << 16 | (uint32_t)from[1] << 8 | from[2]);
    }
    if (left > 0) {
        group_write(out, (uint32_t)from[0] << 16 | (left == 2 ? (uint32_t)from[1] << 8 : 0));
        out[3] = '=';
        if (left == 1) {
            out[2] = '=';
        }
    }
    return BASE64_BYTES(n);
}

size_t base64_encode_url(char *out, const void *bytes, size_t n)
{
    const size_t length = (n * 4 + 2) / 3;

    base64_encode(out, bytes, n);
    for (size_t i = 0; i < length; i++) {
        out[i] = (char)(out[i] == '+' ? '-' : out[i] == '/' ? '_' : out[i]);
    }
    out[length] = '\0';
    return length;
}

char *base64_string(const void *bytes, size_t n)
{
    char *text = malloc(BASE64_BYTES(n) + 1);

    if (text != NULL) {
        text[base64_encode(text, bytes, n)] = '\0';
    }
    return text;
}

/* -1: it is no digit. */
static int digit_value(char c)
{
    static const int8_t values['z' - '+' + 1] = {
        62, -1, 62, -1, 63, 52, 53, 54, 55, 56, 57, 58, 59, 60, 61, -1, -1, -1, -1, -1,
        -1, -1, 0,  1,  2,  3,  4,  5,  6,  7,  8,  9,  10, 11, 12, 13, 14, 15, 16, 17,
        18, 19, 20, 21, 22, 23, 24, 25, -1, -1, -1, -1, 63, -1, 26, 27, 28, 29, 30, 31,
        32, 33, 34, 35, 36, 37, 38, 39, 40, 41, 42, 43, 44, 45, 46, 47, 48, 49, 50, 51};

    return c >= '+' && c <= 'z' ? values[c - '+'] : -1;
}

static bool is_line_break(char c)
{
    return c == '\r' || c == '\n';
}

bool base64_decode(const char *text, size_t n, void *out, size_t *ret_n)
{
    unsigned char *bytes = out;
    size_t length = 0;
    uint32_t held = 0, bits = 0;

    while (n > 0 && (text[n - 1] == '=' || is_line_break(text[n - 1]))) {
        n--;
    }
    for (size_t i = 0; i < n; i++) {
        const int value = digit_value(text[i]);
        if (value >= 0) {
            held = held << 6 | (uint32_t)value;
            bits += 6;
        } else if (!is_line_break(text[i])) {
            return false;
        }
        if (bits >= 8) {
            bits -= 8;
            bytes[length++] = (unsigned char)(held >> bits);
        }
    }
    *ret_n = length;
    return true;
}

bool base64_decode_strict(const char *text, size_t n, void *out, size_t room, size_t *ret_n)
{
    static const unsigned spare_bits[] = {0, 0, 15, 3};
    size_t length = 0;

    for (int i = 0; i < 2 && n > 0 && text[n - 1] == '='; i++) {
        n--;
    }
    /* A character that is skipped makes the result shorter. */
    if (n % 4 == 1 || n * 3 / 4 > room || !base64_decode(text, n, out, &length) ||
        length != n * 3 / 4 ||
        (n > 0 && ((unsigned)digit_value(text[n - 1]) & spare_bits[n % 4]) != 0)) {
        return false;
    }
    *ret_n = length;
    return true;
}
