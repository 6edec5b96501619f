/* The order in which the lanes get their turns. */
#include "front/rules/rule_lanes.h"

#include "lib/test.h"

TEST(one_slow_write_after_the_other_gets_no_more_than_its_share)
{
    _Atomic size_t bytes = 0;
    struct rule_lanes lanes = {
        .budget = budget_new(1 << 20), .all_bytes = &bytes, .lane_jobs_max = 9};
    struct replica_operation operation = {.command_bytes = 1};
    struct rule_job slow = {.operation = &operation, .owner = 1};
    struct rule_job many = {.operation = &operation, .owner = 2};

    assert_int_equal(rule_lanes_add(&lanes, &slow), 0);
    assert_int_equal(rule_lanes_add(&lanes, &many), 0);
    assert_ptr_equal(rule_lanes_choose(&lanes), &slow);
    rule_lanes_charge(&lanes, 1000, true);
    for (int turn = 0; turn < 100; turn++) {
        assert_ptr_equal(rule_lanes_choose(&lanes), &many);
        if (turn == 0) {
            assert_int_equal(rule_lanes_add(&lanes, &slow), 0);
        }
        rule_lanes_charge(&lanes, 10, false);
    }
    assert_ptr_equal(rule_lanes_choose(&lanes), &slow);
    rule_lanes_charge(&lanes, 1000, true);
    assert_ptr_equal(rule_lanes_choose(&lanes), &many);
    rule_lanes_charge(&lanes, 10, true);
    assert_null(rule_lanes_choose(&lanes));
    assert_null(lanes.oldest);
    assert_int_equal(bytes, 0);
    budget_free(lanes.budget);
}
