/* The total cost and the cheapest settings, for a load that the test makes up. */
#include "lib/test.h"

#include "api/ops/bill.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

#define MIB 1048576.0
#define GIB (1024 * MIB)

static json_t *split_of(const struct tiers_advice *advice, double hot_bytes, double warm_bytes)
{
    struct tiers_cost_split split = {0};

    assert_int_equal(
        tiers_advice_of(advice, hot_bytes, tiers_advice_value_room(advice, warm_bytes), &split), 0);
    return json_pack("{sf sf sf sf sf}", "hot_bytes", hot_bytes, "warm_bytes", warm_bytes, "cost",
                     split.cost, "latency_us", split.latency_us, "share_cold", split.share_cold);
}

static double figure(const json_t *split, const char *name)
{
    return json_number_value(json_object_get(split, name));
}

static void memory_set(double bytes)
{
    bill_process_set(&(struct bill_process){.memory_bytes = (uint64_t)bytes, .loops = 2});
}

/* A hundredth of the data gets 90 % of the reads, and a tenth gets 99 %. The SSD holds that tenth. */
static struct tiers_advice advice_of(double data_bytes, double hot_bytes)
{
    const struct tiers_cost_curve curve = {
        .n = 2, .points = {{data_bytes / 100, 0.9}, {data_bytes / 10, 0.99}}};
    struct tiers_advice advice = {.input = {.prices = {4, 0.1, 0.02},
                                            .latencies = {1, 100, 8000},
                                            .memory_bytes = data_bytes,
                                            .data_bytes = data_bytes,
                                            .hot_curve = curve},
                                  .measured = {hot_bytes, data_bytes / 10},
                                  .warm_budget_bytes = data_bytes / 10,
                                  .joint_curve = curve};

    tiers_advice_fit(&advice, 0.01);
    return advice;
}

/* Returns the split of the present sizes, with its total. */
static json_t *now_of(const struct tiers_advice *advice, double history_bytes)
{
    json_t *now = split_of(advice, advice->measured.hot_bytes, advice->warm_budget_bytes);

    bill_total_add(now, advice, history_bytes);
    return now;
}

static json_t *bill_of(const struct tiers_advice *advice, double history_bytes)
{
    json_t *now = now_of(advice, history_bytes);
    json_t *bill = bill_json(advice, history_bytes, now, split_of);
    const json_t *cheapest = json_object_get(bill, "cheapest");

    assert_true(figure(cheapest, "latency_us") <= figure(now, "latency_us") * 1.001);
    assert_true(figure(cheapest, "total_cost") <= figure(now, "total_cost"));
    json_decref(now);
    return bill;
}

TEST(the_total_adds_the_process_the_log_and_the_history)
{
    const struct tiers_advice advice = advice_of(100 * GIB, GIB);

    memory_set(4 * GIB);
    json_t *now = now_of(&advice, 50 * GIB);
    const double rest = (4 * 3 * GIB + 0.1 * 96 * MIB + 0.02 * 50 * GIB) / 1e9;
    assert_true(fabs(figure(now, "total_cost") - figure(now, "cost") - rest) < 1e-6);
    json_decref(now);
}

TEST(a_large_store_keeps_its_hard_disk_and_its_settings_fit_into_their_memory)
{
    const struct tiers_advice advice = advice_of(1000 * GIB, 10 * GIB);
    unsigned long long memory = 0, hot = 0, warm = 0;

    memory_set(16 * GIB);
    json_t *bill = bill_of(&advice, 0);
    assert_null(json_object_get(bill, "hard_disk"));
    assert_int_equal(sscanf(json_string_value(json_object_get(bill, "settings")),
                            "--memory-bytes %lluMiB --hot-bytes %lluMiB --warm-bytes %lluMiB",
                            &memory, &hot, &warm),
                     3);
    assert_in_range(warm, 100 << 10, 500 << 10);
    struct memory_budget parts = {.hot = {.bytes = hot << 20, .fixed = true}};
    assert_true(memory_budget_share(memory << 20, 0, 2, &parts) <= memory << 20);
    json_decref(bill);
}

TEST(a_small_store_is_told_that_only_its_history_can_be_worth_a_hard_disk)
{
    const struct tiers_advice advice = advice_of(100 * MIB, MIB);

    memory_set(GIB);
    json_t *bill = bill_of(&advice, 0);
    assert_non_null(json_object_get(bill, "hard_disk"));
    assert_true(figure(json_object_get(bill, "cheapest"), "share_cold") == 0);
    json_decref(bill);

    bill = bill_of(&advice, 10 * GIB);
    assert_null(json_object_get(bill, "hard_disk"));
    json_decref(bill);
}

TEST(sizes_that_are_about_the_cheapest_get_no_settings)
{
    const struct tiers_advice advice = advice_of(100 * MIB, MIB);

    memory_set(0);
    json_t *bill = bill_of(&advice, 0);
    assert_null(json_object_get(bill, "settings"));
    assert_non_null(
        strstr(json_string_value(json_object_get(bill, "saving")), "already about the cheapest"));
    json_decref(bill);
}
