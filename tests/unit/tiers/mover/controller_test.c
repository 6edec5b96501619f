/* The controller: plain numbers in, thresholds out. */
#include "lib/test.h"

#include "tiers/mover/controller.h"
#include "unit/tiers/numbered.h"

#include <string.h>

static struct controller_input input_over_budget(void)
{
    struct controller_input input = {
        .warm_used_bytes = 200, .warm_budget_bytes = 160, .warm_free_bytes = 1ull << 40};
    /* Half of the bytes were not read recently, a quarter once, a quarter five times. */
    input.histogram.bytes[0] = 500;
    input.histogram.bytes[1] = 250;
    input.histogram.bytes[5] = 250;
    return input;
}

static struct controller_decision decide(const struct controller_input *input)
{
    struct controller_decision decision;
    controller_decide(input, &decision);
    return decision;
}

TEST(within_the_budget_nothing_is_in_excess)
{
    assert_int_equal(controller_excess_bytes(100, 1600), 0);
    assert_int_equal(controller_excess_bytes(1500, 1600), 0);
    assert_int_equal(controller_excess_bytes(1600, 1600), 100);
}

TEST(the_threshold_cuts_off_just_enough)
{
    struct controller_input input = input_over_budget();
    assert_int_equal(decide(&input).demote_heat_max, 0);
    input.warm_budget_bytes = 80;
    assert_int_equal(decide(&input).demote_heat_max, 1);
    input.warm_budget_bytes = 20;
    assert_int_equal(decide(&input).demote_heat_max, 5);
}

TEST(saving_merges_costs_no_value_of_a_far_higher_rank)
{
    struct controller_input input = {.warm_used_bytes = 1600,
                                     .warm_budget_bytes = 1600,
                                     .histogram.bytes = {[3] = 100, [9] = 900},
                                     .merges_at_once = true};
    assert_in_range(decide(&input).demote_heat_max, 3, 8);
    input.histogram.bytes[4] = 150;
    input.histogram.bytes[9] = 750;
    assert_int_equal(decide(&input).demote_heat_max, 4);
}

#define PERMILLE 50

static struct controller_thresholds step(struct controller_state *state, uint64_t reads,
                                         uint64_t reads_cold)
{
    struct controller_window window = {
        .reads = reads, .reads_cold = reads_cold, .cold_read_permille_max = PERMILLE};
    struct controller_thresholds thresholds;
    controller_step(state, &window, &thresholds);
    return thresholds;
}

/* After a demotion up to that rank. */
static unsigned agings_until_the_cut_falls(struct controller_state *control, unsigned rank)
{
    struct controller_window window = {.exact = true, .demoted = true, .demote_heat_max = rank};
    struct controller_thresholds first, now;
    unsigned n = 0;
    controller_step(control, &window, &first);
    for (now = first; now.promote_heat_min == first.promote_heat_min && n < 100; n++) {
        controller_step(control, &(struct controller_window){.exact = true, .aged = true}, &now);
    }
    return n;
}

TEST(a_cut_that_has_fallen_in_vain_falls_later)
{
    struct controller_state control = {.cut_heat = 9};
    for (unsigned i = 1; i < 8; i++) {
        assert_int_equal(agings_until_the_cut_falls(&control, 9), i < 4 ? i : 4);
    }
    assert_int_equal(agings_until_the_cut_falls(&control, 5), 1);
}

static struct controller_window window_random(struct random *random)
{
    uint64_t reads =
        random_next(random) % 3 == 0 ? random_next(random) % 200 : random_next(random) % 1000000;
    return (struct controller_window){
        .reads = reads,
        .reads_cold = random_next(random) % (reads + 1) >> random_next(random) % 12,
        .cold_read_permille_max = (uint32_t)(1 + random_next(random) % 1000),
        .hot_keys = random_next(random) % 1000,
        .hot_admitted = random_next(random) % 200,
        .exact = random_next(random) % 2 == 0,
        .demoted = random_next(random) % 3 == 0,
        .demote_heat_max = (unsigned)(random_next(random) % (HEAT_MAX + 1)),
    };
}

TEST(thresholds_stay_in_their_bounds_whatever_comes)
{
    struct random random = random_new();
    struct controller_state control = {0};
    for (int i = 0; i < 100000; i++) {
        struct controller_window window = window_random(&random);
        struct controller_thresholds thresholds;
        controller_step(&control, &window, &thresholds);
        assert_in_range(thresholds.promote_heat_min, 2, HEAT_MAX);
        assert_in_range(thresholds.admit_heat_min, 2, 8);
        assert_in_range(thresholds.promote_us_max, 1, CONTROLLER_WINDOW_MS * 1000 / 2);
        assert_true(strlen(controller_reason_text(thresholds.reason)) > 0);
        if (window.demoted && window.demote_heat_max < HEAT_MAX) {
            assert_true(thresholds.promote_heat_min > window.demote_heat_max);
        }
    }
}

