/* Other budgets and prefixes for an engine that works. "key/00000" covers the keys [0, 100). */
#include "unit/tiers/fetcher/fetcher_fixture.h"

#include "profiler/profiler.h"
#include "tiers/lists.h"
#include "tiers/memory.h"
#include "tiers/resize.h"

#include <pthread.h>

#define MIB ((uint64_t)1 << 20)

static int set_up(void **state)
{
    *state = store_new();
    return 0;
}

static void resize(struct fixture *f, uint64_t hot_bytes, uint64_t warm_bytes, const char *prefix)
{
    const struct tiers_key key = {prefix, prefix != NULL ? strlen(prefix) : 0};
    const struct tiers_options options = {.hot_bytes = hot_bytes,
                                          .warm_bytes = warm_bytes,
                                          .keep_warm = &key,
                                          .n_keep_warm = prefix != NULL};
    assert_int_equal(tiers_resize(f->tiers, &options, f->text, sizeof(f->text)), 0);
}

TEST_WITH(the_hot_tier_grows_and_shrinks_with_its_curve, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    struct tiers_curve curve;
    f->options.warm_bytes = 64 * MIB;
    fixture_open(f, false);
    store_fill(f);
    store_read(f, 0, KEYS);
    profiler_step(f->tiers->profiler);
    const uint64_t samples = fixture_stats(f).samples;
    assert_true(fixture_stats(f).hot_keys < KEYS / 2);

    resize(f, 16 * MIB, 64 * MIB, NULL);
    fixture_settle(f);
    store_read(f, 0, KEYS);
    assert_int_equal(fixture_stats(f).hot_keys, KEYS);

    resize(f, 1024 * MIB, 1024 * MIB, NULL); /* With a large heat */
    resize(f, MIB, 64 * MIB, NULL);
    assert_in_range(fixture_stats(f).hot_bytes, MIB / 8 * 7, MIB);
    assert_int_equal(f->tiers->budgets.dirty_bytes_max, MIB / 2);
    profiler_step(f->tiers->profiler);
    tiers_curve(f->tiers, &curve);
    assert_int_equal(curve.points[curve.point_now].hot_bytes, MIB);
    assert_true(samples > 0 && curve.samples > samples);
    model_expect_all(f->model, f->tiers);
}

TEST_WITH(unflushed_writes_beyond_the_new_limit_do_not_stop_the_applier, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    f->options.hot_bytes = 32 * MIB;
    fixture_open(f, false);
    model_put_range(f->tiers, f->model, 0, KEYS, VALUE_BYTES);
    resize(f, MIB, 2 * MIB, NULL);
    assert_true(tiers_apply_ready(f->tiers));

    assert_int_equal(tiers_flush(f->tiers), 0);
    assert_true(fixture_stats(f).hot_bytes <= MIB);
    model_put_range(f->tiers, f->model, 0, KEYS / 4, VALUE_BYTES);
    assert_false(tiers_apply_ready(f->tiers));
}

static struct tiers_hot_memory hot_memory(struct fixture *f)
{
    struct tiers_hot_memory memory;
    tiers_hot_memory_measure(f->tiers, &memory);
    return memory;
}

TEST_WITH(a_cap_holds_across_a_resize_and_gives_all_room_back, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    f->options.hot_bytes = 16 * MIB;
    f->options.warm_bytes = 64 * MIB;
    fixture_open(f, false);
    store_fill(f);
    assert_true(hot_memory(f).used_bytes > 2 * MIB);

    tiers_hot_cap(f->tiers, MIB);
    assert_true(hot_memory(f).used_bytes <= MIB);
    assert_true(tiers_hot_loan_max(f->tiers) <= MIB / 2);
    resize(f, 32 * MIB, 64 * MIB, NULL);
    store_read(f, 0, KEYS);
    assert_in_range(hot_memory(f).used_bytes, MIB / 2, MIB);
    assert_int_equal(hot_memory(f).limit_bytes, MIB);
    assert_int_equal(hot_memory(f).budget_bytes, 32 * MIB);

    tiers_hot_cap(f->tiers, TIERS_HOT_UNCAPPED);
    assert_int_equal(hot_memory(f).limit_bytes, 32 * MIB);
    fixture_settle(f);
    store_read(f, 0, KEYS);
    assert_int_equal(fixture_stats(f).hot_keys, KEYS);
    model_expect_all(f->model, f->tiers);
}

