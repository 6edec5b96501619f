/* Cost against latency, also from runs that measured too little. */
#include "lib/test.h"

#include "tierbench/run/splits.h"

#include <stdlib.h>
#include <string.h>

/* A latency of 0 means that the tier answered no read. */
static struct run_splits splits_of(uint64_t hot_us, uint64_t warm_us, uint64_t cold_us,
                                   double target_us)
{
    static const struct tiers_cost_curve curve = {3, {{1e7, 0.5}, {1e8, 0.8}, {5e8, 0.95}}};
    const struct run_options options = {
        .hot_bytes = 100000000, .target_us = target_us, .prices_each = {4, 0.1, 0.02}};
    const uint64_t latencies_us[] = {hot_us, warm_us, cold_us};
    struct run_result *result = calloc(1, sizeof(*result));
    static struct run_outcome outcome;
    struct run_splits splits;

    result->complete = result->modelled = true;
    result->seconds = 1;
    result->after.warm_keys = 100;
    result->after.cold_keys = 80;
    result->model = (struct tiers_cost_input){
        .memory_bytes = 1e9, .data_bytes = 1e9, .hot_curve = curve, .value_curve = curve};
    for (size_t tier = 0; tier < RUN_CALLS_READ; tier++) {
        if (latencies_us[tier] > 0) {
            latency_add(&result->latencies[tier], latencies_us[tier] * 1000);
        }
    }
    assert_int_equal(run_outcome_add(&outcome, result, &(struct run_cost){0}), 0);
    run_splits(&options, &outcome, &splits);
    run_outcome_clear(&outcome);
    free(result);
    return splits;
}

static void each_dearer_split_is_faster(void **state)
{
    struct run_splits splits = splits_of(1, 20, 5000, 0);

    assert_null(splits.unknown);
    assert_null(splits.caveat);
    assert_true(splits.n_frontier > 10);
    for (size_t i = 1; i < splits.n_frontier; i++) {
        assert_true(splits.frontier[i].cost > splits.frontier[i - 1].cost);
        assert_true(splits.frontier[i].latency_us < splits.frontier[i - 1].latency_us);
    }
    assert_float_equal(splits.frontier[0].latency_us, 5000, 0.01);
    assert_float_equal(splits.frontier[splits.n_frontier - 1].latency_us, 1, 0.01);
}

static void without_a_target_the_cheapest_is_as_fast_as_the_run(void **state)
{
    struct run_splits splits = splits_of(1, 20, 5000, 0);

    assert_float_equal(splits.measured.warm_bytes / 1e9, 0.2, 1e-6);
    assert_true(splits.target_us == splits.measured.latency_us && splits.cheapest.feasible);
    assert_true(splits.cheapest.cost < splits.measured.cost);
    assert_true(splits_of(1, 20, 5000, 10).cheapest.latency_us <= 10.001);
    assert_false(splits_of(1, 20, 5000, 0.5).cheapest.feasible);
}

static void without_cold_reads_no_split_uses_the_cold_tier(void **state)
{
    struct run_splits splits = splits_of(1, 20, 0, 0);

    assert_non_null(strstr(splits.caveat, "only memory and SSD"));
    assert_true(splits.n_frontier > 1 && splits.cheapest.cold_bytes == 0);
    assert_true(splits.frontier[0].cold_bytes == 0 && splits.frontier[0].share_warm == 1);
    assert_float_equal(splits.frontier[0].cost, 0.1, 1e-6);
}

static void no_assumption_makes_a_tier_faster(void **state)
{
    struct run_splits unordered = splits_of(1, 50, 20, 0), without_warm = splits_of(1, 0, 70, 0);

    assert_non_null(strstr(unordered.caveat, "faster than the one above"));
    assert_float_equal(unordered.frontier[0].latency_us, 50, 0.01);
    assert_non_null(strstr(without_warm.caveat, "as slow as the cold tier"));
    assert_float_equal(without_warm.measured.latency_us, 0.8 + 0.2 * 70, 0.01);
}

static void reads_from_memory_alone_give_no_splits(void **state)
{
    assert_non_null(strstr(splits_of(1, 0, 0, 0).unknown, "Lower --hot-bytes"));
    assert_non_null(strstr(splits_of(0, 0, 0, 0).unknown, "answered no read"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_dearer_split_is_faster),
        cmocka_unit_test(without_a_target_the_cheapest_is_as_fast_as_the_run),
        cmocka_unit_test(without_cold_reads_no_split_uses_the_cold_tier),
        cmocka_unit_test(no_assumption_makes_a_tier_faster),
        cmocka_unit_test(reads_from_memory_alone_give_no_splits),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
