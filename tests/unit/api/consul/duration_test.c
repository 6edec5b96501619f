/* Durations as clients of Consul send them. */
#include "api/consul/duration.h"

#include "lib/test.h"

static void the_forms_of_go_are_read(void **state)
{
    static const struct {
        const char *text;
        uint64_t ms;
    } cases[] = {{"0", 0},       {"-1s", 0},         {"+.5s", 500},
                 {"1ns", 1},     {"2000µs", 2},      {"0.001s", 1},
                 {"1.1s", 1100}, {"1h30m", 5400000}, {"9.983219623565674s", 9984}};

    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        uint64_t ms = 7;
        assert_true(consul_duration_read(cases[i].text, &ms));
        assert_int_equal(ms, cases[i].ms);
    }
}

static void others_are_refused(void **state)
{
    static const char *const texts[] = {"",     "-",    "5",   "s",  ".s",  "1..s",    "1e3s",
                                        "0x1s", "nans", " 1s", "1d", "1s1", "9999999h"};
    uint64_t ms;

    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        assert_false(consul_duration_read(texts[i], &ms));
    }
}

int main(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_forms_of_go_are_read),
        cmocka_unit_test(others_are_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
