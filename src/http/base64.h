/* Decodes base64. No I/O; any thread. */
#ifndef TIERKV_HTTP_BASE64_H
#define TIERKV_HTTP_BASE64_H

#include <stdbool.h>
#include <stddef.h>

/* The result is shorter, and takes the place of the text. Both alphabets of RFC 4648 are understood,
 * with or without padding at the end. Line breaks are skipped. Returns false if the text is
 * something else. */
bool base64_decode_in_place(char *text, size_t n, size_t *ret_n);

#endif
