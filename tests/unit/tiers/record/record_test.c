/* What a record is made of, and what its digest depends on. */
#include "lib/test.h"

#include "tiers/hot/entry.h"
#include "tiers/record/record.h"

#include <malloc.h>
#include <string.h>

static const struct tiers_meta meta = {
    .create_revision = 1, .mod_revision = 2, .version = 3, .flags = 4, .expires_ms = 5};

TEST(a_record_holds_copies_of_its_key_and_value)
{
    char key[] = "name";
    char value[] = "value";

    struct tiers_record *record = record_new(TIERS_SPACE_SYSTEM, key, 4, value, 5, &meta, NULL);
    assert_non_null(record);
    key[0] = 'x';
    value[0] = 'x';
    assert_int_equal(record->key_len, 4);
    assert_int_equal(record->value_len, 5);
    assert_memory_equal(tiers_record_key(record), "name", 4);
    assert_memory_equal(tiers_record_value(record), "value", 5);
    assert_int_equal(record->space, TIERS_SPACE_SYSTEM);
    assert_false(record->tombstone);
    assert_memory_equal(tiers_record_meta(record), &meta, sizeof(meta));
    tiers_record_release(record);
}

TEST(nothing_of_a_record_overlaps_whatever_the_lengths)
{
    unsigned char key[20], value[20];

    memset(key, 0xaa, sizeof(key));
    memset(value, 0xbb, sizeof(value));
    for (size_t key_len = 1; key_len <= sizeof(key); key_len++) {
        for (size_t value_len = 0; value_len <= sizeof(value); value_len++) {
            struct tiers_record *record =
                record_new(TIERS_SPACE_USER, key, key_len, value, value_len, &meta, NULL);
            assert_non_null(record);
            assert_memory_equal(tiers_record_key(record), key, key_len);
            assert_memory_equal(tiers_record_value(record), value, value_len);
            assert_memory_equal(tiers_record_meta(record), &meta, sizeof(meta));
            assert_int_equal(
                tiers_record_digest(record),
                record_digest(TIERS_SPACE_USER, key, key_len, value, value_len, &meta, NULL));
            const unsigned char *begin = (const unsigned char *)hot_entry_of(record);
            const unsigned char *tail = (const unsigned char *)tiers_record_tail(record);
            assert_true(tail >= record->bytes + key_len + value_len);
            assert_true(tail + sizeof(struct tiers_record_tail) <=
                        begin + malloc_usable_size(hot_entry_of(record)));
            assert_int_equal((uintptr_t)tail % alignof(struct tiers_record_tail), 0);
            tiers_record_release(record);
        }
    }
}

TEST(an_empty_value_may_be_null)
{
    struct tiers_record *record = record_new(TIERS_SPACE_USER, "k", 1, NULL, 0, &meta, NULL);
    assert_non_null(record);
    assert_int_equal(record->value_len, 0);
    assert_int_equal(tiers_record_digest(record),
                     record_digest(TIERS_SPACE_USER, "k", 1, "", 0, &meta, NULL));
    tiers_record_release(record);
}

TEST(the_charge_covers_what_the_allocator_took)
{
    char value[1000] = {0};

    struct tiers_record *record =
        record_new(TIERS_SPACE_USER, "k", 1, value, sizeof(value), &meta, NULL);
    assert_non_null(record);
    assert_true(record->charge > malloc_usable_size(hot_entry_of(record)));
    assert_true(record->charge >= sizeof(struct hot_entry) + sizeof(*record) + 1 + sizeof(value) +
                                      sizeof(struct tiers_record_tail));
    tiers_record_release(record);
}

TEST(a_retained_record_outlives_the_first_release)
{
    struct tiers_record *record = record_new(TIERS_SPACE_USER, "k", 1, "v", 1, &meta, NULL);
    assert_non_null(record);
    tiers_record_retain(record);
    tiers_record_release(record);
    assert_memory_equal(tiers_record_value(record), "v", 1);
    tiers_record_release(record);
}

