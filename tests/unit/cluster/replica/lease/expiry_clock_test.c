/* The cluster's clock, while wall clocks are wrong and messages are late. */
#include "lib/test.h"

#include "cluster/replica/lease/expiry_clock.h"

#define UNIX_MS UINT64_C(1700000000000)
#define HOUR_MS INT64_C(3600000)
#define MACHINE 6

static struct expiry_clock tested;
static uint64_t now_ms; /* The machine's clock. The right time is UNIX_MS later */

static struct expiry_reading reading(int64_t wall_off_ms)
{
    return (struct expiry_reading){now_ms, UNIX_MS + now_ms + (uint64_t)wall_off_ms};
}

/* How far the clock is from the right time. */
static int64_t off_ms(int64_t wall_off_ms)
{
    return (int64_t)(expiry_clock_now(&tested, reading(wall_off_ms)) - UNIX_MS - now_ms);
}

/* A voter whose answer took so long. */
static struct expiry_witness witness(int64_t wall_off_ms, int64_t late_ms)
{
    const int64_t ahead_ms = (int64_t)UNIX_MS + wall_off_ms;
    return (struct expiry_witness){ahead_ms - late_ms, ahead_ms};
}

static int set_up(void **state)
{
    tested = (struct expiry_clock){0};
    now_ms = 50000;
    return 0;
}

TEST_WITH(a_new_leader_goes_on_with_what_it_was_told, set_up, NULL)
{
    expiry_clock_told(&tested, reading(HOUR_MS), 1, UNIX_MS + now_ms - 3);
    now_ms += 5000;
    expiry_clock_lead(&tested, reading(HOUR_MS), &(struct state_clock){0}, NULL, 0);
    assert_int_equal(off_ms(HOUR_MS), -3);
    assert_int_equal(off_ms(-HOUR_MS), -3);
    assert_int_equal(off_ms(0), 0);
}

TEST_WITH(a_late_message_does_not_set_it_back_but_a_new_leader_does, set_up, NULL)
{
    expiry_clock_told(&tested, reading(0), 1, UNIX_MS + now_ms);
    expiry_clock_told(&tested, reading(0), 1, UNIX_MS + now_ms - 9000);
    assert_int_equal(off_ms(HOUR_MS), -1);
    expiry_clock_told(&tested, reading(0), 2, UNIX_MS + now_ms - 9000);
    assert_int_equal(off_ms(HOUR_MS), -9000);
}

TEST_WITH(only_the_machine_that_wrote_the_note_recalls_the_time, set_up, NULL)
{
    const struct state_clock note = {
        .time_ms = UNIX_MS + 1000, .machine = MACHINE, .machine_ms = 1000};
    expiry_clock_recall(&tested, reading(HOUR_MS), &note, MACHINE + 1);
    assert_false(tested.runs);
    expiry_clock_recall(&tested, reading(HOUR_MS), &note, MACHINE);
    assert_int_equal(off_ms(HOUR_MS), 0);
}

/* The leader's wall clock is the first. They were an hour ahead of the cluster's clock at the note. */
static int64_t guess_ms(const int64_t *walls_ms, size_t n)
{
    const struct state_clock note = {.time_ms = UNIX_MS, .unix_ahead_ms = HOUR_MS};
    struct expiry_witness witnesses[2];
    for (size_t i = 1; i < n; i++) {
        witnesses[i - 1] = witness(HOUR_MS + walls_ms[i], 0);
    }
    tested = (struct expiry_clock){0};
    expiry_clock_lead(&tested, reading(HOUR_MS + walls_ms[0]), &note, witnesses, n - 1);
    return off_ms(HOUR_MS + walls_ms[0]);
}

TEST_WITH(after_a_reboot_of_all_one_wrong_clock_ends_nothing_early, set_up, NULL)
{
    assert_int_equal(guess_ms((const int64_t[]){0}, 1), 0);
    assert_int_equal(guess_ms((const int64_t[]){HOUR_MS, 0}, 2), 0);
    assert_int_equal(guess_ms((const int64_t[]){HOUR_MS, 0, -HOUR_MS}, 3), 0);
    assert_int_equal(guess_ms((const int64_t[]){-HOUR_MS, 0, 0}, 3), 0);
    assert_int_equal(guess_ms((const int64_t[]){-HOUR_MS}, 1), -(int64_t)now_ms);
}

TEST_WITH(the_unix_time_follows_only_a_majority, set_up, NULL)
{
    const struct expiry_witness split[] = {witness(HOUR_MS, 0), witness(0, 0)};
    const struct expiry_witness late[] = {witness(0, 2000), witness(0, 2000)};
    expiry_clock_set(&tested, reading(0), UNIX_MS + now_ms);
    assert_int_equal(expiry_clock_unix_ahead(&tested, reading(0), split, 2, 3), 0);
    assert_int_equal(expiry_clock_unix_ahead(&tested, reading(HOUR_MS), split, 2, 3), HOUR_MS);
    assert_int_equal(expiry_clock_unix_ahead(&tested, reading(HOUR_MS), split + 1, 1, 2), 0);
    assert_int_equal(expiry_clock_unix_ahead(&tested, reading(HOUR_MS), NULL, 0, 3), 0);
    assert_int_equal(expiry_clock_unix_ahead(&tested, reading(-HOUR_MS), NULL, 0, 1), -HOUR_MS);
    assert_int_equal(expiry_clock_unix_ahead(&tested, reading(0), late, 2, 3), 0);
}
