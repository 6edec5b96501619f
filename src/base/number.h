/* Small pure functions on integers. */
#ifndef TIERKV_BASE_NUMBER_H
#define TIERKV_BASE_NUMBER_H

#include <stdint.h>

static inline uint64_t number_max(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

static inline uint64_t number_min(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

/* Returns `number`, but at least `min` and at most `max`. */
static inline uint64_t number_clamp(uint64_t number, uint64_t min, uint64_t max)
{
    return number_max(min, number_min(number, max));
}

/* Returns `a` - `b`, or 0 if `b` is larger. */
static inline uint64_t number_minus(uint64_t a, uint64_t b)
{
    return a > b ? a - b : 0;
}

/* The value of a hexadecimal digit in either case, or -1. */
static inline int number_of_hex_digit(char c)
{
    const int lower = c | 0x20;
    return c >= '0' && c <= '9' ? c - '0' : lower >= 'a' && lower <= 'f' ? lower - 'a' + 10 : -1;
}

#endif
