/* Cost against latency, also from runs that measured too little. */
#include "lib/test.h"

#include "tierbench/run/advice.h"

#include <stdlib.h>
#include <string.h>

/* A load of 1 GB, of which the run kept a fifth on the SSD. The model expects 80 % of its reads
 * from memory, and at best 5 % from the disk. */
struct trial {
    uint64_t latencies_us[RUN_CALLS_READ]; /* 0: the tier answered no read */
    uint64_t reads[RUN_CALLS_READ];
    double target_us;
    double sample_share;
    uint64_t warm_used_bytes;
    uint64_t keys;
    uint64_t second_cold_us; /* If not 0, a second round has this latency */
    uint64_t stalls;         /* Further hot reads, which take 100 ms each */
    bool compressed;         /* To a quarter */
};

static const struct trial settled = {.latencies_us = {1, 20, 5000},
                                     .reads = {800, 150, 50},
                                     .target_us = 100,
                                     .sample_share = 1,
                                     .warm_used_bytes = 200000000,
                                     .keys = 100};

static char told[4096]; /* The findings of the last trial, as JSON */

static void add_round(struct run_outcome *outcome, const struct trial *trial)
{
    struct run_result *result = calloc(1, sizeof(*result));

    result->complete = result->modelled = true;
    result->seconds = 1;
    result->sample_share = trial->sample_share;
    result->after.warm_keys = trial->keys;
    result->after.cold_keys = trial->keys / 5 * 4;
    result->after.warm_value_bytes = 200000000;
    result->after.warm_stored_bytes = 200000000 / (trial->compressed ? 4 : 1);
    result->after.warm_used_bytes = trial->warm_used_bytes;
    result->model =
        (struct tiers_cost_input){.memory_bytes = 1e9,
                                  .data_bytes = 1e9,
                                  .hot_curve = {3, {{1e7, 0.5}, {1e8, 0.8}, {5e8, 0.95}}},
                                  .value_curve = {3, {{1e7, 0.6}, {2e8, 0.95}, {5e8, 0.99}}}};
    for (size_t tier = 0; tier < RUN_CALLS_READ; tier++) {
        for (size_t i = 0; trial->latencies_us[tier] > 0 && i < trial->reads[tier]; i++) {
            latency_add(&result->latencies[tier], trial->latencies_us[tier] * 1000);
        }
    }
    for (size_t i = 0; i < trial->stalls; i++) {
        latency_add(&result->latencies[TIERS_TIER_HOT], 100000000);
    }
    struct run_cost cost = {.tiered = 0.75, .fixed = 0.25, .memory = 4};
    assert_int_equal(run_outcome_add(outcome, result, &cost), 0);
    free(result);
}

static struct run_splits splits_after(struct trial trial)
{
    const struct run_options options = {
        .hot_bytes = 100000000, .target_us = trial.target_us, .prices_each = {4, 0.1, 0.02}};
    static struct run_outcome outcome;
    struct run_outcome *outcomes[] = {&outcome};
    struct run_splits splits;
    json_t *findings = json_array();

    add_round(&outcome, &trial);
    if (trial.second_cold_us > 0) {
        trial.latencies_us[TIERS_TIER_COLD] = trial.second_cold_us;
        add_round(&outcome, &trial);
    }
    run_splits(&options, &outcome, &splits);
    run_advice_tell(
        findings, &(struct run_report){.options = &options, .outcomes = outcomes, .n_outcomes = 1});
    told[json_dumpb(findings, told, sizeof(told) - 1, 0)] = '\0';
    json_decref(findings);
    run_outcome_clear(&outcome);
    return splits;
}

static struct run_splits splits_of(uint64_t hot_us, uint64_t warm_us, uint64_t cold_us,
                                   double target_us)
{
    struct trial trial = settled;

    memcpy(trial.latencies_us, (uint64_t[]){hot_us, warm_us, cold_us}, sizeof(trial.latencies_us));
    trial.target_us = target_us;
    return splits_after(trial);
}

static void assert_told(const char *part)
{
    if (strstr(told, part) == NULL) {
        fail_msg("\"%s\" is not in: %s", part, told);
    }
}

