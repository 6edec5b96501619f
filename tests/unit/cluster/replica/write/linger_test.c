/* When pending writes wait for the entry in flight. */
#include "cluster/replica/write/linger.h"

#include "lib/test.h"

#define T 1000

static uint64_t until(struct linger_load load, uint64_t now_ms)
{
    load.submitted_ms = T;
    return linger_until_ms(&(struct replica_linger){0}, &load, now_ms);
}

TEST(the_wait_ends_if_the_disk_is_slow_or_followers_are_far)
{
    struct linger_load load = {.n_pending = 2, .n_in_flight = 1};
    assert_int_equal(until(load, T), T + 6);
    assert_int_equal(until(load, T + 6), 0);
    load.stored_ms = T + 1;
    assert_int_equal(until(load, T + 1), T + 3);
    assert_int_equal(until(load, T + 3), 0);
    load.stored_ms = T + 5;
    assert_int_equal(until(load, T + 5), T + 6);
}

TEST(first_many_or_large_writes_do_not_wait)
{
    assert_int_equal(until((struct linger_load){.n_pending = 5}, T), 0);
    assert_int_equal(until((struct linger_load){.n_pending = 16, .n_in_flight = 5}, T), 0);
    assert_int_equal(
        until((struct linger_load){.n_pending = 1, .pending_bytes = 1 << 16, .n_in_flight = 5}, T),
        0);
}

TEST(two_writers_wait_only_if_there_were_more_of_late)
{
    struct replica_linger linger = {0};
    struct linger_load two = {.n_pending = 1, .n_in_flight = 1, .submitted_ms = T};
    assert_int_equal(linger_until_ms(&linger, &two, T), 0);
    assert_int_equal(linger_until_ms(&linger, &(struct linger_load){.n_pending = 3}, T), 0);
    assert_int_equal(linger_until_ms(&linger, &two, T), T + 6);
    two.submitted_ms = T + 100;
    assert_int_equal(linger_until_ms(&linger, &two, T + 100), 0);
}

/* Of 1,000 writes, each `nth` finds the log idle. Returns how many have waited. */
static size_t waits(uint64_t nth, bool commits_are_late)
{
    struct replica_linger linger = {0};
    size_t n = 0;
    for (uint64_t i = 1; i <= 1000; i++) {
        struct linger_load load = {
            .n_pending = 2, .n_in_flight = i % nth != 0, .submitted_ms = 6 * i};
        if (linger_until_ms(&linger, &load, 6 * i) != 0) {
            n++;
            load.n_in_flight = commits_are_late;
            assert_int_equal(linger_until_ms(&linger, &load, 6 * i + 6), 0);
        }
    }
    return n;
}

TEST(writes_seldom_wait_for_a_busy_log_or_late_commits)
{
    assert_int_equal(waits(4, false), 750);
    assert_in_range(waits(4, true), 50, 150);
    assert_in_range(waits(1000, false), 150, 250);
}
