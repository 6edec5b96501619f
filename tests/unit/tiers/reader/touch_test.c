/* Accesses that lists report, after they have read their values from the warm index. */
#include "unit/tiers/fetcher/fetcher_fixture.h"

#include "tiers/lists.h"
#include "warm/block/codec.h"

#define LISTED       (2 * TIERS_PREFETCH_MAX + 5)
#define HOT          (TIERS_PREFETCH_MAX + 3)
#define LISTED_BYTES 100

static int set_up(void **state)
{
    struct fixture *f = store_new();
    fixture_open(f, false);
    model_put_range(f->tiers, f->model, 0, LISTED, LISTED_BYTES);
    assert_int_equal(tiers_flush(f->tiers), 0);
    fixture_reopen(f, false);
    *state = f;
    return 0;
}

static void list_report(struct fixture *f, size_t value_len)
{
    char keys[LISTED][32];
    struct tiers_access accesses[LISTED];
    struct tiers_reader *reader = NULL;

    for (size_t i = 0; i < LISTED; i++) {
        accesses[i] = (struct tiers_access){
            .key = keys[i], .key_len = model_key_text(i, keys[i]), .value_len = value_len};
    }
    assert_int_equal(tiers_reader_open(f->tiers, &reader), 0);
    tiers_reader_heat_add(reader, TIERS_TIER_WARM, accesses, LISTED);
    tiers_reader_close(reader);
}

TEST_WITH(a_hot_tier_with_room_gets_the_listed_keys_that_it_lacks, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;

    (void)store_read(f, 0, HOT);
    const struct tiers_stats before = fixture_stats(f);
    list_report(f, LISTED_BYTES);
    assert_int_equal(fixture_stats(f).hits_hot - before.hits_hot, HOT);
    assert_int_equal(fixture_stats(f).hits_warm - before.hits_warm, LISTED - HOT);
    list_report(f, LISTED_BYTES);
    assert_int_equal(fixture_stats(f).hits_hot - before.hits_hot, HOT + LISTED);
}

TEST_WITH(a_full_hot_tier_gets_no_listed_key, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;

    f->tiers->hot_has_room = false;
    const struct tiers_stats before = fixture_stats(f);
    list_report(f, LISTED_BYTES);
    list_report(f, LISTED_BYTES);
    assert_int_equal(fixture_stats(f).hits_warm - before.hits_warm, 2 * LISTED);
    assert_int_equal(fixture_stats(f).hits_hot, before.hits_hot);
    assert_true(store_heat(f, LISTED - 1) > 0);
}

TEST_WITH(values_too_short_to_compress_only_gain_heat, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;

    const struct tiers_stats before = fixture_stats(f);
    list_report(f, WARM_COMPRESSED_VALUE_MIN - 1);
    assert_int_equal(fixture_stats(f).hits_warm - before.hits_warm, LISTED);
    assert_int_equal(fixture_stats(f).promoted_hot_keys, before.promoted_hot_keys);
    assert_true(store_heat(f, LISTED - 1) > 0);
}