/* From the same state, more cold reads never make promotion less eager. */
TEST(more_cold_reads_never_make_promotion_less_eager)
{
    struct random random = random_new();
    struct controller_state control = {0};
    for (int i = 0; i < 100000; i++) {
        struct controller_window less = window_random(&random);
        struct controller_window more = less;
        more.reads_cold += random_next(&random) % (more.reads - more.reads_cold + 1);
        struct controller_state other = control;
        struct controller_thresholds with_less;
        struct controller_thresholds with_more;
        controller_step(&control, &less, &with_less);
        controller_step(&other, &more, &with_more);
        assert_true(with_more.promote_heat_min <= with_less.promote_heat_min);
        assert_true(with_more.promote_us_max >= with_less.promote_us_max);
    }
}

/* Once the controller has settled, further windows of the same load change nothing. */
TEST(steady_input_settles_and_stays)
{
    struct random random = random_new();
    for (int i = 0; i < 1000; i++) {
        struct controller_state control = {0};
        struct controller_window window = window_random(&random);
        struct controller_thresholds settled = {0};
        for (int n = 0; n < 200; n++) {
            struct controller_thresholds thresholds;
            controller_step(&control, &window, &thresholds);
            if (n == 100) {
                settled = thresholds;
            } else if (n > 100) {
                assert_int_equal(thresholds.promote_heat_min, settled.promote_heat_min);
                assert_int_equal(thresholds.admit_heat_min, settled.admit_heat_min);
                assert_int_equal(thresholds.reason, settled.reason);
            }
        }
    }
}

TEST(promotion_is_eager_at_once_and_reluctant_after_a_while)
{
    struct controller_state control = {0};
    struct controller_thresholds thresholds = {0};
    for (int i = 0; i < 20; i++) {
        thresholds = step(&control, 10000, 0);
    }
    assert_int_equal(thresholds.reason, CONTROLLER_COLD_SHARE_LOW);
    unsigned calm = thresholds.promote_heat_min;
    assert_true(calm > 2);
    thresholds = step(&control, 10000, 5000);
    assert_int_equal(thresholds.reason, CONTROLLER_COLD_SHARE_HIGH);
    assert_int_equal(thresholds.promote_heat_min, calm - 1);
    for (int i = 0; i < 3; i++) {
        thresholds = step(&control, 10000, 5000);
    }
    assert_int_equal(thresholds.promote_heat_min, 2);
}

TEST(a_large_value_must_be_read_more_often)
{
    unsigned last = HEAT_MAX;
    assert_int_equal(controller_rank(HEAT_MAX, 1000), HEAT_MAX);
    assert_int_equal(controller_rank(3, 16u << 20), 0);
    for (uint64_t len = 1; len <= 16u << 20; len *= 2) {
        unsigned rank = controller_rank(HEAT_MAX, len);
        assert_true(rank <= last);
        last = rank;
    }
    assert_true(last < HEAT_MAX && last > 2);
}

TEST(room_in_the_hot_tier_has_two_marks)
{
    assert_true(controller_hot_has_room(true, 80, 100));
    assert_false(controller_hot_has_room(false, 80, 100));
    assert_false(controller_hot_has_room(true, 95, 100));
    assert_true(controller_hot_has_room(false, 60, 100));
}

TEST(rounds_in_vain_spare_less_until_all_is_taken)
{
    struct controller_input input = input_over_budget();
    unsigned last = 0;
    while (input.rounds_in_vain < 10) {
        struct controller_decision decision = decide(&input);
        assert_true(decision.demote_heat_max >= last);
        last = decision.demote_heat_max;
        if (controller_exhausted(&decision)) {
            break;
        }
        input.rounds_in_vain++;
    }
    assert_int_equal(last, HEAT_MAX);
}

TEST(under_a_limit_a_batch_is_a_quarter_of_a_second)
{
    struct controller_input input = input_over_budget();
    input.warm_used_bytes = 1ull << 33;
    input.warm_budget_bytes = 1ull << 32;
    uint64_t unlimited = decide(&input).demote_batch_bytes;
    input.bytes_per_second_max = 4u << 20;
    assert_int_equal(decide(&input).demote_batch_bytes, 1u << 20);
    input.bytes_per_second_max = 1000;
    assert_true(decide(&input).demote_batch_bytes > 1000);
    input.bytes_per_second_max = 1ull << 40;
    assert_int_equal(decide(&input).demote_batch_bytes, unlimited);
}

TEST(a_file_that_cannot_grow_is_emptied_in_small_steps)
{
    struct controller_input input = input_over_budget();
    input.warm_used_bytes = 2u << 30;
    input.warm_budget_bytes = 1u << 30;
    input.warm_free_bytes = 1u << 20;
    assert_int_equal(decide(&input).demote_batch_bytes, 256u << 10);
    input.warm_free_bytes = 0;
    assert_true(decide(&input).demote_batch_bytes > 0);
}

TEST(no_more_is_taken_at_a_time_than_has_to_go)
{
    struct controller_input input = input_over_budget();
    input.warm_used_bytes = 5u << 20;
    input.warm_budget_bytes = 4u << 20;
    assert_int_equal(decide(&input).demote_room_bytes, controller_excess_bytes(5u << 20, 4u << 20));
}

TEST(an_empty_histogram_takes_only_what_was_never_read)
{
    struct controller_input input = {.warm_used_bytes = 200, .warm_budget_bytes = 100};
    assert_int_equal(decide(&input).demote_heat_max, 0);
}
