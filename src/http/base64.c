/* See base64.h. */
#include "http/base64.h"

#include <stdint.h>
#include <string.h>

static bool is_line_break(char c)
{
    return c == '\r' || c == '\n';
}

bool base64_decode_in_place(char *text, size_t n, size_t *ret_n)
{
    static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    size_t decoded = 0, bits = 0;
    uint32_t held = 0;

    while (n > 0 && (text[n - 1] == '=' || is_line_break(text[n - 1]))) {
        n--;
    }
    for (size_t i = 0; i < n; i++) {
        if (is_line_break(text[i])) {
            continue;
        }
        char c = text[i] == '-' ? '+' : text[i] == '_' ? '/' : text[i];
        const char *digit = c != '\0' ? strchr(digits, c) : NULL;
        if (digit == NULL) {
            return false;
        }
        held = held << 6 | (uint32_t)(digit - digits);
        bits += 6;
        if (bits >= 8) {
            bits -= 8;
            text[decoded++] = (char)(held >> bits);
        }
    }
    *ret_n = decoded;
    return true;
}