TEST_WITH(a_cap_limits_unflushed_writes_too, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    f->options.hot_bytes = 32 * MIB;
    fixture_open(f, false);
    tiers_hot_cap(f->tiers, MIB);
    model_put_range(f->tiers, f->model, 0, KEYS / 4, VALUE_BYTES);
    assert_false(tiers_apply_ready(f->tiers));

    assert_int_equal(tiers_flush(f->tiers), 0);
    tiers_hot_cap(f->tiers, TIERS_HOT_UNCAPPED);
    model_put_range(f->tiers, f->model, 0, KEYS / 4, VALUE_BYTES);
    assert_true(tiers_apply_ready(f->tiers));
}

TEST_WITH(values_leave_a_warm_tier_that_shrinks_and_stay_in_one_that_grows, set_up,
          fixture_tear_down)
{
    struct fixture *f = *test_state;
    fixture_open(f, false);
    const size_t heat_before = heat_bytes(f->tiers->heat);
    resize(f, 2 * MIB, 64 * MIB, NULL);
    assert_true(heat_bytes(f->tiers->heat) > heat_before);
    store_fill(f);
    assert_int_equal(fixture_stats(f).cold_keys, 0);

    resize(f, 2 * MIB, 2 * MIB, NULL);
    store_pass(f, 2000);
    assert_true(fixture_stats(f).warm_used_bytes <= 2 * MIB);
    assert_int_equal(heat_bytes(f->tiers->heat), heat_before);
    model_expect_all(f->model, f->tiers);
}

TEST_WITH(values_return_under_a_new_prefix_and_leave_without_it, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    fixture_open(f, false);
    store_fill(f);
    assert_true(store_cold_keys(f, 0, KEYS) > 0);

    resize(f, 2 * MIB, 2 * MIB, "never walked");
    resize(f, 2 * MIB, 2 * MIB, "key/");
    store_pass(f, 10000);
    assert_int_equal(store_cold_keys(f, 0, KEYS), 0);
    assert_int_equal(fixture_stats(f).keep_warm_over_budget, 1);

    /* The mover had found that nothing can leave. */
    resize(f, 2 * MIB, 2 * MIB, "key/00000");
    store_pass(f, 5000);
    assert_int_equal(store_cold_keys(f, 0, 100), 0);
    assert_int_equal(fixture_stats(f).keep_warm_keys, 100);
    assert_true(fixture_stats(f).warm_used_bytes <= 2 * MIB);

    resize(f, 2 * MIB, 2 * MIB, NULL);
    store_turn(f);
    assert_int_equal(fixture_stats(f).keep_warm_keys, 0);
    model_expect_all(f->model, f->tiers);
}

