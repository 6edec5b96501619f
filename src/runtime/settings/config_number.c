/* Parses and prints the numbers of settings, with their units. */
#include "runtime/settings/config_number.h"

#include "base/decimal.h"
#include "base/duration.h"

#include <ctype.h>
#include <inttypes.h>
#include <string.h>
#include <strings.h>

struct unit {
    const char *suffix;
    uint64_t factor;
    const char *others; /* Other spellings of `suffix`, in lower case, each between two blanks */
};

/* Each table has its largest unit first, so that printing takes the largest that divides the
 * number. The last unit has the factor 1. */
static const struct unit units_plain[] = {{"", 1, ""}};
static const struct unit units_bytes[] = {{"TiB", UINT64_C(1) << 40, " t tb ti "},
                                          {"GiB", UINT64_C(1) << 30, " g gb gi "},
                                          {"MiB", UINT64_C(1) << 20, " m mb mi "},
                                          {"KiB", UINT64_C(1) << 10, " k kb ki "},
                                          {"", 1, " b byte bytes "}};
/* The time units for printing. There is no unit for days, so that 168h is not printed as 7d. */
static const struct unit units_ms[] = {
    {"h", 3600000, ""}, {"m", 60000, ""}, {"s", 1000, ""}, {"ms", 1, ""}};

static const struct unit *units_of(enum config_type type)
{
    switch (type) {
    case CONFIG_TYPE_bytes:
        return units_bytes;
    case CONFIG_TYPE_ms:
        return units_ms;
    default:
        return units_plain;
    }
}

/* ---- Parsing ---- */

static bool unit_is(const struct unit *unit, const char *word)
{
    char others[32];
    if (strcasecmp(unit->suffix, word) == 0) {
        return true;
    }
    snprintf(others, sizeof(others), " %s ", word);
    return strcasestr(unit->others, others) != NULL;
}

/* Parses the letters at *at as a unit, and moves *at behind them. Returns NULL for an unknown unit.
 */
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
    const struct unit *unit = units_of(type);
    for (; !unit_is(unit, word); unit++) {
        if (unit->factor == 1) {
            return NULL;
        }
    }
    return unit;
}

static bool fraction_parse(const char *at, uint64_t *ret_millionths)
{
    struct decimal decimal;
    decimal_blanks_skip(&at);
    if (!decimal_take(&at, &decimal)) {
        return false;
    }
    const bool is_percent = strcmp(at, "%") == 0;
    return (is_percent || *at == '\0') &&
           decimal_scale(&decimal, CONFIG_FRACTION_WHOLE / (is_percent ? 100 : 1), ret_millionths);
}

bool config_number_parse(enum config_type type, const char *text, uint64_t *ret_number)
{
    if (type == CONFIG_TYPE_fraction) {
        return fraction_parse(text, ret_number);
    }
    if (type == CONFIG_TYPE_ms) {
        return duration_parse(DURATION_SETTING, text, ret_number);
    }
    struct decimal decimal;
    decimal_blanks_skip(&text);
    if (!decimal_take(&text, &decimal)) {
        return false;
    }
    const struct unit *unit = unit_take(type, &text);
    decimal_blanks_skip(&text);
    return unit != NULL && *text == '\0' && decimal_scale(&decimal, unit->factor, ret_number);
}

/* ---- Printing ---- */

static void fraction_format(uint64_t millionths, char ret_text[static CONFIG_VALUE_TEXT_BYTES])
{
    int decimals = DECIMAL_PLACES_MAX;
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
