/* Base64 (RFC 4648), for the server and its clients. No I/O; any thread. */
#ifndef TIERKV_BASE_BASE64_H
#define TIERKV_BASE_BASE64_H

#include <stdbool.h>
#include <stddef.h>

/* The length of n bytes in base64, with padding. */
#define BASE64_BYTES(n) (((n) + 2) / 3 * 4)

/* Writes BASE64_BYTES(n) characters and no NUL. Returns their number. */
size_t base64_encode(char *out, const void *bytes, size_t n);
/* Writes the alphabet for URLs, no padding, and a NUL. `out` has room for BASE64_BYTES(n) + 1.
 * Returns the length. */
size_t base64_encode_url(char *out, const void *bytes, size_t n);
/* Returns a string from malloc. NULL: out of memory. */
char *base64_string(const void *bytes, size_t n);

/* Accepts both alphabets, with or without padding, and skips line breaks. `out` has room for
 * 3 * n / 4 bytes, and may be `text`. False: it is not base64. */
bool base64_decode(const char *text, size_t n, void *out, size_t *ret_n);
/* Also refuses line breaks, spare bits that are set, and a result longer than `room`. */
bool base64_decode_strict(const char *text, size_t n, void *out, size_t room, size_t *ret_n);

static inline bool base64_decode_in_place(char *text, size_t n, size_t *ret_n)
{
    return base64_decode(text, n, text, ret_n);
}

#endif
