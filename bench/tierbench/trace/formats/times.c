/* Converts decimal numbers and dates to microseconds, in whole numbers and whatever the locale. */
#include "tierbench/trace/formats/times.h"

#include <stdckdint.h>

enum time_unit time_unit_of(struct text name)
{
    if (text_is(name, "s")) {
        return UNIT_S;
    }
    if (text_is(name, "ms")) {
        return UNIT_MS;
    }
    if (text_is(name, "us")) {
        return UNIT_US;
    }
    if (text_is(name, "ns")) {
        return UNIT_NS;
    }
    return UNIT_UNKNOWN;
}

enum time_unit time_unit_guess(struct text time)
{
    uint64_t number;

    if (!duration_parse(time, UNIT_US, &number) || number < 100000000000) {
        return UNIT_S;
    }
    return number < 100000000000000 ? UNIT_MS : number < 100000000000000000 ? UNIT_US : UNIT_NS;
}

/* Consumes the first byte of *text if it is one of `bytes`. Returns whether it was. */
ALWAYS_INLINE bool take_one_of(struct text *text, const char *bytes)
{
    for (; text->length > 0 && *bytes != '\0'; bytes++) {
        if (text->bytes[0] == *bytes) {
            *text = text_from(*text, text->bytes + 1);
            return true;
        }
    }
    return false;
}

/* Consumes the leading digits of *text, and appends them to *number as long as it cannot overflow.
 * Returns the count of appended digits; *ret_dropped gets the count of the others. */
static long take_digits(struct text *text, uint64_t *number, long *ret_dropped)
{
    long n = 0;

    for (*ret_dropped = 0; begins_with_digit(*text); *text = text_from(*text, text->bytes + 1)) {
        if (*number < UINT64_MAX / 10) {
            *number = *number * 10 + (uint64_t)(text->bytes[0] - '0');
            n++;
        } else {
            ++*ret_dropped;
        }
    }
    return n;
}

/* Returns the power of ten that converts the unit to microseconds. The default is seconds. */
static int unit_exponent(enum time_unit unit)
{
    switch (unit) {
    case UNIT_NS:
        return -3;
    case UNIT_US:
        return 0;
    case UNIT_MS:
        return 3;
    case UNIT_S:
    case UNIT_UNKNOWN:
        break;
    }
    return 6;
}

bool duration_parse(struct text text, enum time_unit unit, uint64_t *ret_us)
{
    uint64_t number = 0;
    long exponent, dropped;
    long n_digits = take_digits(&text, &number, &exponent);

    if (take_one_of(&text, ".,")) {
        long n = take_digits(&text, &number, &dropped);
        n_digits += n;
        exponent -= n;
    }
    if (take_one_of(&text, "eE")) {
        bool negative = take_one_of(&text, "-");
        uint64_t written;
        if (!number_parse(text, &written) || written > 99) {
            return false;
        }
        exponent += negative ? -(long)written : (long)written;
    } else if (text.length > 0) {
        return false;
    }
    exponent += unit_exponent(unit);
    for (; exponent < 0; exponent++) {
        number /= 10;
    }
    for (; exponent > 0; exponent--) {
        if (ckd_mul(&number, number, 10)) {
            return false;
        }
    }
    if (n_digits > 0) {
        *ret_us = number;
    }
    return n_digits > 0;
}

/* Parses and consumes exactly `n` digits at the start of *text. Returns false if they are missing,
 * or if their value exceeds `max`. */
static bool take_number(struct text *text, size_t n, uint64_t max, uint64_t *ret_number)
{
    if (text->length < n || !digits_parse(text->bytes, n, ret_number) || *ret_number > max) {
        return false;
    }
    *text = text_from(*text, text->bytes + n);
    return true;
}

/* Parses and consumes a date such as 2024-01-31 at the start of *text, as days since 1970. */
static bool take_day(struct text *text, uint64_t *ret_days)
{
    static const uint16_t days_before[] = {0, 31, 59, 90, 120, 151, 181, 212, 243, 273, 304, 334};
    uint64_t year, month, day;

    if (!take_number(text, 4, 9999, &year) || !take_one_of(text, "-/") ||
        !take_number(text, 2, 12, &month) || !take_one_of(text, "-/") ||
        !take_number(text, 2, 31, &day) || year < 1970 || month == 0 || day == 0) {
        return false;
    }
    uint64_t last = month > 2 ? year : year - 1; /* The last year whose February is over */
    uint64_t leap_days = last / 4 - last / 100 + last / 400 - (1969 / 4 - 1969 / 100 + 1969 / 400);
    *ret_days = (year - 1970) * 365 + leap_days + days_before[month - 1] + day - 1;
    return true;
}

/* Parses and consumes a time of day at the start of *text, as microseconds since midnight. */
static bool take_clock(struct text *text, uint64_t *ret_us)
{
    uint64_t hours, minutes, seconds = 0, us = 0;

    if (!take_number(text, 2, 24, &hours) || !take_one_of(text, ":") ||
        !take_number(text, 2, 59, &minutes) ||
        (take_one_of(text, ":") && !take_number(text, 2, 60, &seconds))) {
        return false;
    }
    if (take_one_of(text, ".,")) {
        for (uint64_t worth = 100000; begins_with_digit(*text); worth /= 10) {
            us += worth * (uint64_t)(text->bytes[0] - '0');
            *text = text_from(*text, text->bytes + 1);
        }
    }
    *ret_us = ((hours * 60 + minutes) * 60 + seconds) * 1000000 + us;
    return true;
}

/* Reads how far a zone is ahead of UTC. */
static bool zone_parse(struct text text, int64_t *ret_us)
{
    uint64_t hours = 0, minutes = 0;
    bool behind = take_one_of(&text, "-");

    if (behind || take_one_of(&text, "+")) {
        if (!take_number(&text, 2, 23, &hours)) {
            return false;
        }
        (void)take_one_of(&text, ":");
        if (text.length > 0 && (!take_number(&text, 2, 59, &minutes) || text.length > 0)) {
            return false;
        }
    } else if (!take_one_of(&text, "Zz") && text_is_among(text, "UTC GMT ")) {
        text.length = 0;
    }
    *ret_us = (int64_t)(hours * 60 + minutes) * (behind ? -60000000 : 60000000);
    return text.length == 0;
}

bool date_parse(struct text text, uint64_t *ret_us)
{
    uint64_t days, clock_us = 0;
    int64_t zone_us;

    if (!take_day(&text, &days) || (take_one_of(&text, "Tt ") && !take_clock(&text, &clock_us)) ||
        !zone_parse(text_trim(text), &zone_us)) {
        return false;
    }
    int64_t us = (int64_t)(days * 86400000000 + clock_us) - zone_us;
    *ret_us = us < 0 ? 0 : (uint64_t)us;
    return true;
}
