/* Tells data that will not compress. Pure. */
#ifndef TIERKV_BASE_ENTROPY_H
#define TIERKV_BASE_ENTROPY_H

#include <stdbool.h>
#include <stddef.h>

/* This many random bytes have 57 different values on average, Base64 has 41, JSON about 30. */
#define ENTROPY_PROBED_BYTES 64
#define ENTROPY_DISTINCT_MIN 50

/* Recognizes encrypted and compressed data by a few bytes from all over the value. That costs a
 * fiftieth of a try. It needs no memory of other values, so that a mix of both kinds works. */
static inline bool entropy_is_high(const unsigned char *value, size_t value_len)
{
    if (value_len < ENTROPY_PROBED_BYTES) {
        return false;
    }
    bool seen[256] = {false};
    unsigned distinct = 0;
    size_t step =
        (value_len / ENTROPY_PROBED_BYTES - 1) | 1; /* Odd: binary fields have even sizes */
    for (size_t i = 0; i < ENTROPY_PROBED_BYTES; i++) {
        distinct += !seen[value[i * step]];
        seen[value[i * step]] = true;
    }
    return distinct >= ENTROPY_DISTINCT_MIN;
}

#endif
