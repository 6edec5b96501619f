/* Compaction moves the records of the hot tier, and nobody notices. */
#include "unit/tiers/fetcher/fetcher_fixture.h"

#include "hot/entry.h"
#include "tiers/memory.h"

#define MIB ((uint64_t)1 << 20)

static int set_up(void **state)
{
    struct fixture *f = store_new();
    f->options.hot_bytes = 32 * MIB;
    f->options.warm_bytes = 64 * MIB;
    *state = f;
    return 0;
}

/* Names the block `context`, or every block if that is NULL. */
static bool should_move(void *context, const void *block)
{
    return context == NULL || block == context;
}

/* Runs a pass, and returns the bytes that it has moved. */
static uint64_t compact(struct fixture *f, void *block)
{
    struct tiers_hot_compaction compaction = {.should_move = should_move, .context = block};
    while (tiers_hot_compact(f->tiers, &compaction)) {
    }
    return compaction.moved_bytes;
}

/* Returns the record of the key "k", with a reference. */
static const struct tiers_record *peek(struct fixture *f)
{
    const struct tiers_record *record = NULL;
    const uint64_t hash = record_key_hash(TIERS_SPACE_USER, "k", 1);
    assert_int_equal(hot_peek(f->tiers->hot, hash, TIERS_SPACE_USER, "k", 1, &record), HOT_HIT);
    return record;
}

TEST_WITH(all_clean_records_move_and_stay_the_same, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    fixture_open(f, false);
    model_put_range(f->tiers, f->model, 0, KEYS, VALUE_BYTES);
    assert_int_equal(compact(f, NULL), 0);

    assert_int_equal(tiers_flush(f->tiers), 0);
    const struct tiers_stats before = fixture_stats(f);
    assert_int_equal(before.hot_keys, KEYS);
    assert_in_range(compact(f, NULL), KEYS * VALUE_BYTES, before.hot_bytes);
    assert_int_equal(fixture_stats(f).hot_keys, KEYS);
    model_expect_all(f->model, f->tiers);
    assert_int_equal(fixture_stats(f).hits_warm, before.hits_warm);
}

TEST_WITH(a_record_moves_with_its_claims_and_marks_once_it_is_released, set_up, fixture_tear_down)
{
    static const struct tiers_meta meta = {.create_revision = 3, .mod_revision = 4, .version = 2};
    static const struct tiers_claims claims = {.lease = 7, .lock_token = 9};
    struct fixture *f = *test_state;
    fixture_open(f, false);
    const uint64_t hash = record_key_hash(TIERS_SPACE_USER, "k", 1);
    const struct tiers_record *record = NULL;
    uint64_t ticket = 0;
    assert_int_equal(hot_get(f->tiers->hot, hash, TIERS_SPACE_USER, "k", 1, &record, &ticket),
                     HOT_MISS);
    record = tiers_record_make("k", 1, "value", 5, &meta, &claims);
    const uint64_t digest = tiers_record_tail(record)->digest;
    void *block = hot_entry_of(record);
    hot_entry_of(record)->passing = 1;
    assert_true(hot_admit(f->tiers->hot, hash, record, ticket, false));
    assert_int_equal(compact(f, block), 0);

    tiers_record_release(record);
    assert_true(compact(f, block) > 0);
    record = peek(f);
    assert_ptr_not_equal(hot_entry_of(record), block);
    assert_true(hot_entry_of(record)->was_read && hot_entry_of(record)->passing == 1);
    assert_int_equal(tiers_record_tail(record)->digest, digest);
    assert_memory_equal(tiers_record_meta(record), &meta, sizeof(meta));
    assert_memory_equal(tiers_record_claims(record), &claims, sizeof(claims));
    assert_memory_equal(tiers_record_value(record), "value", 5);
    tiers_record_release(record);
}
