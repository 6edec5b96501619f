/* Writers wait for demotion, but only for what it can give them. The mover has no thread, and the
 * clock moves only if a test says so. */
#include "unit/tiers/engine_fixture.h"

#include "base/number.h"
#include "tiers/cold_disk.h"
#include "tiers/mover/private.h"
#include "tiers/resize.h"

#define WARM_BYTES  (1u << 20)
#define FLUSH_BYTES (12u << 20)
#define GROUP_KEYS  100
#define KEYS_MAX    100000
#define STEPS_MAX   10000
/* The steps from one flush to the next, if it waits only for the usual few batches. */
#define STEPS_USUAL 6

/* A batch of demotion takes few keys of this length. So a flush of a few thousand needs more than
 * the usual few batches. */
#define KEY_BYTES 1000

struct flood {
    unsigned flushes;
    size_t value_len;
    uint64_t step_ms; /* The time that each step of the mover takes */
};

struct outcome {
    uint64_t load_before_flush_max;
    unsigned steps_per_flush_max;
};

/* One key in four has a random place. The others ascend. */
static size_t key_make(size_t number, char *ret_key)
{
    const size_t place = number % 4 == 0 ? random_hash(number) % 1000000 : 1000000 + number;
    memset(ret_key, 'k', KEY_BYTES);
    snprintf(ret_key + KEY_BYTES - 14, 15, "%07u%07u", (unsigned)(place % 10000000),
             (unsigned)(number % 10000000));
    return KEY_BYTES;
}

static int set_up(void **state)
{
    struct fixture *f = fixture_new();
    fixture_model(f, KEYS_MAX)->key_make = key_make;
    f->options.hot_bytes = 48u << 20;
    f->options.warm_bytes = WARM_BYTES;
    f->options.flush_bytes = FLUSH_BYTES;
    f->options.cold_segment_bytes = 16u << 20;
    f->options.now_ms = fixture_clock;
    *state = f;
    return 0;
}

/* Writes new keys as fast as the engine takes them, until enough flushes have ended. */
static struct outcome flood_run(struct fixture *f, struct flood flood)
{
    struct mover *mover = f->tiers->mover;
    struct outcome outcome = {0};
    size_t next = f->model->index * GROUP_KEYS;
    unsigned steps = 0;
    for (unsigned flushes = 0; flushes < flood.flushes;) {
        for (; tiers_apply_ready(f->tiers); next += GROUP_KEYS) {
            assert_true(next + GROUP_KEYS <= KEYS_MAX);
            model_put_range(f->tiers, f->model, next, next + GROUP_KEYS, flood.value_len);
        }
        const uint64_t load = mover_warm_load_now(mover);
        const uint64_t durable_index = f->durable_index;
        mover_step(mover);
        f->clock_ms += flood.step_ms;
        assert_true(++steps < STEPS_MAX);
        if (f->durable_index != durable_index) {
            outcome.load_before_flush_max = number_max(outcome.load_before_flush_max, load);
            outcome.steps_per_flush_max = (unsigned)number_max(outcome.steps_per_flush_max, steps);
            steps = 0;
            flushes++;
        }
    }
    print_message("a flush began at a load of up to %llu bytes, after up to %u steps\n",
                  (unsigned long long)outcome.load_before_flush_max, outcome.steps_per_flush_max);
    return outcome;
}

static void warm_bytes_set(struct fixture *f, uint64_t bytes)
{
    f->options.warm_bytes = bytes;
    assert_int_equal(tiers_resize(f->tiers, &f->options, f->text, sizeof(f->text)), 0);
}

TEST_WITH(a_flood_stays_within_an_eighth_above_the_budget, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    /* Urgent demotion ignores the rate limit, or the flood would never end. */
    f->options.cold_write_bytes_per_second_max = 1;
    fixture_open(f, false);
    const struct outcome outcome = flood_run(f, (struct flood){.flushes = 4, .value_len = 200});
    assert_true(fixture_stats(f).warm_index_over_budget);
    assert_in_range(outcome.load_before_flush_max, WARM_BYTES, WARM_BYTES + WARM_BYTES / 8);
    assert_true(outcome.steps_per_flush_max > STEPS_USUAL);
}

TEST_WITH(a_slow_demotion_holds_no_flush_for_long, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    fixture_open(f, false);
    const struct flood flood = {.flushes = 4, .value_len = 200, .step_ms = FLUSH_HOLD_MS_MAX / 4};
    assert_in_range(flood_run(f, flood).steps_per_flush_max, 1, STEPS_USUAL);
}

TEST_WITH(nobody_waits_for_values_that_are_too_small_to_move, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    fixture_open(f, false);
    const struct flood flood = {.flushes = 4, .value_len = 10};
    assert_in_range(flood_run(f, flood).steps_per_flush_max, 1, STEPS_USUAL);
    assert_true(fixture_stats(f).warm_used_bytes > WARM_BYTES + WARM_BYTES / 8);
}

TEST_WITH(nobody_waits_for_values_under_keep_warm, set_up, fixture_tear_down)
{
    static const struct tiers_key all = {.bytes = "k", .len = 1};
    struct fixture *f = *test_state;
    f->options.keep_warm = &all;
    f->options.n_keep_warm = 1;
    fixture_open(f, false);
    const struct flood flood = {.flushes = 4, .value_len = 200};
    assert_in_range(flood_run(f, flood).steps_per_flush_max, 1, STEPS_USUAL);
}

/* The writers pay for their own values, and not for the excess that is already there. */
static void expect_flushes_above_the_budget(struct fixture *f)
{
    const uint64_t load = mover_warm_load_now(f->tiers->mover);
    assert_true(load > 3 * WARM_BYTES);
    const struct flood flood = {.flushes = 1, .value_len = 200};
    assert_in_range(flood_run(f, flood).load_before_flush_max, 2 * WARM_BYTES, load);
}

TEST_WITH(nobody_waits_for_a_lowered_budget, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    f->options.warm_bytes = 64u << 20;
    fixture_open(f, false);
    flood_run(f, (struct flood){.flushes = 4, .value_len = 200});
    warm_bytes_set(f, WARM_BYTES);
    expect_flushes_above_the_budget(f);
}

TEST_WITH(nobody_waits_for_a_cold_disk_that_is_away_or_has_been, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    fixture_open(f, false);
    tiers_cold_suspend(f->tiers, true);
    const struct flood flood = {.flushes = 4, .value_len = 200};
    assert_int_equal(flood_run(f, flood).steps_per_flush_max, 1);
    tiers_cold_suspend(f->tiers, false);
    expect_flushes_above_the_budget(f);
}
