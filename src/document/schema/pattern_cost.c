/* Estimates the work of PCRE2 that is worse than linear. See pattern_cost.h.
 *
 * The compiler:
 * - To ignore case, it visits each character of a range.
 * - For each call of a group from a lookbehind, it searches the pattern.
 *
 * One item of a match:
 * - A repeated character class searches its list for each character of the text.
 * - \X counts all regional indicators, the halves of flags, that directly precede each one.
 * - A lookbehind steps back anew for each alternative.
 *
 * Other items, such as back references and script runs, read the text once. Other work of the
 * compiler, such as comparing thousands of names, takes at most about 0.1 s.
 *
 * The pattern is not parsed: whatever looks like a slow construct counts as one. The times were
 * measured with PCRE2 10.42.
 */
#include "document/schema/pattern_cost.h"

#include "base/number.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#define FOLD_NS      6 /* For each character of a range */
#define SEARCH_NS    6 /* For each call, and each byte of the pattern */
#define CLASS_NS     1 /* For each byte of the compiled class, and each byte of the text */
#define INDICATOR_NS 5 /* For each regional indicator, and each one that precedes it */
#define STEP_BACK_NS 2 /* For each character */

/* A class lists the other cases of its characters and ranges, and the members of \h and \v. */
#define GROWTH_OF_CASES  4
#define GROWTH_OF_SPACES 25
#define GROWTH_OF_RANGES 64

static bool is_one_of(char c, const char *set)
{
    return c != '\0' && strchr(set, c) != NULL;
}

static bool is_escape(const char *at, const char *letters)
{
    return at[0] == '\\' && is_one_of(at[1], letters);
}

/* Whether a call of a group may begin at `at`, such as (?1), (?&name) or \g<name>. */
static bool may_be_call(const char *at)
{
    return is_escape(at, "g") ||
           (at[0] == '(' && at[1] == '?' && is_one_of(at[2], "0123456789+-&PR"));
}

/* Whether the pattern may have an option that ignores case, such as (?i) or (?si:. */
static bool may_ignore_case(const char *source, size_t n)
{
    bool is_in_options = false;

    for (size_t i = 2; i < n; i++) {
        is_in_options = (is_in_options || (source[i - 2] == '(' && source[i - 1] == '?')) &&
                        (isalpha((unsigned char)source[i]) || source[i] == '^');
        if (is_in_options && source[i] == 'i') {
            return true;
        }
    }
    return false;
}

/* Returns an upper bound for the code point that begins at `at`. It is 0 for ASCII, and for the
 * short escapes, which end at \777. */
static uint64_t code_point_bound(const char *at)
{
    if (is_escape(at, "ux") && at[2] == '{') {
        return strtoull(at + 3, NULL, 16);
    }
    if (is_escape(at, "oN") && at[2] == '{') {
        return PATTERN_COST_CODE_POINTS;
    }
    if (is_escape(at, "u")) {
        char digits[5] = "";
        memcpy(digits, at + 2, strnlen(at + 2, 4));
        return strtoull(digits, NULL, 16);
    }
    /* The first byte in UTF-8 holds the highest bits. */
    const uint64_t first = (unsigned char)at[at[0] == '\\' ? 1 : 0];
    if (first >= 0xf0) {
        return (first - 0xf0 + 1) << 18;
    }
    if (first >= 0xe0) {
        return (first - 0xe0 + 1) << 12;
    }
    return first >= 0xc0 ? (first - 0xc0 + 1) << 6 : 0;
}

/* Returns an upper bound for the width of a range whose hyphen precedes `at`. */
static uint64_t range_bound(const char *at)
{
    /* PCRE2 skips these, the blanks only with the option (?xx). */
    while (is_one_of(*at, " \t") || is_escape(at, "QE")) {
        at += *at == '\\' ? 2 : 1;
    }
    return number_min(code_point_bound(at), PATTERN_COST_CODE_POINTS);
}

struct pattern_cost pattern_cost_of(const char *source, size_t n)
{
    const bool ignores_case = may_ignore_case(source, n);
    struct pattern_cost cost = {.class_growth = ignores_case ? GROWTH_OF_CASES : 1,
                                .n_branches = 1};
    uint64_t n_calls = 0;

    for (const char *at = source; at < source + n; at++) {
        if (ignores_case && *at == '-') {
            cost.n_folded += range_bound(at + 1);
        }
        if (is_escape(at, "hHvV")) {
            cost.class_growth = GROWTH_OF_SPACES;
        }
        n_calls += may_be_call(at);
        cost.n_branches += *at == '|';
        cost.has_graphemes |= is_escape(at, "X");
    }
    if (cost.n_folded > 0) {
        cost.class_growth = GROWTH_OF_RANGES;
    }
    cost.compile_ns = cost.n_folded * FOLD_NS + n_calls * n * SEARCH_NS;
    return cost;
}

/* Returns the time that \X+ takes for all regional indicators of the text. */
static uint64_t indicators_ns(const char *text, size_t n)
{
    /* U+1F1E6 to U+1F1FF have four bytes, and begin with these three. */
    static const char prefix[] = "\xf0\x9f\x87";
    uint64_t n_preceding = 0, sum = 0;

    for (size_t i = 0; i + 4 <= n;) {
        if (memcmp(text + i, prefix, strlen(prefix)) == 0) {
            sum += n_preceding++;
            i += 4;
        } else {
            n_preceding = 0;
            i++;
        }
    }
    return sum * INDICATOR_NS;
}

uint64_t pattern_cost_text_ns(const struct pattern_cost *cost, const char *text, size_t n)
{
    const uint64_t ns = cost->n_branches * number_min(cost->lookbehind, n) * STEP_BACK_NS;

    return cost->has_graphemes ? ns + indicators_ns(text, n) : ns;
}

uint64_t pattern_cost_item_ns(const struct pattern_cost *cost, const char *item, size_t n,
                              size_t left)
{
    if (item[0] != '[') {
        return 0;
    }
    return number_min(n * cost->class_growth, cost->compiled_bytes) * left * CLASS_NS;
}