TEST(each_dearer_split_is_faster)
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

TEST(without_a_target_the_cheapest_is_as_fast_as_the_run)
{
    struct run_splits splits = splits_of(1, 20, 5000, 0);

    assert_float_equal(splits.measured.warm_bytes / 1e9, 0.2, 1e-6);
    assert_true(splits.target_us == splits.measured.latency_us && splits.cheapest.feasible);
    assert_true(splits.cheapest.cost < splits.measured.cost);
    assert_told("as in this run");
    assert_true(splits_of(1, 20, 5000, 10).cheapest.latency_us <= 10.001);
    assert_false(splits_of(1, 20, 5000, 0.5).cheapest.feasible);
    assert_told("[\"No split meets the target of 0.50");
}

TEST(without_cold_reads_no_split_uses_the_cold_tier)
{
    struct run_splits splits = splits_of(1, 20, 0, 0);

    assert_non_null(strstr(splits.caveat, "only memory and SSD"));
    assert_true(splits.n_frontier > 1 && splits.cheapest.cold_bytes == 0);
    assert_true(splits.frontier[0].cold_bytes == 0 && splits.frontier[0].share_warm == 1);
    assert_float_equal(splits.frontier[0].cost, 0.1 * 16 / 15, 1e-6);
}

TEST(no_assumption_makes_a_tier_faster)
{
    struct run_splits unordered = splits_of(1, 50, 20, 0), without_warm = splits_of(1, 0, 70, 0);

    assert_non_null(strstr(unordered.caveat, "faster than the one above"));
    assert_float_equal(unordered.frontier[0].latency_us, 50, 0.01);
    assert_non_null(strstr(without_warm.caveat, "as slow as the cold tier"));
    assert_float_equal(without_warm.predicted_us, 0.8 + 0.2 * 70, 0.01);
}

TEST(reads_that_lost_their_processor_do_not_make_memory_slow)
{
    struct trial trial = settled;

    trial.latencies_us[TIERS_TIER_COLD] = 0;
    for (trial.stalls = 1; trial.stalls <= 100; trial.stalls *= 10) {
        struct run_splits splits = splits_after(trial);
        assert_true(splits.n_frontier > 10);
        assert_float_equal(splits.frontier[splits.n_frontier - 1].latency_us, 1, 1.0 / 32);
    }
}

TEST(reads_from_memory_alone_give_no_splits)
{
    assert_non_null(strstr(splits_of(1, 0, 0, 0).unknown, "Lower --hot-bytes"));
    assert_non_null(strstr(splits_of(0, 0, 0, 0).unknown, "answered no read"));
}

TEST(the_ssd_has_room_for_pages_and_the_disk_for_dead_records)
{
    struct trial trial = settled;

    trial.warm_used_bytes *= 2;
    struct tiers_cost_split split = splits_after(trial).cheapest;
    assert_told(
        "a month. The newest segment takes 256 MiB of this disk, and adds 0.00537 a month.");
    split.cold_bytes -= RUN_SEGMENT_BYTES;
    assert_true(split.warm_bytes > 1e8 && split.cold_bytes > 1e8);
    assert_float_equal((split.warm_bytes * 15 / 16 / 2 + split.cold_bytes / 2) / 1e9, 1, 1e-4);
    assert_float_equal(
        split.cost, (4 * split.hot_bytes + 0.1 * split.warm_bytes + 0.02 * split.cold_bytes) / 1e9,
        1e-6);
}

TEST(compressed_values_need_less_of_both_disks)
{
    struct trial trial = settled;

    trial.compressed = true;
    trial.warm_used_bytes /= 4;
    struct tiers_cost_split split = splits_after(trial).cheapest;
    split.cold_bytes -= RUN_SEGMENT_BYTES;
    assert_true(split.warm_bytes > 2e7 && split.cold_bytes > 2e7);
    assert_float_equal((split.warm_bytes * 15 / 16 + split.cold_bytes / 2) / 1e9, 0.25, 1e-4);
}

