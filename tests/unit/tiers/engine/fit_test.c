/* The sizes that tiers_fit_measure announces, against the sizes at which values really move. */
#include "unit/tiers/engine_fixture.h"

#include "tiers/fit.h"

#define MIB         ((uint64_t)1 << 20)
#define KEYS_MAX    20000
#define STEP_KEYS   50
#define VALUE_BYTES 1000

static struct fixture *engine_with(void **state, uint64_t hot_bytes, uint64_t warm_bytes)
{
    struct fixture *f = *state = fixture_new();

    f->options.hot_bytes = hot_bytes;
    f->options.warm_bytes = warm_bytes;
    f->options.now_ms = fixture_clock;
    fixture_model(f, KEYS_MAX);
    fixture_open(f, false);
    return f;
}

static struct tiers_fit fit_of(struct fixture *f)
{
    struct tiers_fit fit;

    tiers_fit_measure(f->tiers, &fit);
    return fit;
}

/* Adds keys until a value leaves `tier`. Returns the last report before that step. */
static struct tiers_fit fill_until_a_value_leaves(struct fixture *f, enum tiers_tier tier)
{
    for (size_t keys = 0;; keys += STEP_KEYS) {
        const struct tiers_fit before = fit_of(f);
        struct tiers_stats stats;

        assert_true(keys < KEYS_MAX);
        fixture_fill(f, f->model, keys, keys + STEP_KEYS, VALUE_BYTES);
        f->clock_ms += 1000;
        fixture_settle(f);
        tiers_stats(f->tiers, &stats);
        if ((tier == TIERS_TIER_HOT ? stats.evictions : stats.demoted_keys) > 0) {
            return before;
        }
    }
}

static void assert_nearly_full(struct tiers_fit_tier tier)
{
    print_message("%zu of %zu bytes\n", (size_t)tier.bytes, (size_t)tier.moves_from_bytes);
    assert_in_range(tier.bytes, tier.moves_from_bytes / 100 * 95, tier.moves_from_bytes);
}

TEST_WITH(values_leave_memory_at_the_announced_size, NULL, fixture_tear_down)
{
    struct fixture *f = engine_with(test_state, 3 * MIB, 16 * MIB);
    const struct tiers_fit last = fill_until_a_value_leaves(f, TIERS_TIER_HOT);

    assert_int_equal(last.tier, TIERS_TIER_HOT);
    assert_nearly_full(last.hot);
    assert_int_equal(fit_of(f).tier, TIERS_TIER_WARM);
}

/* 16 shards hold about 60 of these values each. The first is full when the mean is near 45. */
TEST_WITH(large_values_lower_the_announced_size, NULL, fixture_tear_down)
{
    struct fixture *f = engine_with(test_state, 32 * MIB, 64 * MIB);

    assert_int_equal(fit_of(f).hot.moves_from_bytes, 28 * MIB);
    fixture_fill(f, f->model, 0, 10, 30000);
    assert_in_range(fit_of(f).hot.moves_from_bytes, 19 * MIB, 23 * MIB);
}

TEST_WITH(values_leave_the_ssd_at_the_announced_size, NULL, fixture_tear_down)
{
    struct fixture *f = engine_with(test_state, MIB, 3 * MIB);
    const struct tiers_fit last = fill_until_a_value_leaves(f, TIERS_TIER_WARM);

    assert_int_equal(last.tier, TIERS_TIER_WARM);
    assert_nearly_full(last.warm);
    assert_int_equal(fit_of(f).tier, TIERS_TIER_COLD);
}

TEST_WITH(a_large_memory_does_not_hide_a_full_ssd, NULL, fixture_tear_down)
{
    struct fixture *f = engine_with(test_state, 32 * MIB, MIB);

    assert_int_equal(fill_until_a_value_leaves(f, TIERS_TIER_WARM).tier, TIERS_TIER_HOT);
    assert_int_equal(fit_of(f).tier, TIERS_TIER_COLD);
}

TEST_WITH(the_empty_memory_after_a_restart_is_judged_by_all_data, NULL, fixture_tear_down)
{
    struct fixture *f = engine_with(test_state, 3 * MIB, 16 * MIB);

    fixture_fill(f, f->model, 0, 1500, VALUE_BYTES);
    const uint64_t bytes = fit_of(f).hot.bytes;
    fixture_reopen(f, false);
    assert_int_equal(fit_of(f).tier, TIERS_TIER_HOT);
    assert_in_range(fit_of(f).hot.bytes, bytes - bytes / 8, bytes + bytes / 8);

    f->options.hot_bytes = MIB;
    fixture_reopen(f, false);
    assert_int_equal(fit_of(f).tier, TIERS_TIER_WARM);
}
