/* Durations in each syntax. */
#include "base/duration.h"

#include "lib/test.h"

TEST(the_forms_of_go_are_read)
{
    static const struct {
        const char *text;
        uint64_t ms;
    } cases[] = {{"0", 0},       {"-1s", 0},         {"+.5s", 500},
                 {"1ns", 1},     {"2000µs", 2},      {"0.001s", 1},
                 {"1.1s", 1100}, {"1h30m", 5400000}, {"9.983219623565674s", 9984}};

    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        uint64_t ms = 7;
        assert_true(duration_parse(DURATION_GO, cases[i].text, &ms));
        assert_int_equal(ms, cases[i].ms);
    }
}

TEST(others_are_refused)
{
    static const char *const texts[] = {"",     "-",    "5",   "s",  ".s",  "1..s",    "1e3s",
                                        "0x1s", "nans", " 1s", "1d", "1s1", "9999999h"};
    uint64_t ms;

    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        assert_false(duration_parse(DURATION_GO, texts[i], &ms));
    }
}

#define NO UINT64_MAX

TEST(each_syntax_has_its_own_rules)
{
    static const struct {
        const char *text;
        uint64_t ms[4]; /* Native, command line, setting, Go */
    } cases[] = {
        {"1h30m", {5400000, 5400000, 5400000, 5400000}},
        {"31536000000ms", {31536000000, 31536000000, 31536000000, 31536000000}},
        {"7d", {604800000, 604800000, 604800000, NO}},
        {"2S", {2000, 2000, 2000, NO}},
        {"5", {NO, 5000, NO, NO}},
        {"0", {NO, 0, 0, 0}},
        {"0.5", {NO, 500, NO, NO}},
        {"1m5", {NO, NO, NO, NO}},
        {"5 1m", {NO, NO, NO, NO}},
        {"", {NO, NO, NO, NO}},
        {"1.500s", {1500, 1500, NO, 1500}},
        {"1.s", {1000, 1000, NO, 1000}},
        {".5s", {NO, NO, NO, 500}},
        {"0.0014s", {1, 1, 1, 2}},
        {"0.0016s", {2, 2, 1, 2}},
        {"1.5ms", {2, 2, NO, 2}},
        {" 1 Hour\u00a030\u202fmin ", {NO, NO, 5400000, NO}},
        {"1e3s", {NO, NO, 1000000, NO}},
        {"1500us", {NO, NO, NO, 2}},
        {"-1s", {NO, NO, NO, 0}},
        {"99999999999999999999s", {NO, NO, NO, NO}},
    };

    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        for (enum duration_syntax syntax = 0; syntax <= DURATION_GO; syntax++) {
            uint64_t ms = NO;
            if (duration_parse(syntax, cases[i].text, &ms) != (cases[i].ms[syntax] != NO) ||
                ms != cases[i].ms[syntax]) {
                fail_msg("\"%s\" in syntax %d", cases[i].text, (int)syntax);
            }
        }
    }
}
