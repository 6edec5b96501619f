/* Base64 (RFC 4648), for the server and its clients. No I/O; any thread. */
#ifndef TIERKV_BASE_BASE64_H
#define TIERKV_BASE_BASE64_H

#include <stddef.h>

/* The length of n bytes in base64, with padding. */
#define BASE64_BYTES(n) (((n) + 2) / 3 * 4)

/* Encodes `n` bytes into BASE64_BYTES(n) characters, without a NUL. Returns the number of
 * characters. */
size_t base64_encode(char *out, const void *bytes, size_t n);
/* Encodes with the URL-safe alphabet and without padding, and appends a NUL. `out` must have room
 * for BASE64_BYTES(n) + 1 bytes. Returns the length of the string. */
size_t base64_encode_url(char *out, const void *bytes, size_t n);
/* Encodes into a new string, which the caller frees. Returns NULL if out of memory. */
char *base64_string(const void *bytes, size_t n);

/* Decodes `text`. Accepts the standard and the URL-safe alphabet, with or without padding, and
 * skips line breaks. `out` must have room for 3 * n / 4 bytes, and may be `text` itself. Returns
 * false if the text is not Base64. */
bool base64_decode(const char *text, size_t n, void *out, size_t *ret_n);
/* Like base64_decode(), but rejects line breaks, a last digit whose unused bits are not 0, and a
 * result longer than `capacity` bytes. */
bool base64_decode_strict(const char *text, size_t n, void *out, size_t capacity, size_t *ret_n);

static inline bool base64_decode_in_place(char *text, size_t n, size_t *ret_n)
{
    return base64_decode(text, n, text, ret_n);
}

#endif
