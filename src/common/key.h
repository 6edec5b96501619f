/* The order of keys. For the server and its clients. */
#ifndef TIERKV_COMMON_KEY_H
#define TIERKV_COMMON_KEY_H

#include <stddef.h>
#include <string.h>

/* Byte by byte, as memcmp; a key comes before the longer ones that begin with it. An empty key may be NULL. */
static inline int key_compare(const void *a, size_t a_len, const void *b, size_t b_len)
{
    const size_t n = a_len < b_len ? a_len : b_len;
    const int order = n > 0 ? memcmp(a, b, n) : 0;

    return order != 0 ? order : (a_len > b_len) - (a_len < b_len);
}

#endif