TEST(a_tombstone_has_no_share_in_the_state_hash)
{
    struct tiers_record *record = record_tombstone_new(TIERS_SPACE_USER, "k", 1, 77);
    assert_non_null(record);
    assert_true(record->tombstone);
    assert_int_equal(tiers_record_digest(record), 0);
    assert_int_equal(tiers_record_meta(record)->mod_revision, 77);
    assert_true(record_key_equals(record, TIERS_SPACE_USER, "k", 1));
    tiers_record_release(record);
}

TEST(keys_are_equal_only_with_their_space_and_length)
{
    struct tiers_record *record = record_new(TIERS_SPACE_USER, "ab", 2, "c", 1, &meta, NULL);
    assert_non_null(record);
    assert_true(record_key_equals(record, TIERS_SPACE_USER, "ab", 2));
    assert_false(record_key_equals(record, TIERS_SPACE_SYSTEM, "ab", 2));
    assert_false(record_key_equals(record, TIERS_SPACE_USER, "abc", 3));
    assert_false(record_key_equals(record, TIERS_SPACE_USER, "aa", 2));
    assert_int_not_equal(record_key_hash(TIERS_SPACE_USER, "ab", 2),
                         record_key_hash(TIERS_SPACE_SYSTEM, "ab", 2));
    tiers_record_release(record);
}

TEST(the_digest_depends_on_everything_replicated)
{
    uint64_t digests[16];
    size_t n = 0;

    digests[n++] = record_digest(TIERS_SPACE_USER, "ab", 2, "cd", 2, &meta, NULL);
    digests[n++] = record_digest(TIERS_SPACE_SYSTEM, "ab", 2, "cd", 2, &meta, NULL);
    digests[n++] = record_digest(TIERS_SPACE_USER, "abc", 3, "d", 1, &meta, NULL);
    digests[n++] = record_digest(TIERS_SPACE_USER, "ab", 2, "ce", 2, &meta, NULL);
    digests[n++] = record_digest(TIERS_SPACE_USER, "ab", 2, "", 0, &meta, NULL);
    for (size_t i = 0; i < 5; i++) {
        struct tiers_meta other = meta;
        uint64_t *const fields[] = {&other.create_revision, &other.mod_revision, &other.version,
                                    &other.flags, &other.expires_ms};
        ++*fields[i];
        digests[n++] = record_digest(TIERS_SPACE_USER, "ab", 2, "cd", 2, &other, NULL);
    }
    struct tiers_claims claims = {0};
    assert_true(record_digest(TIERS_SPACE_USER, "ab", 2, "cd", 2, &meta, &claims) == digests[0]);
    uint64_t *const claimed[] = {&claims.lease, &claims.holder, &claims.lock_index,
                                 &claims.lock_token};
    for (size_t i = 0; i < sizeof(claimed) / sizeof(*claimed); i++) {
        *claimed[i] = 1;
        digests[n++] = record_digest(TIERS_SPACE_USER, "ab", 2, "cd", 2, &meta, &claims);
        *claimed[i] = 0;
    }
    for (size_t i = 0; i < n; i++) {
        for (size_t j = 0; j < i; j++) {
            assert_true(digests[i] != digests[j]);
        }
    }
}

TEST(the_digest_is_the_same_on_every_node)
{
    struct tiers_record *record = NULL;

    /* Stored in warm files and compared between nodes: a change of it is a change of format. */
    assert_true(record_digest(TIERS_SPACE_USER, "key", 3, "value", 5, &meta, NULL) ==
                UINT64_C(0x4C71DDA2C58581D5));
    record = record_new(TIERS_SPACE_USER, "key", 3, "value", 5, &meta, NULL);
    assert_non_null(record);
    assert_true(tiers_record_digest(record) == UINT64_C(0x4C71DDA2C58581D5));
    tiers_record_release(record);
}
