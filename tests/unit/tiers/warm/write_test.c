/* Many new keys between old ones; a snapshot that is kept while others write. */
#include "lib/test.h"

#include "lib/random.h"
#include "record/record.h"
#include "unit/tiers/warm/fixture.h"

#include <stdio.h>

#define KEYS      4000
#define KEY_BYTES 6

static const struct tiers_record *record_numbered(unsigned number, size_t value_len)
{
    char key[16], value[5000];
    snprintf(key, sizeof(key), "k%05u", number);
    uint64_t random = number;
    for (size_t i = 0; i < value_len; i++) {
        value[i] = (char)random_mix(&random); /* So the value stays uncompressed */
    }
    return record_new(TIERS_SPACE_USER, key, KEY_BYTES, value, value_len, &some_meta, NULL);
}

static void records_put(struct fixture *f, const struct tiers_record **records)
{
    struct warm_write *write = begin(f);
    for (size_t i = 0; i < KEYS; i++) {
        assert_int_equal(warm_put_record(write, records[i]), 0);
    }
    assert_int_equal(warm_write_commit(write), 0);
}

/* The tree has these records, and then the key "z". Releases them. */
static void records_expect(struct fixture *f, const struct tiers_record **records)
{
    struct warm_read *read = NULL;
    struct warm_item item;
    assert_int_equal(warm_read_open(f->warm, &read), 0);
    assert_int_equal(warm_read_begin(read), 0);
    for (size_t i = 0; i < KEYS; i++) {
        assert_int_equal(
            warm_get(read, TIERS_SPACE_USER, tiers_record_key(records[i]), KEY_BYTES, &item), 0);
        assert_int_equal(item.digest, tiers_record_digest(records[i]));
        assert_int_equal(item.value_len, records[i]->value_len);
        assert_memory_equal(item.value, tiers_record_value(records[i]), item.value_len);
        tiers_record_release(records[i]);
    }
    assert_int_equal(warm_get(read, TIERS_SPACE_USER, "z", 1, &item), 0);
    assert_int_equal(usage(f).keys, KEYS + 1);
    warm_read_close(read);
}

IN_RUNS(keys_before_another_one_fill_their_pages)
{
    struct fixture *f = *test_state;
    const struct tiers_record *records[KEYS];
    struct warm_write *write = begin(f);
    put(write, "z", "behind all");
    assert_int_equal(warm_write_commit(write), 0);
    for (unsigned i = 0; i < KEYS; i++) {
        records[i] = record_numbered(i, 256);
    }
    records_put(f, records);
    assert_in_range(usage(f).used_bytes / KEYS, 256, 380);
    records_expect(f, records);
}

IN_BOTH(values_of_any_size_replace_each_other)
{
    struct fixture *f = *test_state;
    struct random random = random_new();
    const struct tiers_record *records[KEYS];
    struct warm_write *write = begin(f);
    for (unsigned i = 0; i < KEYS; i++) {
        records[i] = record_numbered(i, random_below(&random, i % 300 == 0 ? 5000 : 1000));
        if (random_below(&random, 200) == 0) {
            const struct tiers_record *old = record_numbered(i, random_below(&random, 5000));
            assert_int_equal(warm_put_record(write, old), 0);
            tiers_record_release(old);
        }
    }
    put(write, "z", "behind all");
    assert_int_equal(warm_write_commit(write), 0);
    reopen(f);
    records_put(f, records);
    records_expect(f, records);
}

IN_BOTH(a_refreshed_snapshot_has_the_last_commit)
{
    struct fixture *f = *test_state;
    struct warm_read *read = NULL;
    struct warm_item item;
    assert_int_equal(warm_read_open(f->warm, &read), 0);
    assert_int_equal(warm_read_refresh(read), 0);
    assert_int_equal(warm_get(read, TIERS_SPACE_USER, "a", 1, &item), TIERS_NOT_FOUND);
    struct warm_write *write = begin(f);
    put(write, "a", "1");
    assert_int_equal(warm_write_commit(write), 0);
    assert_int_equal(warm_read_refresh(read), 0);
    assert_int_equal(warm_get(read, TIERS_SPACE_USER, "a", 1, &item), 0);
    warm_read_close(read);
}
