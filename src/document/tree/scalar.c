/* Tells the type of a scalar from its text. See scalar.h. */
#include "document/tree/scalar.h"

#include "document/flat/syntax.h"

#include <string.h>

#define WORD_BYTES_MAX 5

/* Which formats read a text as a decimal number. Each value includes the formats before it. */
enum decimal {
    DECIMAL_NOT,
    DECIMAL_IN_YAML, /* Such as .5 or 1. */
    DECIMAL_IN_FLAT, /* Such as +1 or 007 */
    DECIMAL_IN_JSON,
};

/* Returns whether the text is one of `words`. Each word in that list, including the last, is
 * followed by a space. */
static bool is_among(const char *text, size_t n, const char *words)
{
    for (const char *end; n <= WORD_BYTES_MAX && (end = strchr(words, ' ')) != NULL;
         words = end + 1) {
        if ((size_t)(end - words) == n && memcmp(words, text, n) == 0) {
            return true;
        }
    }
    return false;
}

/* Skips the next character if it is `one` or `other`. */
static bool character_skip(const char **at, const char *end, char one, char other)
{
    const bool is_next = *at < end && (**at == one || **at == other);
    *at += is_next;
    return is_next;
}

static size_t digits_skip(const char **at, const char *end)
{
    const char *begin = *at;

    while (*at < end && **at >= '0' && **at <= '9') {
        ++*at;
    }
    return (size_t)(*at - begin);
}

static enum decimal decimal_of(const char *text, size_t n)
{
    const char *at = text, *end = text + n;
    const bool has_sign = character_skip(&at, end, '+', '-');
    const size_t n_whole = digits_skip(&at, end);
    const bool has_point = character_skip(&at, end, '.', '.');
    const size_t n_fraction = digits_skip(&at, end);

    if (character_skip(&at, end, 'e', 'E')) {
        (void)character_skip(&at, end, '+', '-');
        if (digits_skip(&at, end) == 0) {
            return DECIMAL_NOT;
        }
    }
    if (at < end || n_whole + n_fraction == 0) {
        return DECIMAL_NOT;
    }
    if (n_whole == 0 || (has_point && n_fraction == 0)) {
        return DECIMAL_IN_YAML;
    }
    return *text == '+' || (n_whole > 1 && text[has_sign] == '0') ? DECIMAL_IN_FLAT
                                                                  : DECIMAL_IN_JSON;
}

bool scalar_is_json(const char *text, size_t n)
{
    return decimal_of(text, n) == DECIMAL_IN_JSON || is_among(text, n, "true false null ");
}

uint8_t scalar_flat_kind(const char *text, size_t n)
{
    if (decimal_of(text, n) >= DECIMAL_IN_FLAT) {
        return TREE_NUMBER;
    }
    return is_among(text, n, "true false ") ? TREE_BOOLEAN : 0;
}

const char *scalar_yaml_word(const char *text, size_t n)
{
    if (n == 0 || is_among(text, n, "~ null Null NULL ")) {
        return "null";
    }
    if (is_among(text, n, "true True TRUE ")) {
        return "true";
    }
    return is_among(text, n, "false False FALSE ") ? "false" : NULL;
}

unsigned scalar_yaml_radix(const char *text, size_t n)
{
    if (n < 3 || text[0] != '0') {
        return 0;
    }
    if (text[1] == 'x' && strspn(text + 2, SYNTAX_DIGITS "abcdefABCDEF") == n - 2) {
        return 16;
    }
    return text[1] == 'o' && strspn(text + 2, "01234567") == n - 2 ? 8 : 0;
}

enum tree_kind scalar_yaml_kind(const char *text, size_t n)
{
    if (n == 0 || *text > '9') {
        const char *word = scalar_yaml_word(text, n);
        return word == NULL ? TREE_STRING : *word == 'n' ? TREE_NULL : TREE_BOOLEAN;
    }
    const bool has_sign = *text == '-' || *text == '+';
    return decimal_of(text, n) != DECIMAL_NOT || scalar_yaml_radix(text, n) != 0 ||
                   is_among(text + has_sign, n - has_sign, ".inf .Inf .INF ") ||
                   is_among(text, n, ".nan .NaN .NAN ")
               ? TREE_NUMBER
               : TREE_STRING;
}
