/* Compares and divides decimal numbers digit by digit, without converting them to floating point.
 * See numeral.h. */
#include "document/schema/numeral.h"

#include <assert.h>

#define EXPONENT_MAX INT64_C(100000000000000000)
/* numeral_is_multiple() considers at most this many trailing zeros of the dividend. Each zero adds
 * one prime factor 2 and one factor 5. A divisor has fewer than 64 of either, so further zeros
 * cannot change the result. */
#define SHIFTS_MAX 64

static int64_t exponent_read(const char *at, const char *end)
{
    const bool is_negative = *at == '-';
    int64_t exponent = 0;

    for (at += *at == '-' || *at == '+'; at < end && exponent < EXPONENT_MAX; at++) {
        exponent = exponent * 10 + (*at - '0');
    }
    return is_negative ? -exponent : exponent;
}

struct numeral numeral_of(const struct tree_node *number)
{
    const char *at = number->text, *end = at + number->n;
    struct numeral numeral = {.sign = *at == '-' ? -1 : 1};
    bool is_fraction = false;
    int64_t n_digits = 0;

    if (end[-1] > '9') {
        numeral.is_nan = (end[-1] | 0x20) == 'n';
        numeral.is_infinite = !numeral.is_nan;
        numeral.exponent = INT64_MAX - numeral.is_infinite;
        return numeral;
    }
    for (at += *at == '-' || *at == '+'; at < end && *at <= '9'; at++) {
        if (*at == '.') {
            is_fraction = true;
        } else if (*at == '0' && n_digits == 0) {
            numeral.exponent -= is_fraction;
        } else {
            numeral.digits = n_digits++ == 0 ? at : numeral.digits;
            numeral.n_digits = *at != '0' ? n_digits : numeral.n_digits;
            numeral.exponent += !is_fraction;
        }
    }
    numeral.exponent += at < end ? exponent_read(at + 1, end) : 0;
    return n_digits > 0 ? numeral : (struct numeral){0};
}

static unsigned digit_next(const char **at)
{
    *at += **at == '.';
    return (unsigned)(*(*at)++ - '0');
}

int numeral_order(const struct numeral *a, const struct numeral *b)
{
    const char *left = a->digits, *right = b->digits;

    if (a->sign != b->sign) {
        return a->sign - b->sign;
    }
    if (a->exponent != b->exponent) {
        return a->exponent < b->exponent ? -a->sign : a->sign;
    }
    for (int64_t i = 0; i < a->n_digits && i < b->n_digits; i++) {
        const int order = (int)digit_next(&left) - (int)digit_next(&right);
        if (order != 0) {
            return order * a->sign;
        }
    }
    return ((a->n_digits > b->n_digits) - (a->n_digits < b->n_digits)) * a->sign;
}

bool numeral_is_integer(const struct numeral *number)
{
    return !number->is_infinite && !number->is_nan && number->exponent >= number->n_digits;
}

bool numeral_is_multiple(const struct numeral *number, const struct numeral *divisor)
{
    const char *at = divisor->digits;
    uint64_t modulus = 0, rest = 0;

    if (number->n_digits == 0) {
        return number->sign == 0;
    }
    for (int64_t i = 0; i < divisor->n_digits; i++) {
        modulus = modulus * 10 + digit_next(&at);
    }
    assert(modulus > 0);
    const int64_t shifts =
        (number->exponent - number->n_digits) - (divisor->exponent - divisor->n_digits);
    at = number->digits;
    for (int64_t i = 0; i < number->n_digits; i++) {
        rest = (rest * 10 + digit_next(&at)) % modulus;
    }
    for (int64_t i = 0; i < shifts && i < SHIFTS_MAX && rest != 0; i++) {
        rest = rest * 10 % modulus;
    }
    return shifts >= 0 && rest == 0;
}

uint32_t numeral_count(const struct numeral *number)
{
    const char *at = number->digits;
    uint64_t count = 0;

    for (int64_t i = 0; i < number->exponent && count < UINT32_MAX; i++) {
        count *= 10;
        if (i < number->n_digits) {
            count += digit_next(&at);
        }
    }
    return count < UINT32_MAX ? (uint32_t)count : UINT32_MAX;
}
