/* The texts that name a point of the history. */
#include "lib/test.h"

#include "base/when.h"

#include <string.h>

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
