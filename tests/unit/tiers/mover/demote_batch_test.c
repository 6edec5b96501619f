/* Which keys a batch of demotion covers. The mover has no thread, so one call is one batch. */
#include "unit/tiers/fetcher/fetcher_fixture.h"

#include "tiers/mover/private.h"

/* The first keys, whose values are cold when a test begins. */
#define COLD_KEYS 100
/* One such value fills a batch, since the warm tier is within its budget. */
#define LARGE_VALUE_BYTES (48u << 10)

/* Opens a store whose hand is before the first key. */
static int set_up(void **state)
{
    struct fixture *f = store_new();
    fixture_open(f, false);
    store_fill(f);
    f->options.warm_bytes *= 2;
    fixture_reopen(f, false);
    assert_int_equal(store_cold_keys(f, 0, COLD_KEYS), COLD_KEYS);
    *state = f;
    return 0;
}

static void large_value_put(struct fixture *f, size_t number)
{
    fixture_fill(f, f->model, number, number + 1, LARGE_VALUE_BYTES);
    assert_false(store_is_cold(f, number));
}

TEST_WITH(a_full_batch_leaves_the_cold_keys_after_it_to_the_next, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    large_value_put(f, 0);
    mover_demote(f->tiers->mover);
    assert_true(store_is_cold(f, 0));

    large_value_put(f, 1);
    mover_demote(f->tiers->mover);
    assert_true(store_is_cold(f, 1));
}

TEST_WITH(a_batch_that_the_last_key_fills_ends_the_round, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    struct mover *mover = f->tiers->mover;
    for (size_t i = COLD_KEYS; i < KEYS; i++) {
        model_delete_group(f->tiers, f->model, i);
    }
    large_value_put(f, COLD_KEYS);
    const uint64_t rounds = mover->demotion.rounds;
    mover_demote(mover);
    assert_true(store_is_cold(f, COLD_KEYS));
    assert_int_equal(mover->demotion.rounds, rounds + 1);
}
