/* Parses durations in the four syntaxes of duration.h. A duration is a sum of parts, each a number
 * and a unit. */
#include "base/duration.h"

#include "base/decimal.h"

#include <stdckdint.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define NS_PER_MS 1000000
#define DIGITS    "0123456789"
/* Limits for DURATION_NATIVE and DURATION_COMMAND_LINE. NATIVE_NUMBER_MAX applies to each number
 * whose unit is larger than ms, and NATIVE_MS_MAX to the whole duration. */
#define NATIVE_NUMBER_MAX 1e10
#define NATIVE_MS_MAX     0x1p62

#define IN(syntax) (1u << (syntax))
#define OURS       (IN(DURATION_NATIVE) | IN(DURATION_COMMAND_LINE) | IN(DURATION_SETTING))

static const struct unit {
    const char *name;
    uint64_t ns;
    unsigned syntaxes;
    const char *words[3]; /* Longer names of the unit, which only DURATION_SETTING accepts */
} units[] = {
    {"ns", 1, IN(DURATION_GO), {0}},
    {"us", 1000, IN(DURATION_GO), {0}},
    {"\u00b5s", 1000, IN(DURATION_GO), {0}}, /* The micro sign */
    {"\u03bcs", 1000, IN(DURATION_GO), {0}}, /* The Greek letter mu */
    {"ms", NS_PER_MS, OURS | IN(DURATION_GO), {"msec", "millisecond", "milliseconds"}},
    {"s", UINT64_C(1000) * NS_PER_MS, OURS | IN(DURATION_GO), {"sec", "second", "seconds"}},
    {"m", UINT64_C(60000) * NS_PER_MS, OURS | IN(DURATION_GO), {"min", "minute", "minutes"}},
    {"h", UINT64_C(3600000) * NS_PER_MS, OURS | IN(DURATION_GO), {"hr", "hour", "hours"}},
    {"d", UINT64_C(86400000) * NS_PER_MS, OURS, {"day", "days"}},
    {"", UINT64_C(1000) * NS_PER_MS, IN(DURATION_COMMAND_LINE), {0}},
};

static bool word_is(enum duration_syntax syntax, const char *word, const char *text, size_t n)
{
    return word != NULL && strlen(word) == n &&
           (syntax == DURATION_GO ? strncmp(word, text, n) : strncasecmp(word, text, n)) == 0;
}

/* Parses a unit, and advances *at past it. The unit may be omitted only if the whole duration is a
 * single number. Returns NULL if the unit is not valid in this syntax. */
static const struct unit *unit_take(enum duration_syntax syntax, const char **at, bool is_first)
{
    const char *text = *at;
    /* In a setting, a no-break space also ends the unit. In UTF-8 it starts with 0xc2 or 0xe2. */
    const size_t n = strcspn(text, syntax == DURATION_SETTING ? DIGITS " \t\xc2\xe2" : DIGITS ".");

    *at += n;
    if (n == 0 && (!is_first || *text != '\0')) {
        return NULL;
    }
    for (size_t i = 0; i < sizeof(units) / sizeof(units[0]); i++) {
        bool found = word_is(syntax, units[i].name, text, n);
        for (size_t k = 0; k < 3 && syntax == DURATION_SETTING; k++) {
            found = found || word_is(syntax, units[i].words[k], text, n);
        }
        if (found && (units[i].syntaxes & IN(syntax)) != 0) {
            return &units[i];
        }
    }
    return NULL;
}

/* Parses a DURATION_SETTING. Uses exact integer arithmetic, like the parser of sizes in settings.
 */
static bool setting_read(const char *text, uint64_t *ret_ms)
{
    uint64_t sum_ms = 0, ms = 0;

    decimal_blanks_skip(&text);
    for (bool is_first = true; is_first || *text != '\0'; is_first = false) {
        struct decimal decimal;
        if (!decimal_take(&text, &decimal)) {
            return false;
        }
        if (is_first && *text == '\0' && decimal.digits == 0) {
            break; /* Zero is the same in every unit */
        }
        const struct unit *unit = unit_take(DURATION_SETTING, &text, is_first);
        if (unit == NULL || !decimal_scale(&decimal, unit->ns / NS_PER_MS, &ms) ||
            ckd_add(&sum_ms, sum_ms, ms)) {
            return false;
        }
        decimal_blanks_skip(&text);
    }
    *ret_ms = sum_ms;
    return true;
}

/* Parses each number and unit in `text`, and stores their sum in units of `scale_ns`. Returns false
 * if the text is invalid. */
static bool parts_sum(enum duration_syntax syntax, const char *text, uint64_t scale_ns,
                      double *ret_sum)
{
    double sum = 0;

    for (bool is_first = true; is_first || *text != '\0'; is_first = false) {
        char *end;
        const double number = strtod(text, &end);
        if (end == text || end != text + strspn(text, DIGITS ".") ||
            (syntax != DURATION_GO && *text == '.')) {
            return false;
        }
        text = end;
        const struct unit *unit = unit_take(syntax, &text, is_first);
        if (unit == NULL ||
            (syntax != DURATION_GO && unit->ns > NS_PER_MS && number >= NATIVE_NUMBER_MAX)) {
            return false;
        }
        sum += number * ((double)unit->ns / (double)scale_ns);
    }
    *ret_sum = sum;
    return true;
}

bool duration_of_ns(double ns, uint64_t *ret_ms)
{
    if (ns > (double)INT64_MAX) {
        return false;
    }
    *ret_ms = ns > 0 ? ((uint64_t)ns + NS_PER_MS - 1) / NS_PER_MS : 0;
    return true;
}

bool duration_parse(enum duration_syntax syntax, const char *text, uint64_t *ret_ms)
{
    double sum = 0;

    if (syntax == DURATION_SETTING) {
        return setting_read(text, ret_ms);
    }
    if (syntax == DURATION_GO) {
        const bool is_negative = *text == '-';
        text += is_negative || *text == '+';
        return (strcmp(text, "0") == 0 || parts_sum(syntax, text, 1, &sum)) &&
               duration_of_ns(is_negative ? -sum : sum, ret_ms);
    }
    if (!parts_sum(syntax, text, NS_PER_MS, &sum) || sum > NATIVE_MS_MAX) {
        return false;
    }
    *ret_ms = (uint64_t)(sum + 0.5);
    return true;
}
