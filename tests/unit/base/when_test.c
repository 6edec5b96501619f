/* The texts that name a point of the history. */
#include "lib/test.h"

#include "base/when.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>

#define NOON_MS 1709208000000 /* 2024-02-29T12:00:00Z */

TEST(revisions_times_and_ages_are_told_apart)
{
    static const struct {
        const char *text;
        struct when when;
    } cases[] = {
        {"0", {WHEN_REVISION, 0}},
        {"20240229", {WHEN_REVISION, 20240229}},
        {"10m", {WHEN_AGE, 600000}},
        {"1d1.5h", {WHEN_AGE, 91800000}},
        {"0s", {WHEN_AGE, 0}},
        {"1970-01-01T00:00:00Z", {WHEN_TIME, 0}},
        {"2024-02-29T12:00:00Z", {WHEN_TIME, NOON_MS}},
        {"2024-02-29t12:00:00.5z", {WHEN_TIME, NOON_MS + 500}},
        {"2024-02-29T12:00:00.012999999Z", {WHEN_TIME, NOON_MS + 12}},
        {"2024-02-29T17:30:00+05:30", {WHEN_TIME, NOON_MS}},
        {"2024-02-29 17:30:00 05:30", {WHEN_TIME, NOON_MS}},
        {"2024-02-29T04:00:00-08:00", {WHEN_TIME, NOON_MS}},
        {"2024-02-29T11:59:60Z", {WHEN_TIME, NOON_MS}},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct when when;
        assert_true(when_parse(cases[i].text, strlen(cases[i].text), &when));
        assert_int_equal(when.kind, cases[i].when.kind);
        assert_int_equal(when.value, cases[i].when.value);
    }
}

TEST(a_text_that_needs_a_guess_is_refused)
{
    static const char *const texts[] = {
        "",
        "-1",
        "-10m",
        "10 m",
        "1.5",
        "yesterday",
        "18446744073709551616",
        "12:00",
        "2024-02-29",
        "2024-02-29T12:00:00",
        "2024-02-29T12:00Z",
        "2023-02-29T12:00:00Z",
        "2024-00-10T12:00:00Z",
        "2024-02-00T12:00:00Z",
        "2024-2-29T12:00:00Z",
        "2024-02-29T24:00:00Z",
        "2024-02-29T12:00:00.Z",
        "2024-02-29T12:00:00+0100",
        "2024-02-29T12:00:00Z ",
        "1969-12-31T23:59:59Z",
    };
    struct when when;
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        if (when_parse(texts[i], strlen(texts[i]), &when)) {
            fail_msg("accepted: %s", texts[i]);
        }
    }
    assert_false(when_parse("10m\0", 4, &when));
}

TEST(a_printed_time_is_read_back_in_any_zone)
{
    static const struct {
        const char *zone, *text;
    } cases[] = {{"UTC0", "2024-02-29T12:00:00.007Z"},
                 {"WEST3:30", "2024-02-29T08:30:00.007-03:30"},
                 {"EAST-13", "2024-03-01T01:00:00.007+13:00"}};

    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        setenv("TZ", cases[i].zone, 1);
        tzset();
        assert_string_equal(when_format(NOON_MS + 7, WHEN_LOCAL).text, cases[i].text);
        assert_string_equal(when_format(NOON_MS + 7, WHEN_UTC).text, cases[0].text);
        assert_int_equal(when_time_ms(cases[i].text), NOON_MS + 7);
    }
}

TEST(a_time_with_a_revision_means_that_revision)
{
    static const char text[] = "2024-02-29T12:00:00.007Z@12";
    struct when when;

    assert_true(when_parse(text, strlen(text), &when));
    assert_int_equal(when.kind, WHEN_REVISION);
    assert_int_equal(when.value, 12);
    assert_false(when_parse(text, strlen(text) - 2, &when));
    assert_false(when_parse("10m@12", 6, &when));
}
