/* The sentence on which tier to enlarge, for predictions that the test makes up. */
#include "lib/test.h"

#include "client/cli/size_advice.h"

#include <stdlib.h>
#include <string.h>

#define CURVE "{\"points\": [{}], \"enough_reads\": true}"

/* Takes both pages. The text is valid until the next call. */
static const char *advice(json_t *curve, json_t *cost)
{
    static char text[512];
    FILE *out = fmemopen(text, sizeof(text), "w");

    assert_non_null(out);
    text[0] = '\0';
    size_advice_print(out, curve, cost);
    assert_int_equal(fclose(out), 0);
    json_decref(curve);
    json_decref(cost);
    /* Scripts find the rows of the table by these words. */
    assert_true(!strcasestr(text, "hot") && !strcasestr(text, "warm") && !strcasestr(text, "cold"));
    return text;
}

static json_t *page(const char *text)
{
    return json_loads(text, 0, NULL);
}

/* Reads wait 1,000 us now. A cold read takes 10,000 us, and the others none. */
static json_t *splits(double twice_us, double four_times_us)
{
    const double times_us[] = {2000, 1000, twice_us, four_times_us};
    json_t *list = json_array();

    for (size_t i = 0; i < sizeof(times_us) / sizeof(*times_us); i++) {
        json_array_append_new(
            list, json_pack("{sf sf}", "latency_us", times_us[i], "share_cold", times_us[i] / 1e4));
    }
    return list;
}

static const char *advice_for(json_t *memory, json_t *ssd)
{
    return advice(page(CURVE), json_pack("{sb s{so so}}", "enough_reads", 1, "sizes", "hot", memory,
                                         "warm", ssd));
}

TEST(the_tier_that_saves_more_waiting_is_named)
{
    assert_string_equal(advice_for(splits(900, 100), splits(620, 500)),
                        "\nA larger SSD would help more: with twice the SSD, reads would wait 38 % "
                        "less (10 % with twice the memory), and 6.2 % of them would reach the hard "
                        "disk instead of 10.0 %.\n");
    assert_non_null(strstr(advice_for(splits(500, 400), splits(1010, 300)),
                           "More memory would help more: with twice the memory, reads would wait "
                           "50 % less (0 % with twice the SSD)"));
}

TEST(four_times_the_size_decides_if_twice_gains_little)
{
    assert_non_null(strstr(advice_for(splits(970, 900), splits(990, 0)),
                           "with four times the SSD, reads would wait 100 % less"));
    assert_non_null(strstr(advice_for(splits(990, 970), splits(1000, 960)), "Neither"));
}

TEST(a_node_that_cannot_know_gives_no_figures)
{
    assert_non_null(
        strstr(advice(page("{\"points\": [{}], \"enough_reads\": false}"), NULL), "too few reads"));
    assert_non_null(strstr(advice(page(CURVE), page("{\"enough_reads\": false}")), "too few"));
    assert_non_null(
        strstr(advice(page("{\"points\": [], \"enough_reads\": false}"), NULL), "curve is off"));
}

TEST(an_incomplete_answer_or_a_refused_request_adds_nothing)
{
    assert_string_equal(advice(page("{\"points\": [{}]}"), NULL), "");
    assert_string_equal(advice(NULL, NULL), "");
    assert_string_equal(advice(page(CURVE), NULL), "");
}
