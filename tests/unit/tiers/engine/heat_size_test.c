/* The memory of the access statistics, in engines whose budgets allow the largest tables. */
#include "unit/tiers/fetcher/fetcher_fixture.h"

#include "heat/heat_file.h"
#include "tiers/resize.h"

#define MIB        ((uint64_t)1 << 20)
#define FULL_BYTES (HEAT_SKETCH_BYTES_MAX + HEAT_TRACKER_BYTES_MAX)
#define MANY_KEYS  270000

static int set_up(void **state)
{
    struct fixture *f = *state = fixture_new();
    f->options.now_ms = fixture_clock;
    f->options.hot_bytes = 1024 * MIB;
    f->options.warm_bytes = 256 * MIB;
    fixture_model(f, MANY_KEYS);
    fixture_open(f, false);
    return 0;
}

static size_t tables_bytes(const struct fixture *f)
{
    return heat_words(f->tiers->heat) * sizeof(uint64_t);
}

/* Counts `n` reads of the key 0, and returns its heat. */
static unsigned heat_raise(struct fixture *f, unsigned n)
{
    char key[32];
    const size_t key_len = model_key_text(0, key);
    for (unsigned i = 0; i < n; i++) {
        heat_touch(f->tiers->heat, record_key_hash(TIERS_SPACE_USER, key, key_len));
    }
    return store_heat(f, 0);
}

static size_t no_hashes(void *, uint64_t *, size_t)
{
    return 0;
}

TEST_WITH(the_tables_grow_with_the_keys_and_keep_their_counts, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    store_fill(f);
    store_pass(f, 2000);
    assert_int_equal(tables_bytes(f), 3 * MIB);
    assert_int_equal(heat_raise(f, 9), 9);
    const unsigned reads = store_use(f, 0).count;

    model_put_range(f->tiers, f->model, KEYS, MANY_KEYS, 1);
    assert_int_equal(tiers_flush(f->tiers), 0);
    store_pass(f, 2000);
    assert_int_equal(tables_bytes(f), 12 * MIB);
    assert_int_equal(store_heat(f, 0), 9);
    assert_true(reads > 0 && store_use(f, 0).count == reads);
}

TEST_WITH(cold_values_bring_the_full_size, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    struct tiers_options options = {.hot_bytes = 1024 * MIB, .warm_bytes = 2 * MIB};
    store_fill(f);
    assert_int_equal(tiers_resize(f->tiers, &options, f->text, sizeof(f->text)), 0);
    store_pass(f, 2000);
    assert_true(fixture_stats(f).cold_keys > 0);

    fixture_reopen(f, false);
    assert_int_equal(tables_bytes(f), FULL_BYTES);
}

TEST_WITH(a_file_of_the_full_size_loads_into_a_small_store, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    heat_resize(f->tiers->heat, HEAT_SKETCH_BYTES_MAX, HEAT_TRACKER_BYTES_MAX);
    assert_int_equal(heat_raise(f, 9), 9);
    assert_true(heat_file_save(f->warm_dir, f->tiers->heat, no_hashes, NULL) > FULL_BYTES);

    fixture_reopen(f, false);
    assert_int_equal(tables_bytes(f), 3 * MIB);
    assert_int_equal(store_heat(f, 0), 9);
}
