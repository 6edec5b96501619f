/* The sentence on which tier to enlarge, for predictions that the test makes up. */
#include "lib/test.h"

#include "api/ops/size_advice.h"

#include <stdio.h>
#include <string.h>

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

/* Takes both lists. The text is valid until the next call. */
static const char *advice_for(json_t *memory, json_t *ssd)
{
    static char text[512];
    json_t *sizes = json_pack("{so so}", "hot", memory, "warm", ssd);
    json_t *sentence = size_advice_sentence(sizes);

    assert_non_null(sentence);
    snprintf(text, sizeof(text), "%s", json_string_value(sentence));
    json_decref(sentence);
    json_decref(sizes);
    /* Scripts find the rows of `tierkv tiers` by these words. */
    assert_true(!strcasestr(text, "hot") && !strcasestr(text, "warm") && !strcasestr(text, "cold"));
    return text;
}

/* Twice the size and more have the figures `then`. */
static json_t *splits_of(const char *now, const char *then)
{
    return json_pack("[oooo]", json_loads(now, 0, NULL), json_loads(now, 0, NULL),
                     json_loads(then, 0, NULL), json_loads(then, 0, NULL));
}

TEST(a_gain_that_no_figure_shows_is_not_advised)
{
    const char *now = "{\"latency_us\": 4, \"share_hot\": 0.9996, \"share_cold\": 0.0004}";
    const char *then = "{\"latency_us\": 1, \"share_hot\": 1, \"share_cold\": 0}";

    assert_non_null(strstr(advice_for(splits_of(now, then), splits_of(now, now)), "Neither"));
}

TEST(memory_that_relieves_only_the_ssd_is_advised_by_its_own_share)
{
    const char *now = "{\"latency_us\": 50, \"share_hot\": 0.5, \"share_cold\": 0}";
    const char *then = "{\"latency_us\": 20, \"share_hot\": 0.8, \"share_cold\": 0}";

    assert_non_null(strstr(advice_for(splits_of(now, then), splits_of(now, now)),
                           "and 80.0 % of them would come from memory instead of 50.0 %."));
}

TEST(the_tier_that_saves_more_waiting_is_named)
{
    assert_string_equal(
        advice_for(splits(900, 100), splits(620, 500)),
        "A larger SSD would help more: with twice the SSD, reads would wait 38 % "
        "less (10 % with twice the memory for values), and 6.2 % of them would reach the hard "
        "disk instead of 10.0 %.");
    assert_non_null(
        strstr(advice_for(splits(500, 400), splits(1010, 300)),
               "More memory would help more: with twice the memory for values, reads would wait "
               "50 % less (0 % with twice the SSD)"));
}

TEST(four_times_the_size_decides_if_twice_gains_little)
{
    assert_non_null(strstr(advice_for(splits(970, 900), splits(990, 0)),
                           "with four times the SSD, reads would wait 100 % less"));
    assert_non_null(strstr(advice_for(splits(990, 970), splits(1000, 960)), "Neither"));
}
