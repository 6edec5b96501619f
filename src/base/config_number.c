/* See config_number.h. Reading needs only whole numbers. */
#include "base/config_number.h"

#include <ctype.h>
#include <inttypes.h>
#include <string.h>
#include <strings.h>

#define DIGITS_BEHIND_POINT_MAX 6
#define EXPONENT_MAX            18

struct unit {
    const char *suffix;
    uint64_t factor;
    const char *others; /* Other spellings, in lower case, a blank around each */
};

/* Largest first, so that printing takes the largest that fits; the empty one is the last. */
static const struct unit units_plain[] = {{"", 1, ""}};
static const struct unit units_bytes[] = {{"TiB", UINT64_C(1) << 40, " t tb ti "},
                                          {"GiB", UINT64_C(1) << 30, " g gb gi "},
                                          {"MiB", UINT64_C(1) << 20, " m mb mi "},
                                          {"KiB", UINT64_C(1) << 10, " k kb ki "},
                                          {"", 1, " b byte bytes "}};
static const struct unit units_ms[] = {{"h", 3600000, " hr hour hours "},
                                       {"m", 60000, " min minute minutes "},
                                       {"s", 1000, " sec second seconds "},
                                       {"ms", 1, " msec millisecond milliseconds "},
                                       {"", 1, ""}};
/* Not for printing: 168h stays what it is. */
static const struct unit unit_day = {"d", 86400000, " day days "};

static const struct unit *units_of(enum config_type type)
{
    switch (type) {
    case CONFIG_TYPE_bytes:
    case CONFIG_TYPE_share:
        return units_bytes;
    case CONFIG_TYPE_ms:
        return units_ms;
    default:
        return units_plain;
    }
}

/* ---------------------------------------------------------------------------------------- read */

/* digits × 10^(exponent - behind_point) */
struct decimal {
    uint64_t digits;
    unsigned behind_point, exponent;
    bool ambiguous; /* The point may separate thousands */
};

/* Digits, perhaps with _ between them, behind those of *digits. Their number; 0: there are none, or
 * too many. */
static unsigned digits_take(const char **at, uint64_t *digits)
{
    unsigned n = 0;
    while (isdigit((unsigned char)**at) ||
           (n > 0 && **at == '_' && isdigit((unsigned char)(*at)[1]))) {
        if (**at != '_') {
            if (__builtin_mul_overflow(*digits, 10, digits) ||
                __builtin_add_overflow(*digits, (uint64_t)(**at - '0'), digits)) {
                return 0;
            }
            n++;
        }
        (*at)++;
    }
    return n;
}

static bool decimal_take(const char **at, struct decimal *ret_decimal)
{
    struct decimal decimal = {0};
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
        decimal.ambiguous = decimal.behind_point == 3 && before <= 3 && whole > 0;
    }
    /* Programs that fill in templates write large numbers so. */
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
        decimal.ambiguous = false;
    }
    *ret_decimal = decimal;
    return !decimal.ambiguous && decimal.behind_point <= DIGITS_BEHIND_POINT_MAX;
}

/* In the smallest unit. A part of that is dropped if the number has a larger unit, else refused. */
static bool decimal_scale(const struct decimal *decimal, uint64_t factor, uint64_t *ret_number)
{
    uint64_t digits = decimal->digits, divisor = 1;
    for (unsigned i = 0; i < decimal->exponent; i++) {
        if (__builtin_mul_overflow(digits, 10, &digits)) {
            return false;
        }
    }
    for (unsigned i = 0; i < decimal->behind_point; i++) {
        divisor *= 10;
    }
    uint64_t whole;
    if ((factor == 1 && digits % divisor != 0) ||
        __builtin_mul_overflow(digits / divisor, factor, &whole)) {
        return false;
    }
    /* At most 10^6 times 2^40 */
    return !__builtin_add_overflow(whole, digits % divisor * factor / divisor, ret_number);
}

