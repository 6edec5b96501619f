/* The pauses between the tries of a delivery that fails. */
#include "client/cli/delivery/retry_pause.h"

#include "lib/test.h"

#define DAY_MS (24 * 60 * 60 * 1000)

static size_t tries_in_a_day(struct retry_pause *pause, enum retry_pause_cause cause)
{
    size_t tries = 0;
    for (uint64_t waited_ms = 0; waited_ms < DAY_MS && tries < DAY_MS / 1000; tries++) {
        waited_ms += retry_pause_next_ms(pause, 7, cause);
    }
    return tries;
}

TEST(a_refused_file_soon_disturbs_its_application_only_once_an_hour)
{
    struct retry_pause pause = {0};
    assert_in_range(tries_in_a_day(&pause, RETRY_PAUSE_REFUSED), 25, 40);
    assert_int_equal(tries_in_a_day(&pause, RETRY_PAUSE_REFUSED), 24);
}

TEST(another_cause_shortens_the_pause_at_once)
{
    struct retry_pause pause = {0};
    (void)tries_in_a_day(&pause, RETRY_PAUSE_REFUSED);
    assert_int_equal(retry_pause_next_ms(&pause, 7, RETRY_PAUSE_OTHER), 60000);
    assert_int_equal(retry_pause_next_ms(&pause, 7, RETRY_PAUSE_STARTING), 2000);
}

TEST(a_new_revision_begins_with_the_shortest_pause)
{
    struct retry_pause pause = {0};
    (void)tries_in_a_day(&pause, RETRY_PAUSE_REFUSED);
    assert_int_equal(retry_pause_next_ms(&pause, 8, RETRY_PAUSE_REFUSED), 500);
    assert_int_equal(retry_pause_next_ms(&pause, 8, RETRY_PAUSE_REFUSED), 1000);
}
