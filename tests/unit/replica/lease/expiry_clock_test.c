/* Keys with a time to live while the leader's system clock is set. */
#include "lib/test.h"

#include "replica/lease/expiry_clock.h"

#define UNIX_MS UINT64_C(1700000000000)
#define HOUR_MS 3600000

static struct expiry_clock expiry_clock;
static uint64_t now_ms;

/* Lets time pass, with the system's clock so far from the right time. Returns how far this clock is. */
static int64_t pass(uint64_t ms, int64_t off_ms)
{
    uint64_t told_ms = 0;
    for (uint64_t end_ms = now_ms + ms; now_ms < end_ms;) {
        now_ms += 100;
        told_ms = expiry_clock_turn(&expiry_clock, now_ms, UNIX_MS + now_ms + (uint64_t)off_ms);
    }
    return (int64_t)(told_ms - UNIX_MS - now_ms);
}

static int set_up(void **state)
{
    (void)state;
    expiry_clock = (struct expiry_clock){0};
    now_ms = 5000;
    return 0;
}

static void it_begins_with_the_unix_time(void **state)
{
    (void)state;
    assert_int_equal(pass(100, 0), 0);
    expiry_clock_stop(&expiry_clock);
    assert_int_equal(pass(100, HOUR_MS), HOUR_MS);
}

static void it_does_not_jump_with_the_system_s_clock(void **state)
{
    static const int64_t jumps_ms[] = {HOUR_MS, -HOUR_MS};
    (void)state;
    for (int i = 0; i < 2; i++) {
        pass(1000, 0);
        int64_t off_ms = pass(60000, jumps_ms[i]);
        assert_in_range(off_ms * (i == 0 ? 1 : -1), 1000, 4000);
        assert_int_equal(pass(120000, 0), 0);
    }
}

static void it_follows_a_clock_that_stays_as_it_was_set(void **state)
{
    (void)state;
    pass(1000, 0);
    assert_int_equal(pass(18 * HOUR_MS, HOUR_MS), HOUR_MS);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup(name, set_up)
    const struct CMUnitTest tests[] = {
        TEST(it_begins_with_the_unix_time),
        TEST(it_does_not_jump_with_the_system_s_clock),
        TEST(it_follows_a_clock_that_stays_as_it_was_set),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