static bool unit_is(const struct unit *unit, const char *word)
{
    char others[32];
    if (strcasecmp(unit->suffix, word) == 0) {
        return true;
    }
    snprintf(others, sizeof(others), " %s ", word);
    for (char *letter = others; *letter != '\0'; letter++) {
        *letter = (char)tolower((unsigned char)*letter);
    }
    return strstr(unit->others, others) != NULL;
}

/* The letters at *at as a unit; NULL: there is no such. */
static const struct unit *unit_take(enum config_type type, const char **at)
{
    char word[16];
    size_t length = 0;
    while (isalpha((unsigned char)(*at)[length])) {
        length++;
    }
    if (length >= sizeof(word)) {
        return NULL;
    }
    memcpy(word, *at, length);
    word[length] = '\0';
    *at += length;
    if (type == CONFIG_TYPE_ms && unit_is(&unit_day, word)) {
        return &unit_day;
    }
    const struct unit *unit = units_of(type);
    while (!unit_is(unit, word)) {
        if (*unit->suffix == '\0') {
            return NULL;
        }
        unit++;
    }
    return unit;
}

/* Typesetters put a no-break space, wide or narrow, between a number and its unit. */
static void blanks_skip(const char **at)
{
    static const char *const blanks[] = {" ", "\t", "\xc2\xa0", "\xe2\x80\xaf"};
    for (size_t i = 0; i < sizeof(blanks) / sizeof(blanks[0]);) {
        const size_t length = strlen(blanks[i]);
        const bool found = strncmp(*at, blanks[i], length) == 0;
        *at += found ? length : 0;
        i = found ? 0 : i + 1;
    }
}

static bool fraction_parse(const char *at, uint64_t *ret_millionths)
{
    struct decimal decimal;
    blanks_skip(&at);
    if (!decimal_take(&at, &decimal)) {
        return false;
    }
    blanks_skip(&at);
    const bool is_percent = strcmp(at, "%") == 0;
    return (is_percent || *at == '\0') &&
           decimal_scale(&decimal, CONFIG_FRACTION_WHOLE / (is_percent ? 100 : 1), ret_millionths);
}

bool config_number_parse(enum config_type type, const char *text, uint64_t *ret_number)
{
    if (type == CONFIG_TYPE_fraction) {
        return fraction_parse(text, ret_number);
    }
    uint64_t sum = 0;
    const char *at = text;
    blanks_skip(&at);
    /* Times may have several parts; each that is not alone needs its unit. */
    for (size_t parts = 1;; parts++) {
        struct decimal decimal;
        uint64_t number;
        if (!decimal_take(&at, &decimal)) {
            return false;
        }
        blanks_skip(&at);
        const struct unit *unit = unit_take(type, &at);
        if (unit == NULL || !decimal_scale(&decimal, unit->factor, &number) ||
            __builtin_add_overflow(sum, number, &sum)) {
            return false;
        }
        blanks_skip(&at);
        if (*at == '\0' && (parts == 1 || *unit->suffix != '\0')) {
            *ret_number = sum;
            return true;
        }
        if (type != CONFIG_TYPE_ms || *unit->suffix == '\0') {
            return false;
        }
    }
}

/* --------------------------------------------------------------------------------------- write */

static void fraction_format(uint64_t millionths, char ret_text[static CONFIG_VALUE_TEXT_BYTES])
{
    int decimals = DIGITS_BEHIND_POINT_MAX;
    for (uint64_t rest = millionths; decimals > 0 && rest % 10 == 0; rest /= 10) {
        decimals--;
    }
    snprintf(ret_text, CONFIG_VALUE_TEXT_BYTES, "%.*f", decimals,
             (double)millionths / CONFIG_FRACTION_WHOLE);
}

void config_number_format(enum config_type type, uint64_t number,
                          char ret_text[static CONFIG_VALUE_TEXT_BYTES])
{
    if (type == CONFIG_TYPE_fraction) {
        fraction_format(number, ret_text);
        return;
    }
    const struct unit *unit = units_of(type);
    while (unit->factor > 1 && (number == 0 || number % unit->factor != 0)) {
        unit++;
    }
    snprintf(ret_text, CONFIG_VALUE_TEXT_BYTES, "%" PRIu64 "%s", number / unit->factor,
             unit->suffix);
}
