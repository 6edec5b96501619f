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
static const char *advice_with_room(json_t *memory, json_t *ssd, bool memory_has_room)
{
    static char text[512];
    json_t *sizes = json_pack("{so so}", "hot", memory, "warm", ssd);
    json_t *sentence = size_advice_sentence(sizes, memory_has_room);

    assert_non_null(sentence);
    snprintf(text, sizeof(text), "%s", json_string_value(sentence));
    json_decref(sentence);
    json_decref(sizes);
    /* Scripts find the rows of `tierkv tiers` by these words. */
    assert_true(!strcasestr(text, "hot") && !strcasestr(text, "warm") && !strcasestr(text, "cold"));
    return text;
}

static const char *advice_for(json_t *memory, json_t *ssd)
{
    return advice_with_room(memory, ssd, false);
}

TEST(memory_that_has_room_is_not_worth_enlarging)
{
    assert_non_null(strstr(advice_with_room(splits(10, 0), splits(620, 500), true),
                           "A larger SSD would help more: with twice the SSD, reads would wait 38 "
                           "% less (0 % with twice the memory)"));
    assert_non_null(strstr(advice_with_room(splits(10, 0), splits(1000, 990), true), "Neither"));
}

TEST(the_tier_that_saves_more_waiting_is_named)
{
    assert_string_equal(advice_for(splits(900, 100), splits(620, 500)),
                        "A larger SSD would help more: with twice the SSD, reads would wait 38 % "
                        "less (10 % with twice the memory), and 6.2 % of them would reach the hard "
                        "disk instead of 10.0 %.");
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