TEST(a_warm_tier_that_has_not_settled_needs_more_ssd_and_is_told)
{
    struct run_splits good = splits_after(settled);
    struct trial trial = settled;

    assert_null(strstr(told, "Warning"));
    assert_told("run again with --hot-bytes ");
    trial.reads[TIERS_TIER_WARM] = 50;
    trial.reads[TIERS_TIER_COLD] = 150;
    struct run_splits poor = splits_after(trial);
    assert_told("Warning: the tiers had not settled");
    assert_float_equal(poor.predicted_us, poor.measured.latency_us, 0.1);
    assert_true(poor.cheapest.warm_bytes > 1.5 * good.cheapest.warm_bytes);
    assert_null(strstr(told, "far off"));
    trial.reads[TIERS_TIER_HOT] = 100;
    splits_after(trial);
    assert_told("Warning: the model is far off");
}

TEST(the_advice_on_a_sample_is_for_all_keys_but_its_check_is_not)
{
    struct run_splits whole = splits_after(settled);
    char *check = strndup(strstr(told, "--hot-bytes"), strlen("--hot-bytes 1KiB --warm-bytes 123"));
    struct trial trial = settled;

    trial.sample_share = 0.01;
    struct run_splits sample = splits_after(trial);
    assert_float_equal(sample.cheapest.warm_bytes / whole.cheapest.warm_bytes, 100, 1e-4);
    assert_float_equal(sample.cheapest.cost / whole.cheapest.cost, 100, 1e-4);
    assert_float_equal(sample.measured.cost, 50, 1e-4);
    assert_float_equal(sample.memory_cost, 400, 1e-4);
    assert_told("a month, for all keys.");
    assert_told(check);
    free(check);
}

TEST(rounds_give_the_range_of_the_split)
{
    struct trial trial = settled;

    splits_after(trial);
    assert_told("The split moves with the measured latencies");
    trial.second_cold_us = 20000;
    struct run_splits splits = splits_after(trial);
    assert_true(splits.least.warm_bytes < splits.cheapest.warm_bytes &&
                splits.cheapest.warm_bytes < splits.most.warm_bytes);
    assert_told("Over the 2 rounds");
    assert_told("The tiers of this run cost 0.500 a month");
    assert_told("adds 0.250 to these and to each split. Only the measured cost of 0.750");
}

/* Values of 4,000 bytes have records of 4,092. */
TEST(the_disk_has_room_for_the_keys_and_headers_of_large_values)
{
    struct trial trial = settled;

    trial.keys = 250000;
    trial.target_us = 5000;
    assert_in_range(splits_after(trial).cheapest.cold_bytes - RUN_SEGMENT_BYTES,
                    2 * 4092 * trial.keys, 2 * 4100 * trial.keys);
}

/* Values of 100 bytes take 106 in their packs. */
TEST(the_disk_has_room_for_the_keys_and_headers_of_small_values)
{
    struct trial trial = settled;

    trial.keys = 10000000;
    trial.target_us = 5000;
    struct tiers_cost_split split = splits_after(trial).cheapest;
    assert_in_range(split.cold_bytes - RUN_SEGMENT_BYTES, 2 * 106 * trial.keys,
                    2 * 110 * trial.keys);
    trial.sample_share = 0.5;
    assert_float_equal((2 * split.cold_bytes - splits_after(trial).cheapest.cold_bytes) /
                           RUN_SEGMENT_BYTES,
                       1, 1e-6);
}

/* The simulation has 70 % of hits with 70 MB. This run needed 100 MB for them. */
TEST(a_hot_tier_that_hits_less_than_its_simulation_needs_more_memory)
{
    struct trial trial = {.latencies_us = {1, 101, 0},
                          .reads = {700, 300},
                          .target_us = 21,
                          .sample_share = 1,
                          .warm_used_bytes = 1000000000,
                          .keys = 100};
    struct run_splits splits = splits_after(trial);

    assert_float_equal(splits.predicted_us, splits.measured.latency_us, 0.01);
    assert_float_equal(splits.cheapest.hot_bytes / 1e8, 100.0 / 70, 0.001);
    trial.reads[TIERS_TIER_HOT] = 7000; /* More hits than simulated are not promised */
    assert_float_equal(splits_after(trial).cheapest.hot_bytes / 1e8, 1, 0.001);
}