TEST_WITH(a_refusal_changes_nothing, set_up, fixture_tear_down)
{
    static const struct tiers_key good = {"key/", 4}, empty = {"", 0};
    static const struct tiers_options wrong[] = {
        {.hot_bytes = MIB - 1, .warm_bytes = 8 * MIB, .keep_warm = &good, .n_keep_warm = 1},
        {.hot_bytes = 8 * MIB, .warm_bytes = 0, .keep_warm = &good, .n_keep_warm = 1},
        {.hot_bytes = 8 * MIB, .warm_bytes = 8 * MIB, .keep_warm = &empty, .n_keep_warm = 1},
        /* Too little for 256 shards */
        {.hot_bytes = 3 * MIB, .warm_bytes = 8 * MIB, .keep_warm = &good, .n_keep_warm = 1}};
    struct fixture *f = *test_state;
    struct tiers_placement placement;
    f->options.hot_bytes = 8192 * MIB;
    fixture_open(f, false);
    model_put_group(f->tiers, f->model, 0, 10);
    assert_int_equal(tiers_flush(f->tiers), 0);
    for (size_t i = 0; i < sizeof(wrong) / sizeof(*wrong); i++) {
        f->text[0] = '\0';
        assert_int_equal(tiers_resize(f->tiers, &wrong[i], f->text, sizeof(f->text)),
                         TIERS_INVALID);
        assert_non_null(strstr(f->text, "must"));
    }
    store_turn(f);
    tiers_placement(f->tiers, &placement);
    assert_int_equal(placement.hot.budget_bytes, 8192 * MIB);
    assert_int_equal(placement.warm.budget_bytes, 2 * MIB);
    assert_int_equal(fixture_stats(f).keep_warm_keys, 0);
}

struct resizer {
    struct tiers *tiers;
    atomic_bool stop;
    atomic_uint resizes, failures;
};

static void *resizer_run(void *argument)
{
    static const struct tiers_key prefixes[] = {{"key/00001", 9}, {"key/00003", 9}};
    struct resizer *resizer = argument;
    for (unsigned i = 0; !atomic_load(&resizer->stop); i++) {
        const struct tiers_options options = {.hot_bytes = MIB << i % 5,
                                              .warm_bytes = MIB << i % 4,
                                              .keep_warm = prefixes,
                                              .n_keep_warm = i % 3};
        resizer->failures += tiers_resize(resizer->tiers, &options, NULL, 0) != 0;
        resizer->resizes++;
        poll(NULL, 0, 2);
    }
    return NULL;
}

static bool should_move(void *context, const void *block)
{
    return true;
}

/* Does all else that changes the hot tier's memory: it caps, borrows and compacts. */
static void *governor_run(void *argument)
{
    struct resizer *resizer = argument;
    struct tiers_hot_compaction compaction = {.should_move = should_move};
    for (unsigned i = 0; !atomic_load(&resizer->stop); i++) {
        const uint64_t cap = i % 4 == 0 ? TIERS_HOT_UNCAPPED : i % 4 * MIB;
        struct tiers_hot_memory memory;
        tiers_hot_cap(resizer->tiers, cap);
        tiers_hot_loan_set(resizer->tiers, i % 2 * tiers_hot_loan_max(resizer->tiers));
        for (int step = 0; step < 8; step++) {
            (void)tiers_hot_compact(resizer->tiers, &compaction);
        }
        tiers_hot_memory_measure(resizer->tiers, &memory);
        resizer->failures +=
            memory.limit_bytes != (cap < memory.budget_bytes ? cap : memory.budget_bytes);
        poll(NULL, 0, 1);
    }
    return NULL;
}

TEST_WITH(reads_and_writes_go_on_during_resizes_caps_and_compaction, set_up, fixture_tear_down)
{
    static struct resizer resizer;
    struct fixture *f = *test_state;
    pthread_t thread, governor;
    f->options.now_ms = NULL;
    f->options.policy = "s3fifo";
    fixture_open(f, true);
    resizer.tiers = f->tiers;
    assert_int_equal(pthread_create(&thread, NULL, resizer_run, &resizer), 0);
    assert_int_equal(pthread_create(&governor, NULL, governor_run, &resizer), 0);
    for (size_t i = 0; i < 40 || atomic_load(&resizer.resizes) < 60; i++) {
        const size_t from = i * 200 % KEYS;
        fixture_apply_ready_await(f->tiers);
        model_put_range(f->tiers, f->model, from, from + 200, VALUE_BYTES);
        store_read(f, from / 2, from / 2 + 200);
    }
    atomic_store(&resizer.stop, true);
    pthread_join(thread, NULL);
    pthread_join(governor, NULL);
    assert_int_equal(resizer.failures, 0);
    model_expect_all(f->model, f->tiers);
}
