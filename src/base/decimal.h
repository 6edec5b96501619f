/* Parses numbers as people write them in settings: 1000, 1_000, 0.5, 1e+06. Uses only integer
 * arithmetic, so there are no rounding errors of floating point. No I/O; any thread. */
#ifndef TIERKV_BASE_DECIMAL_H
#define TIERKV_BASE_DECIMAL_H

#include <stdint.h>

#define DECIMAL_PLACES_MAX 6

/* A number with the value digits × 10^(exponent - behind_point). */
struct decimal {
    uint64_t digits;
    unsigned behind_point, exponent;
};

void decimal_blanks_skip(const char **at);
/* Parses a number, and advances *at past the number and the blanks after it. Returns false if there
 * is no valid number, or if it is ambiguous: 1.024 may mean a little more than 1, or 1024. */
bool decimal_take(const char **at, struct decimal *ret_decimal);
/* Multiplies the number by `factor`, which is at most 2^40, and rounds down. Returns false on
 * overflow, or if `factor` is 1 and the number has a fraction. */
bool decimal_scale(const struct decimal *decimal, uint64_t factor, uint64_t *ret_number);

#endif
