/* Patterns mean what they mean to Go's regexp, which Consul uses. */
#include "document/schema/regex.h"

#include "lib/test.h"

#include <string.h>
#include <time.h>

/* "yes", "no", or why it is refused. Valid until the next call. */
static const char *outcome(const char *text, const char *subject)
{
    static char result[256];
    struct regexes *regexes = regexes_new();
    const char *why = NULL;
    size_t steps = 100000;
    const struct pattern *pattern = regexes_add(regexes, text, &why);

    if (pattern != NULL) {
        why = regexes_match(regexes, pattern, subject, &steps) ? "yes" : "no";
    }
    *stpncpy(result, why, sizeof(result) - 1) = '\0';
    regexes_free(regexes);
    assert_true(steps > 0);
    return result;
}

static void expect_cases(const char *const (*cases)[3], size_t n)
{
    for (size_t i = 0; i < n; i++) {
        const char *result = outcome(cases[i][0], cases[i][1]);
        if (strncmp(result, cases[i][2], strlen(cases[i][2])) != 0) {
            fail_msg("%s on \"%s\": %s", cases[i][0], cases[i][1], result);
        }
    }
}

TEST(patterns_match_as_in_go)
{
    static const char *const cases[][3] = {
        {"^\\x{70}\\x70\\160$", "ppp", "yes"},
        {"^[\\x{e4}-\\x{f6}]$", "\xc3\xb1", "yes"},
        {"\\v", "\n", "no"},
        {"[\\v]", "\v", "yes"},
        {"\\s", "\v", "no"},
        {"^\\S[\\S]$", "\v\v", "yes"},
        {"^[\\s-a]+$", "\t-a ", "yes"},
        {"[\\s-a]", "A", "no"},
        {"^[]a]+$", "]a", "yes"},
        {"^[^]]$", "a", "yes"},
        {"^[\\w-.]+$", "a-.", "yes"},
        {"^[[:digit:]-x]+$", "1-x", "yes"},
        {"^[\\pL-.]+$", "a-.", "yes"},
        {"^[:a:]+$", ":a", "yes"},
        {"^[[.a.]]$", "[]", "yes"},
        {"^\\Q[\\w-\\s\\E$", "[\\w-\\s", "yes"},
        {"^a.b$", "a\rb", "yes"},
        {"a$", "a\n", "no"},
        {"(?m)a$", "a\rb", "no"},
        {"(?m)^$", "a\n", "yes"},
        {"^a{,2}$", "a{,2}", "yes"},
        {"^a{01}$", "a{01}", "yes"},
        {"^a{2,}b{1,2}c{0}$", "aaab", "yes"},
        {"^\\p{Lu}{2}$", "AB", "yes"},
        {"(?i)\\p{Latin}", "a", "yes"},
    };
    expect_cases(cases, sizeof(cases) / sizeof(cases[0]));
}

TEST(a_pattern_without_a_sure_meaning_is_refused)
{
    static const char *const cases[][3] = {
        {"\\x7", "x7", "\\x needs two"},      {"(?i)\\p{Lu}", "a", "the flag i"},
        {"\\x{7g}", "", "the pattern is no"}, {"\\u70", "u70", "the pattern is no"},
        {"a[]", "a", "the pattern is no"},    {"a\\", "a", "the pattern is no"},
        {"\\p{", "", "the pattern is no"},
    };
    expect_cases(cases, sizeof(cases) / sizeof(cases[0]));
}

TEST(forms_that_go_lacks_are_taken_too)
{
    static const char *const cases[][3] = {
        {"^(?!db)", "web", "yes"},
        {"^(a)\\1\\g{1}$", "aaa", "yes"},
        {"^\\u0070\\u{70}$", "pp", "yes"},
        {"^[.-\\w]+$", ".-a", "yes"},
    };
    expect_cases(cases, sizeof(cases) / sizeof(cases[0]));
}

TEST(patterns_that_together_compile_slowly_are_refused)
{
    struct regexes *regexes = regexes_new();
    const char *why = NULL;

    for (int i = 0; i < 5 && why == NULL; i++) {
        (void)regexes_add(regexes, "(?i)[\\x{e4}-\\x{10ffff}]", &why);
    }
    assert_non_null(why);
    assert_non_null(strstr(why, "leave (?i) out"));
    regexes_free(regexes);
}

/* \X takes quadratic time in a row of flags, and few steps. */
TEST(slow_matches_share_one_limit_of_time)
{
    static char flags[16001];
    struct regexes *regexes = regexes_new();
    const char *why = NULL;
    const struct pattern *pattern = regexes_add(regexes, "^\\X+$", &why);
    size_t steps = 4000000;

    for (size_t i = 0; i + 4 < sizeof(flags); i += 4) {
        memcpy(flags + i, "\xf0\x9f\x87\xa6", 4);
    }
    const clock_t began = clock();
    while (steps > 0 && clock() - began < CLOCKS_PER_SEC) {
        (void)regexes_match(regexes, pattern, flags, &steps);
    }
    assert_int_equal(steps, 0);

    regexes_rest(regexes);
    steps = 1000;
    assert_true(regexes_match(regexes, pattern, "web", &steps));
    assert_true(steps > 0);
    regexes_free(regexes);
}
