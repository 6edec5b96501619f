/* Claims of leases on keys: they cost nothing where there are none, stay with their key in every
 * tier, and are seen by who observes the changes. engine_test and crash_test move keys with claims
 * at random, and checkpoint_test copies them. */
#include "engine_fixture.h"

#define VALUE_BYTES 100

static const struct tiers_claims lock = {
    .lease = 1ull << 62, .holder = 12, .lock_index = 3, .lock_token = 1};

static int set_up(void **state)
{
    struct fixture *f = fixture_new();
    f->options.now_ms = fixture_clock;
    fixture_open(f, false);
    *state = f;
    return 0;
}

static void put(struct fixture *f, const char *key, size_t value_len,
                const struct tiers_claims *claims)
{
    static const unsigned char value[VALUE_BYTES];
    struct tiers_position position;
    tiers_position_applied(f->tiers, &position);
    tiers_apply_begin(f->tiers, position.index + 1);
    assert_int_equal(tiers_put_claimed(f->tiers, TIERS_SPACE_USER, key, strlen(key), value,
                                       value_len, 0, 0, claims, tiers_revision_next(f->tiers)),
                     0);
    tiers_apply_end(f->tiers);
}

static struct tiers_claims claims_of(struct fixture *f, const char *key)
{
    struct tiers_meta meta;
    struct tiers_claims claims;
    assert_int_equal(tiers_lookup(f->tiers, TIERS_SPACE_USER, key, strlen(key), &meta, &claims), 0);
    return claims;
}

static void assert_claims(struct fixture *f, const char *key, const struct tiers_claims *expected)
{
    struct tiers_claims claims = claims_of(f, key);
    assert_memory_equal(&claims, expected, sizeof(claims));
}

TEST_WITH(claims_last_until_the_next_put, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    const struct tiers_claims none = {0};
    put(f, "a", 10, &lock);
    put(f, "b", 10, NULL);
    assert_claims(f, "a", &lock);
    assert_claims(f, "b", &none);
    fixture_reopen(f, false);
    assert_claims(f, "a", &lock);
    assert_claims(f, "b", &none);
    put(f, "a", 10, NULL);
    assert_claims(f, "a", &none);
    fixture_reopen(f, false);
    assert_claims(f, "a", &none);
}

static uint64_t state_hash(struct fixture *f)
{
    struct tiers_position position;
    tiers_position_applied(f->tiers, &position);
    return position.state_hash;
}

static int put_meta(struct fixture *f, const struct tiers_meta *meta)
{
    static const unsigned char value[VALUE_BYTES];
    struct tiers_position position;
    tiers_position_applied(f->tiers, &position);
    tiers_apply_begin(f->tiers, position.index + 1);
    int error =
        tiers_put_meta(f->tiers, TIERS_SPACE_USER, "a", 1, value, sizeof(value), meta, &lock);
    tiers_apply_end(f->tiers);
    return error;
}

TEST_WITH(a_key_with_given_metadata_equals_the_one_that_was_counted, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    struct tiers_meta before, after;
    struct tiers_claims claims;
    for (int i = 0; i < 3; i++) {
        put(f, "a", VALUE_BYTES, &lock);
    }
    uint64_t hash = state_hash(f);
    assert_int_equal(tiers_lookup(f->tiers, TIERS_SPACE_USER, "a", 1, &before, &claims), 0);
    put(f, "a", 1, NULL);
    assert_int_not_equal(state_hash(f), hash);
    assert_int_equal(put_meta(f, &before), 0);
    for (int i = 0; i < 2; i++) {
        assert_int_equal(state_hash(f), hash);
        assert_int_equal(tiers_lookup(f->tiers, TIERS_SPACE_USER, "a", 1, &after, &claims), 0);
        assert_memory_equal(&after, &before, sizeof(after));
        assert_memory_equal(&claims, &lock, sizeof(claims));
        fixture_reopen(f, false);
    }
    put(f, "a", 1, NULL);
    assert_int_equal(tiers_lookup_meta(f->tiers, TIERS_SPACE_USER, "a", 1, &after), 0);
    assert_int_equal(after.create_revision, 1);
    assert_int_equal(after.version, 4);
}

TEST_WITH(impossible_metadata_is_refused_and_changes_nothing, set_up, fixture_tear_down)
{
    static const struct tiers_meta impossible[] = {
        {.create_revision = 1, .mod_revision = 3, .version = 1}, /* The store is at 2 */
        {.create_revision = 2, .mod_revision = 1, .version = 1},
        {.create_revision = 1, .mod_revision = 1, .version = 0},
    };
    struct fixture *f = *test_state;
    put(f, "a", 1, NULL);
    put(f, "a", 1, NULL);
    uint64_t hash = state_hash(f);
    for (size_t i = 0; i < sizeof(impossible) / sizeof(impossible[0]); i++) {
        assert_int_equal(put_meta(f, &impossible[i]), TIERS_INVALID);
    }
    assert_int_equal(state_hash(f), hash);
    put(f, "a", 1, NULL);
}

static uint32_t charge_of(struct fixture *f, const char *key)
{
    struct tiers_reader *reader = NULL;
    const struct tiers_record *record = NULL;
    assert_int_equal(tiers_reader_open(f->tiers, &reader), 0);
    assert_int_equal(tiers_reader_get_wait(reader, TIERS_SPACE_USER, key, strlen(key), &record), 0);
    uint32_t charge = record->charge;
    tiers_record_release(record);
    tiers_reader_close(reader);
    return charge;
}

TEST_WITH(a_key_without_claims_is_as_before, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    const struct tiers_claims none = {0};
    put(f, "a", 100, NULL);
    put(f, "b", 100, &none);
    put(f, "c", 100, &lock);
    assert_int_equal(charge_of(f, "a"), charge_of(f, "b"));
    assert_true(charge_of(f, "a") < charge_of(f, "c"));
}

struct seen {
    unsigned puts;
    unsigned deletes;
    uint64_t revision;
    struct tiers_claims claims;
};

static void note(void *context, const struct tiers_record *record)
{
    struct seen *seen = context;
    seen->revision = tiers_record_meta(record)->mod_revision;
    seen->claims = record->has_claims ? *tiers_record_claims(record) : (struct tiers_claims){0};
    *(record->tombstone ? &seen->deletes : &seen->puts) += 1;
}

TEST_WITH(an_observer_sees_each_change_inside_its_call, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    struct seen seen = {0};
    bool existed = true;
    put(f, "a", 1, NULL);
    tiers_apply_observe(f->tiers, note, &seen);
    put(f, "a", 1, &lock);
    assert_int_equal(seen.puts, 1);
    assert_int_equal(seen.revision, 2);
    assert_memory_equal(&seen.claims, &lock, sizeof(lock));
    tiers_apply_begin(f->tiers, 10);
    uint64_t revision = tiers_revision_next(f->tiers);
    assert_int_equal(tiers_delete(f->tiers, TIERS_SPACE_USER, "b", 1, revision, &existed), 0);
    assert_false(existed);
    assert_int_equal(seen.deletes, 0);
    assert_int_equal(tiers_delete(f->tiers, TIERS_SPACE_USER, "a", 1, revision, &existed), 0);
    assert_int_equal(seen.deletes, 1);
    assert_int_equal(seen.revision, 3);
    tiers_apply_end(f->tiers);
    tiers_apply_observe(f->tiers, NULL, NULL);
    put(f, "a", 1, NULL);
    assert_int_equal(seen.puts, 1);
}
