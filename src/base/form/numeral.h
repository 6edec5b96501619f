/* Decimal numbers of any length, compared exactly: 19.99 is a multiple of 0.01, and 2^64 differs from 2^64 + 1.
 * The time is linear in their texts. Private to this folder. */
#ifndef TIERKV_BASE_FORM_NUMERAL_H
#define TIERKV_BASE_FORM_NUMERAL_H

#include "base/form/tree.h"

#define NUMERAL_DIVISOR_DIGITS_MAX 18

/* Its value is sign * 0.DIGITS * 10^exponent. */
struct numeral {
    int sign;
    const char *digits; /* Neither the first nor the last is 0. A point may stand between them */
    int64_t n_digits, exponent;
    bool is_infinite, is_nan;
};

/* The text is a decimal number of JSON or YAML, with .inf and .nan. Exponents stop growing at 10^17. */
struct numeral numeral_of(const struct tree_node *number);
/* A total order, in which NaN comes last. */
int numeral_order(const struct numeral *a, const struct numeral *b);
bool numeral_is_integer(const struct numeral *number);
/* The divisor is positive, and has at most NUMERAL_DIVISOR_DIGITS_MAX digits. */
bool numeral_is_multiple(const struct numeral *number, const struct numeral *divisor);
/* Of an integer that is not negative. Large ones give UINT32_MAX. */
uint32_t numeral_count(const struct numeral *number);

#endif
