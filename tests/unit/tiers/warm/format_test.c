/* How an index of the old formats converts to the dense ones. */
#include "lib/test.h"

#include "tiers/defragment.h"
#include "unit/tiers/engine_fixture.h"
#include "unit/tiers/old_formats.h"
#include "unit/tiers/warm/census.h"
#include "warm/block/frame.h"
#include "warm/merge.h"
#include "warm/private.h"

#define KEYS        12000
#define VALUE_BYTES 200

static struct census census_take(struct fixture *f)
{
    struct census census;
    assert_int_equal(census_count(f->tiers->warm, &census), 0);
    assert_int_equal(fixture_stats(f).warm_stored_bytes, census.stored_bytes);
    return census;
}

static void defragment(struct fixture *f)
{
    const uint64_t ticket = tiers_defragment(f->tiers);
    for (int i = 0; tiers_defragment_status(f->tiers, ticket) == TIERS_PENDING; i++) {
        assert_true(i < 1000);
        (void)mover_step(f->tiers->mover);
    }
    assert_int_equal(tiers_defragment_status(f->tiers, ticket), 0);
}

/* Makes a store in the old formats, whose keys are all warm and in the base. */
static struct fixture *old_make(uint64_t text_revision)
{
    struct fixture *f = fixture_new();
    f->options.warm_bytes = 64u << 20;
    writes_old_formats = true;
    model_text_revision = text_revision;
    fixture_open(f, false);
    fixture_fill(f, fixture_model(f, KEYS), 0, KEYS, VALUE_BYTES);
    fixture_settle(f);
    defragment(f);
    writes_old_formats = false;
    fixture_reopen(f, false);
    return f;
}

static int text_set_up(void **state)
{
    *state = old_make(0);
    return 0;
}

static int random_set_up(void **state)
{
    *state = old_make(UINT64_MAX);
    return 0;
}

TEST_WITH(the_first_commit_begins_to_take_the_heads_off_all_frames, text_set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    const uint64_t used_bytes = fixture_stats(f).warm_used_bytes;
    assert_int_equal(f->tiers->warm->format, WARM_FORMAT_WIDE);
    assert_int_equal(census_take(f).whole_frames, KEYS);
    model_put_group(f->tiers, f->model, 7, VALUE_BYTES);
    assert_int_equal(tiers_flush(f->tiers), 0);
    fixture_reopen(f, false);
    assert_int_equal(f->tiers->warm->format, WARM_FORMAT_DENSE);
    fixture_settle(f);
    assert_int_equal(census_take(f).headless_frames, KEYS);
    defragment(f);
    assert_int_equal(census_take(f).item_blocks, 0);
    assert_in_range(fixture_stats(f).warm_used_bytes, 0, used_bytes - 25 * KEYS);
    fixture_reopen(f, false);
    model_expect_all(f->model, f->tiers);
}

TEST_WITH(merges_convert_what_they_change_and_defragment_the_rest, random_set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    struct warm *warm = f->tiers->warm;
    const size_t n_blocks = census_take(f).item_blocks;
    bool is_last = false;
    model_put_group(f->tiers, f->model, KEYS / 2, VALUE_BYTES);
    assert_int_equal(tiers_flush(f->tiers), 0);
    assert_int_equal(warm_major_step(warm, UINT64_MAX, &is_last), 0);
    assert_in_range(census_take(f).item_blocks, n_blocks - 10, n_blocks - 1);

    assert_int_equal(warm_convert_step(warm, 20 * WARM_BLOCK_BYTES_MAX), 0);
    assert_in_range(census_take(f).item_blocks, n_blocks - 30, n_blocks - 21);
    fixture_reopen(f, false);
    model_expect_all(f->model, f->tiers);

    assert_true(warm_convert_due(f->tiers->warm));
    defragment(f);
    assert_int_equal(census_take(f).item_blocks, 0);
    assert_int_equal(fixture_stats(f).warm_garbage_bytes, 0);
    fixture_reopen(f, false);
    assert_false(warm_convert_due(f->tiers->warm));
    model_expect_all(f->model, f->tiers);
}
