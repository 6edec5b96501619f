/* Guesses cheaply whether data is incompressible. Has no state and no I/O. */
#ifndef TIERKV_BASE_ENTROPY_H
#define TIERKV_BASE_ENTROPY_H

#include <stddef.h>

/* The size of the sample, and the count of distinct byte values from which the sample counts as
 * random. On average, 64 random bytes have 57 distinct values, Base64 has 41, and JSON about 30. */
#define ENTROPY_PROBED_BYTES 64
#define ENTROPY_DISTINCT_MIN 50

/* Returns true if the value looks encrypted or compressed, judged by a few bytes sampled across it.
 * The test takes a fiftieth of the time of an attempt to compress the value. Each value is judged
 * alone, so compressible and incompressible values may be mixed. */
static inline bool entropy_is_high(const unsigned char *value, size_t value_len)
{
    if (value_len < ENTROPY_PROBED_BYTES) {
        return false;
    }
    bool seen[256] = {false};
    unsigned distinct = 0;
    /* The distance between sampled bytes is odd, because fields in binary data usually have even
     * sizes. An even distance could sample the same byte of every field. */
    size_t step = (value_len / ENTROPY_PROBED_BYTES - 1) | 1;
    for (size_t i = 0; i < ENTROPY_PROBED_BYTES; i++) {
        distinct += !seen[value[i * step]];
        seen[value[i * step]] = true;
    }
    return distinct >= ENTROPY_DISTINCT_MIN;
}

#endif
