/* Defines the sort order of keys, for the engine, the server and its clients. */
#ifndef TIERKV_BASE_KEY_H
#define TIERKV_BASE_KEY_H

#include <stddef.h>
#include <string.h>

/* Compares two keys bytewise, like memcmp(). A key sorts before longer keys that begin with it. An
 * empty key may be NULL. */
static inline int key_compare(const void *a, size_t a_len, const void *b, size_t b_len)
{
    const size_t n = a_len < b_len ? a_len : b_len;
    const int order = n > 0 ? memcmp(a, b, n) : 0;

    return order != 0 ? order : (a_len > b_len) - (a_len < b_len);
}

/* Returns the length of the common prefix of `a` and `b`, at most `n`. */
static inline size_t key_shared(const void *a, const void *b, size_t n)
{
    const unsigned char *x = a, *y = b;
    size_t i = 0;
    while (i + 8 <= n && memcmp(x + i, y + i, 8) == 0) {
        i += 8;
    }
    while (i < n && x[i] == y[i]) {
        i++;
    }
    return i;
}

#endif
