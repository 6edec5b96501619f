/* The token bucket: work gets its limit, never more, and never waits without a limit. */
#include "base/rate.h"

#include "lib/random.h"
#include "lib/test.h"

#define MIB ((uint64_t)1 << 20)

TEST(without_a_limit_nothing_waits)
{
    struct rate rate;
    rate_init(&rate, 0, RATE_SAVED_MS, 5);
    for (unsigned i = 0; i < 100; i++) {
        rate_pay(&rate, 1000 * MIB);
        assert_int_equal(rate_wait_ms(&rate, 5), 0);
    }
}

TEST(a_debt_is_paid_before_the_next_batch)
{
    struct rate rate;
    rate_init(&rate, 1000, RATE_SAVED_MS, 0);
    assert_int_equal(rate_wait_ms(&rate, 0), 0);
    rate_pay(&rate, 3000);
    assert_int_equal(rate_wait_ms(&rate, 0), 3000);
    assert_int_equal(rate_wait_ms(&rate, 1000), 2000);
    assert_int_equal(rate_wait_ms(&rate, 2999), 1);
    assert_int_equal(rate_wait_ms(&rate, 3000), 0);
}

TEST(idle_time_is_not_saved_up)
{
    struct rate rate;
    rate_init(&rate, 1000, RATE_SAVED_MS, 0);
    assert_int_equal(rate_wait_ms(&rate, 3600000), 0);
    rate_pay(&rate, 1250);
    assert_int_equal(rate_wait_ms(&rate, 3600000), 1000);
}

TEST(a_planned_batch_may_use_only_the_saved_time)
{
    struct rate rate;
    rate_init(&rate, 1000, 0, 0);
    assert_int_equal(rate_pay_and_plan(&rate, 300, 5000), 5300);
    assert_int_equal(rate_pay_and_plan(&rate, 300, 5400), 5700);

    rate_init(&rate, 1000, 100, 0);
    assert_int_equal(rate_pay_and_plan(&rate, 300, 5000), 5200);
    assert_int_equal(rate_pay_and_plan(&rate, 300, 5250), 5500);

    rate = (struct rate){0};
    assert_int_equal(rate_pay_and_plan(&rate, MIB, 5000), 5000);
}

TEST(a_bucket_that_saves_all_limits_the_average)
{
    struct rate rate;
    rate_init(&rate, 1000, RATE_SAVES_ALL, 0);
    assert_int_equal(rate_pay_and_plan(&rate, 60000, 60000), 60000);
    assert_int_equal(rate_pay_and_plan(&rate, 1000, 60000), 61000);
}

TEST(a_clock_that_stands_or_goes_back_gives_nothing)
{
    struct rate rate;
    rate_init(&rate, 1000, RATE_SAVED_MS, 500);
    rate_pay(&rate, 100);
    assert_int_equal(rate_wait_ms(&rate, 500), 100);
    assert_int_equal(rate_wait_ms(&rate, 0), 100);
    assert_int_equal(rate_wait_ms(&rate, 600), 0);
}

/* Work that begins whenever it may gets the limit and not more, for batches of any size. */
TEST(random_batches_get_the_limit_and_no_more)
{
    struct random random = random_new();
    for (unsigned round = 0; round < 20; round++) {
        uint64_t limit = 1 + random_next(&random) % (100 * MIB);
        uint64_t batch_max = 1 + limit / (1 + random_next(&random) % 50);
        uint64_t now_ms = random_next(&random) % 100000;
        uint64_t begin_ms = now_ms;
        uint64_t paid = 0;
        struct rate rate;
        rate_init(&rate, limit, RATE_SAVED_MS, now_ms);
        while (now_ms - begin_ms < 60000) {
            uint64_t wait_ms = rate_wait_ms(&rate, now_ms);
            if (wait_ms > 0) {
                now_ms += wait_ms;
                continue;
            }
            uint64_t batch = random_next(&random) % (batch_max + 1);
            rate_pay(&rate, batch);
            paid += batch;
            double seconds = (double)(now_ms - begin_ms) / 1000;
            assert_true((double)paid <= (double)limit * (seconds + 0.25) + (double)batch_max + 1);
        }
        assert_true((double)paid >= (double)limit * 58);
    }
}
