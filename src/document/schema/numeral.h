/* Exact comparison of decimal numbers of any length: 19.99 is a multiple of 0.01, and 2^64 differs
 * from 2^64 + 1. The time is linear in the length of the numbers' texts. Private to this folder. */
#ifndef TIERKV_DOCUMENT_SCHEMA_NUMERAL_H
#define TIERKV_DOCUMENT_SCHEMA_NUMERAL_H

#include "document/tree/tree.h"

#define NUMERAL_DIVISOR_DIGITS_MAX 18

/* A parsed number with the value sign * 0.DIGITS * 10^exponent. */
struct numeral {
    int sign;
    /* The significant digits, without leading or trailing zeros. They lie in the source text, so a
     * decimal point may stand between them. */
    const char *digits;
    int64_t n_digits, exponent;
    bool is_infinite, is_nan;
};

/* Parses a node's text, which must be a decimal number of JSON or YAML, including .inf and .nan.
 * Stops reading an exponent once it has reached 10^17. */
struct numeral numeral_of(const struct tree_node *number);
/* Compares two numbers, with a result like that of strcmp(). The order is total: NaN comes last. */
int numeral_order(const struct numeral *a, const struct numeral *b);
bool numeral_is_integer(const struct numeral *number);
/* Returns whether `number` is a whole multiple of `divisor`. The divisor must be positive, and have
 * at most NUMERAL_DIVISOR_DIGITS_MAX digits. */
bool numeral_is_multiple(const struct numeral *number, const struct numeral *divisor);
/* Converts a non-negative integer to uint32_t, saturating at UINT32_MAX. */
uint32_t numeral_count(const struct numeral *number);

#endif
