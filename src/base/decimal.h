/* Reads numbers as people write them in settings: 1000, 1_000, 0.5, 1e+06. Exact: it uses only whole
 * numbers. No I/O; any thread. */
#ifndef TIERKV_BASE_DECIMAL_H
#define TIERKV_BASE_DECIMAL_H

#include <stdbool.h>
#include <stdint.h>

#define DECIMAL_PLACES_MAX 6

/* digits × 10^(exponent - behind_point) */
struct decimal {
    uint64_t digits;
    unsigned behind_point, exponent;
};

void decimal_blanks_skip(const char **at);
/* Reads a number, and moves behind it and the blanks after it. False: there is none, or it could mean two
 * things: 1.024 may be a little more than 1, or a thousand and 24. */
bool decimal_take(const char **at, struct decimal *ret_decimal);
/* Multiplies by a factor of at most 2^40, and rounds down. False: the result is too large, or the factor is 1
 * and the number is not whole. */
bool decimal_scale(const struct decimal *decimal, uint64_t factor, uint64_t *ret_number);

#endif
