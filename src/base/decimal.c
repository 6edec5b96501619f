/* Parses decimal numbers and multiplies them by a unit, with integer arithmetic only. See
 * decimal.h. */
#include "base/decimal.h"

#include <ctype.h>
#include <stdckdint.h>
#include <string.h>

#define EXPONENT_MAX 18

/* Skips spaces, tabs and no-break spaces (U+00A0, U+202F). Typeset text has a no-break space
 * between a number and its unit. */
void decimal_blanks_skip(const char **at)
{
    static const char *const blanks[] = {" ", "\t", "\xc2\xa0", "\xe2\x80\xaf"};
    for (size_t i = 0; i < sizeof(blanks) / sizeof(blanks[0]);) {
        const size_t length = strlen(blanks[i]);
        const bool found = strncmp(*at, blanks[i], length) == 0;
        *at += found ? length : 0;
        i = found ? 0 : i + 1;
    }
}

/* Consumes decimal digits, which may be separated by '_', and appends them to the number in
 * *digits. Returns the count of digits, or 0 if there are none or the number overflows. */
static unsigned digits_take(const char **at, uint64_t *digits)
{
    unsigned n = 0;
    while (isdigit((unsigned char)**at) ||
           (n > 0 && **at == '_' && isdigit((unsigned char)(*at)[1]))) {
        if (**at != '_') {
            if (ckd_mul(digits, *digits, 10) || ckd_add(digits, *digits, (uint64_t)(**at - '0'))) {
                return 0;
            }
            n++;
        }
        (*at)++;
    }
    return n;
}

bool decimal_take(const char **at, struct decimal *ret_decimal)
{
    struct decimal decimal = {0};
    bool ambiguous = false; /* The '.' could be a thousands separator, as in 1.024 */
    const unsigned before = digits_take(at, &decimal.digits);
    if (before == 0) {
        return false;
    }
    if (**at == '.') {
        const uint64_t whole = decimal.digits;
        (*at)++;
        decimal.behind_point = digits_take(at, &decimal.digits);
        if (decimal.behind_point == 0) {
            return false;
        }
        ambiguous = decimal.behind_point == 3 && before <= 3 && whole > 0;
    }
    /* Accept an exponent, because template engines write large numbers like 1e+06. */
    const char *exponent = *at + 1 + ((*at)[0] != '\0' && (*at)[1] == '+');
    if (tolower((unsigned char)**at) == 'e' && isdigit((unsigned char)*exponent)) {
        uint64_t value = 0;
        *at = exponent;
        if (digits_take(at, &value) == 0 || value > EXPONENT_MAX) {
            return false;
        }
        for (; value > 0 && decimal.behind_point > 0; value--) {
            decimal.behind_point--;
        }
        decimal.exponent = (unsigned)value;
        ambiguous = false;
    }
    decimal_blanks_skip(at);
    *ret_decimal = decimal;
    return !ambiguous && decimal.behind_point <= DECIMAL_PLACES_MAX;
}

bool decimal_scale(const struct decimal *decimal, uint64_t factor, uint64_t *ret_number)
{
    uint64_t digits = decimal->digits, divisor = 1;
    for (unsigned i = 0; i < decimal->exponent; i++) {
        if (ckd_mul(&digits, digits, 10)) {
            return false;
        }
    }
    for (unsigned i = 0; i < decimal->behind_point; i++) {
        divisor *= 10;
    }
    uint64_t whole;
    if ((factor == 1 && digits % divisor != 0) || ckd_mul(&whole, digits / divisor, factor)) {
        return false;
    }
    /* The product cannot overflow: the remainder is below 10^6, and `factor` is at most 2^40. */
    return !ckd_add(ret_number, whole, digits % divisor * factor / divisor);
}
