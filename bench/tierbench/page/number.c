/* Formats numbers and intervals with their units for the HTML report. No locale is set, so the
 * decimal mark is a point. */
#include "tierbench/page/number.h"

#include "tierbench/base/text.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

#define MINUS          "\xe2\x88\x92"
#define NO_BREAK_SPACE "\xc2\xa0"
#define TICK_DIGITS    6

/* A number scaled to a readable unit, such as 1.5 with the suffix " MiB". */
struct scaled {
    double value;
    const char *suffix;
};

static struct scaled scale_by(double value, double step, const char *const *suffixes)
{
    while (value >= step && suffixes[1] != NULL) {
        value /= step;
        suffixes++;
    }
    return (struct scaled){value, suffixes[0]};
}

static struct scaled scale(double value, enum number_unit unit, bool tick)
{
    static const char *const bytes[] = {" B", " KiB", " MiB", " GiB", " TiB", " PiB", " EiB", NULL};
    static const char *const times[] = {" µs", " ms", " s", NULL};
    static const char *const rates[] = {"/s", "k/s", "M/s", "G/s", NULL};
    static const char *const thousands[] = {"", "k", "M", "G", "T", NULL};

    switch (unit) {
    case NUMBER_BYTES:
        return scale_by(value, 1024, bytes);
    case NUMBER_MICROSECONDS:
        return scale_by(value, 1000, times);
    case NUMBER_SHARE:
    case NUMBER_CHANGE:
        return (struct scaled){value * 100, " %"};
    case NUMBER_RATE:
        return tick ? scale_by(value, 1000, rates) : (struct scaled){value, "/s"};
    case NUMBER_POINTS:
        return (struct scaled){value * 100, " pp"};
    case NUMBER_SECONDS:
        return (struct scaled){value, " s"};
    default:
        return tick ? scale_by(value, 1000, thousands) : (struct scaled){value, ""};
    }
}

/* Returns the number of decimals needed to show `digits` significant digits. */
static int decimals_for(double value, int digits)
{
    return value > 0 ? (int)fmax(0, digits - 1 - floor(log10(value * (1 + 1e-9)))) : 0;
}

/* Formats a non-negative value with thousands separators. Very large and very small values get an
 * exponent. */
static struct number digits_of(double value, int decimals, bool trims_zeros)
{
    struct number plain;

    if (value >= 1e15 || (value > 0 && value < 1e-7)) {
        snprintf(plain.text, sizeof(plain.text), "%.*g", trims_zeros ? TICK_DIGITS : 3, value);
        return plain;
    }
    size_t length = (size_t)snprintf(plain.text, sizeof(plain.text), "%.*f", decimals, value);
    size_t whole = strcspn(plain.text, ".");
    while (trims_zeros && length > whole && strchr("0.", plain.text[length - 1]) != NULL) {
        length--;
    }
    plain.text[length] = '\0';
    text_group_digits(plain.text, sizeof(plain.text));
    return plain;
}

/* Formats a value with its sign and unit. `tick` selects the short form for an axis label. */
static struct number format(double value, enum number_unit unit, bool tick)
{
    struct number number = {{0}};

    if (!isfinite(value)) {
        return number;
    }
    struct scaled scaled = scale(fabs(value), unit, tick);
    bool has_sign = unit == NUMBER_CHANGE || unit == NUMBER_POINTS;
    int decimals = decimals_for(scaled.value, tick ? TICK_DIGITS : 3);
    if (!tick && (unit == NUMBER_SHARE || has_sign)) {
        decimals = (int)fmax(2, decimals_for(scaled.value, 1));
    } else if (!tick && (unit == NUMBER_COUNT || unit == NUMBER_BYTES) && fabs(value) < 1024 &&
               value == floor(value)) {
        decimals = 0;
    }
    const char *sign = value < 0 ? MINUS : value > 0 && has_sign ? "+" : "";
    const char *suffix = tick && value == 0 && unit != NUMBER_SHARE ? "" : scaled.suffix;
    bool blank = suffix[0] == ' ';
    text_format(number.text, sizeof(number.text), "%s%s%s%s", sign,
                digits_of(scaled.value, decimals, tick).text, blank ? NO_BREAK_SPACE : "",
                suffix + blank);
    return number;
}

struct number number_text(double value, enum number_unit unit)
{
    return format(value, unit, false);
}

struct number number_tick(double value, enum number_unit unit)
{
    return format(value, unit, true);
}

const char *number_unit_name(enum number_unit unit)
{
    switch (unit) {
    case NUMBER_RATE:
        return "1/s";
    case NUMBER_BYTES:
        return "bytes";
    case NUMBER_MICROSECONDS:
        return "µs";
    case NUMBER_SECONDS:
        return "s";
    default:
        return "";
    }
}

struct estimate estimate_exact(double value)
{
    return (struct estimate){value, value, value};
}

bool estimate_has_interval(struct estimate estimate)
{
    return estimate.low < estimate.high;
}

struct number estimate_interval_text(struct estimate estimate, enum number_unit unit)
{
    struct number low = number_text(estimate.low, unit), high = number_text(estimate.high, unit);
    struct number both = {{0}};
    size_t digits = strcspn(low.text, NO_BREAK_SPACE "/");

    if (strcmp(low.text + digits, high.text + strcspn(high.text, NO_BREAK_SPACE "/")) == 0) {
        low.text[digits] = '\0';
    }
    text_format(both.text, sizeof(both.text), "%s to %s", low.text, high.text);
    return both;
}

struct number estimate_text(struct estimate estimate, enum number_unit unit)
{
    struct number number = number_text(estimate.mean, unit);
    size_t length = strlen(number.text);

    if (estimate_has_interval(estimate)) {
        text_format(number.text + length, sizeof(number.text) - length, " (%s)",
                    estimate_interval_text(estimate, unit).text);
    }
    return number;
}
