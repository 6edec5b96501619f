/* Blocks: a look-up finds exactly the keys that were added, and no damage to a directory passes. */
#include "lib/test.h"

#include "lib/random.h"
#include "tiers/warm/block/block.h"
#include "unit/tiers/old_formats.h"

#include <stdlib.h>

#define KEY_BYTES 7
/* All keys of the letters a and b, which begin one another in every way. */
#define KEYS ((1u << KEY_BYTES) - 2)

struct key {
    size_t len;
    unsigned char bytes[KEY_BYTES];
};

struct made {
    struct warm_name name;
    unsigned char bytes[WARM_BLOCK_BYTES_MAX];
    size_t size;
    bool has[KEYS];
};

static struct key keys[KEYS];

static int keys_compare(const void *a, const void *b)
{
    const struct key *x = a, *y = b;
    return warm_val_compare(&(MDB_val){x->len, (void *)(uintptr_t)x->bytes},
                            &(MDB_val){y->len, (void *)(uintptr_t)y->bytes});
}

static int keys_make(void **state)
{
    (void)state;
    for (unsigned i = 0; i < KEYS; i++) {
        keys[i].len = 1; /* The space */
        for (unsigned bits = i + 2; bits > 1; bits >>= 1) {
            keys[i].bytes[keys[i].len++] = (unsigned char)('a' + (bits & 1));
        }
    }
    qsort(keys, KEYS, sizeof(*keys), keys_compare);
    return 0;
}

static int items_set_up(void **state)
{
    writes_old_formats = true;
    return keys_make(state);
}

static int columns_set_up(void **state)
{
    writes_old_formats = false;
    return keys_make(state);
}

/* The item of a key is the beginning of all keys. */
static struct warm_entry entry_of(size_t i)
{
    return (struct warm_entry){.key = warm_val(keys[i].bytes, keys[i].len),
                               .item = warm_val(keys, i % 3 == 0 ? WARM_VALUE_KEY_BYTES : i % 40),
                               .is_elsewhere = i % 3 == 0,
                               .is_first = i % 5 == 0};
}

static void block_make(struct random *random, struct made *made)
{
    static struct warm_builder builder;
    const uint64_t one_in = 1 + random_below(random, 20), sure = random_below(random, KEYS);
    warm_builder_begin(&builder, 3);
    for (size_t i = 0; i < KEYS; i++) {
        const struct warm_entry entry = entry_of(i);
        made->has[i] = i == sure || random_below(random, one_in) == 0;
        assert_true(!made->has[i] || warm_builder_add(&builder, &entry));
    }
    made->name = builder.name;
    made->size = warm_builder_size(&builder);
    (void)warm_builder_end(&builder, &(MDB_val){made->size, made->bytes});
}

static int made_open(const struct made *made, struct warm_block *ret_block)
{
    const MDB_val name = warm_val(made->name.bytes, made->name.len);
    const MDB_val data = warm_val(made->bytes, made->size);
    return warm_block_open(&name, &data, ret_block);
}

static void entry_expect(size_t i, const struct warm_entry *entry)
{
    const struct warm_entry expected = entry_of(i);
    assert_int_equal(warm_val_compare(&entry->key, &expected.key), 0);
    assert_int_equal(warm_val_compare(&entry->item, &expected.item), 0);
    assert_int_equal(entry->is_elsewhere, expected.is_elsewhere);
    assert_int_equal(entry->is_first, expected.is_first);
}

TEST_GROUP(items_set_up, NULL)
TEST_GROUP(columns_set_up, NULL)

TEST(exactly_the_added_keys_are_found)
{
    static struct made made;
    struct random random = random_new();
    for (int round = 0; round < 500; round++) {
        struct warm_block first, walk;
        struct warm_name name;
        struct warm_entry entry;
        block_make(&random, &made);
        assert_int_equal(made_open(&made, &first), 0);
        walk = first;
        for (size_t i = 0; i < KEYS; i++) {
            struct warm_block block = first;
            const MDB_val key = warm_val(keys[i].bytes, keys[i].len);
            assert_int_equal(warm_block_find(&block, &key, &entry),
                             made.has[i] ? 0 : TIERS_NOT_FOUND);
            if (made.has[i]) {
                entry_expect(i, &entry);
                assert_int_equal(warm_block_next(&walk, &name, &entry), 0);
                entry_expect(i, &entry);
            }
        }
        assert_true(warm_block_is_at_end(&walk));
    }
}

static void flips_expect_refused(struct made *made, unsigned char *bytes, size_t n)
{
    struct warm_block block;
    for (size_t bit = 0; bit < 8 * n; bit++) {
        bytes[bit / 8] ^= (unsigned char)(1u << bit % 8);
        assert_int_equal(made_open(made, &block), TIERS_CORRUPT);
        bytes[bit / 8] ^= (unsigned char)(1u << bit % 8);
    }
}

TEST(every_damage_to_directory_name_or_size_is_found)
{
    static struct made made;
    struct random random = random_new();
    struct warm_block block;
    block_make(&random, &made);
    assert_int_equal(made_open(&made, &block), 0);
    flips_expect_refused(&made, made.bytes,
                         (size_t)((unsigned char *)block.body.mv_data - made.bytes));
    flips_expect_refused(&made, made.name.bytes, made.name.len);
    while (made.size-- > 0) {
        assert_int_equal(made_open(&made, &block), TIERS_CORRUPT);
    }
}

TEST(the_largest_entry_fits_alone)
{
    static struct warm_builder builder;
    static unsigned char bytes[WARM_NAME_BYTES_MAX];
    const struct warm_entry entry = {.key = warm_val(bytes, WARM_NAME_BYTES_MAX - 1),
                                     .item = warm_val(bytes, WARM_BLOCK_ITEM_BYTES_MAX)};
    warm_builder_begin(&builder, 0);
    assert_true(warm_builder_add(&builder, &entry));
    assert_in_range(warm_builder_size(&builder), 4000,
                    WARM_BLOCK_BYTES_MAX + 128 * !writes_old_formats);
    bytes[WARM_NAME_BYTES_MAX - 2] = 1;
    assert_false(warm_builder_add(&builder, &entry));
}

TEST(an_item_of_any_size_reads_back)
{
    static struct warm_builder builder;
    static unsigned char item[WARM_WIDE_ITEM_BYTES_MAX], bytes[WARM_WIDE_BYTES_MAX];
    for (size_t size = 0; size <= sizeof(item); size++) {
        const struct warm_entry entry = {.key = warm_val("\0k", 2), .item = warm_val(item, size)};
        warm_builder_begin(&builder, 0);
        assert_true(warm_builder_add(&builder, &entry));
        const MDB_val name = warm_val("\0\0k", 3);
        const MDB_val data = warm_val(bytes, warm_builder_size(&builder));
        (void)warm_builder_end(&builder, &data);

        struct warm_block block;
        struct warm_entry found;
        assert_int_equal(warm_block_open(&name, &data, &block), 0);
        assert_int_equal(warm_block_find(&block, &entry.key, &found), 0);
        assert_int_equal(found.item.mv_size, size);
    }
}
