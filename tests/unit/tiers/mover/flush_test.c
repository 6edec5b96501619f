/* When generations are flushed. The test drives the mover step by step. */
#include "unit/tiers/engine_fixture.h"

#include "tiers/mover/private.h"

static int set_up(void **state)
{
    struct fixture *f = *state = fixture_new();
    f->options.now_ms = fixture_clock;
    f->options.hot_bytes = 64u << 20;
    f->options.warm_bytes = 128u << 20;
    f->options.flush_bytes = 16u << 20;
    fixture_model(f, 40000);
    return 0;
}

/* Puts the keys [from, to) into a generation of their own. */
static void generation_of(struct fixture *f, size_t from, size_t to, size_t value_len)
{
    model_put_range(f->tiers, f->model, from, to, value_len);
    assert_int_equal(engine_freeze(f->tiers, true), 0);
}

TEST_WITH(several_generations_leave_the_values_and_the_position_of_the_last, set_up,
          fixture_tear_down)
{
    struct fixture *f = *test_state;
    fixture_open(f, false);
    for (size_t i = 0; i < 3; i++) {
        model_put_group(f->tiers, f->model, i, 10);
        generation_of(f, 0, 1, 20 + i);
    }
    assert_int_equal(tiers_flush(f->tiers), 0);
    assert_int_equal(f->durable_index, 6);
    fixture_reopen(f, false);
    model_expect_all(f->model, f->tiers);
}

TEST_WITH(a_flush_comes_before_its_time_when_enough_has_gathered, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    f->options.flush_bytes = 256u << 10;
    fixture_open(f, false);
    size_t n = 0;
    for (; fixture_stats(f).flushes == 0; n += 100) {
        assert_true(dirty_bytes(f->tiers->dirty) < f->options.flush_bytes);
        model_put_range(f->tiers, f->model, n, n + 100, 100);
        (void)mover_step(f->tiers->mover);
    }
    assert_true(n > 500);
    assert_int_equal(f->durable_index, f->model->index);
}

TEST_WITH(nothing_waits_while_an_applier_does, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    f->options.dirty_bytes_max = 200000;
    fixture_open(f, false);
    for (size_t i = 0; i < f->model->n && tiers_apply_ready(f->tiers); i++) {
        model_put_group(f->tiers, f->model, i, 8);
    }
    assert_false(tiers_apply_ready(f->tiers));
    fixture_settle(f);
    assert_true(tiers_apply_ready(f->tiers));
}

/* At first the test only flushes, since demotion makes room. */
static void index_fill_and_recover(struct fixture *f, uint64_t map_bytes, size_t value_len)
{
    f->options.warm_map_bytes = map_bytes;
    fixture_open(f, false);
    warm_sync_skip(f->tiers->warm);
    for (size_t n = 0; !tiers_no_space(f->tiers); n += 100) {
        assert_true(n < f->model->n);
        generation_of(f, n, n + 100, value_len);
        assert_true(mover_flush_due(f->tiers->mover));
        (void)mover_flush_run(f->tiers->mover, false);
    }
    assert_int_equal(f->pauses, 1);
    assert_false(mover_flush_due(f->tiers->mover));
    assert_in_range(f->durable_index, 1, f->model->index - 1);

    for (unsigned seconds = 0; tiers_no_space(f->tiers); seconds++) {
        assert_true(seconds < 60);
        f->clock_ms += 1000;
        fixture_settle(f);
    }
    assert_int_equal(f->durable_index, f->model->index);
    model_expect_all(f->model, f->tiers);
}

TEST_WITH(a_full_index_pauses_the_flush_until_demotion_has_made_room, set_up, fixture_tear_down)
{
    /* The length decides how much of the map the last flush leaves. */
    for (size_t value_len = 1300; value_len <= 1700; value_len += 25) {
        fixture_free(*test_state);
        set_up(test_state);
        index_fill_and_recover(*test_state, 6u << 20, value_len);
    }
}

/* Their pointers take new pages, and only a merge frees the old ones. */
TEST_WITH(the_demotion_of_small_values_leaves_the_last_pages_to_the_merges, set_up,
          fixture_tear_down)
{
    index_fill_and_recover(*test_state, 8u << 20, 200);
}
