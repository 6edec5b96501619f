/* Column blocks: every entry reads back as it came, in little room, and damage is never hidden. */
#include "lib/test.h"

#include "lib/random.h"
#include "record/record.h"
#include "warm/block/block.h"
#include "warm/block/item.h"

#include <stdio.h>
#include <stdlib.h>

#define ENTRIES_MAX     WARM_COLUMNS_LINES_MAX
#define KEY_BYTES       40
#define VALUE_BYTES_MAX 3000

/* An entry with an encoded item, as an item block would have it. */
struct given {
    unsigned char key[KEY_BYTES];
    unsigned char item[WARM_ITEM_OVERHEAD_BYTES_MAX + VALUE_BYTES_MAX];
    struct warm_entry entry;
};

static struct {
    struct given given[ENTRIES_MAX + 1];
    size_t n;
    struct warm_builder builder;
    struct warm_name name;
    MDB_val data;
} made;

static unsigned char value[VALUE_BYTES_MAX];

static int made_free(void **state)
{
    (void)state;
    free(made.data.mv_data);
    made.data.mv_data = NULL;
    return 0;
}

/* Begins the next entry, as a deletion. */
static struct given *given_begin(enum tiers_space space, uint64_t number)
{
    struct given *given = &made.given[made.n];
    given->key[0] = (unsigned char)space;
    const int len =
        sprintf((char *)given->key + 1, "orders/2026/order-%010llu", (unsigned long long)number);
    warm_entry_set(&given->entry, warm_val(given->key, 1 + (size_t)len), warm_val(given->item, 0));
    return given;
}

static void given_encode(struct given *given, const struct warm_item *item)
{
    const MDB_val key = warm_key_plain(&given->entry.key);
    given->entry.item.mv_size = warm_item_size(item);
    warm_item_encode(item, &key, given->item);
}

/* Fills a block with the entries that `make` gives. Its allocation ends with it. */
static void block_make(struct random *random, size_t n_max,
                       struct given *(*make)(struct random *random))
{
    made_free(NULL);
    warm_builder_begin(&made.builder, 3);
    made.n = 0;
    while (made.n < n_max && warm_builder_add(&made.builder, &make(random)->entry)) {
        made.n++;
    }
    made.name = made.builder.name;
    made.data.mv_size = warm_builder_size(&made.builder);
    made.data.mv_data = malloc(made.data.mv_size);
    assert_non_null(made.data.mv_data);
    (void)warm_builder_end(&made.builder, &made.data);
}

static int made_open(struct warm_block *ret_block)
{
    const MDB_val name = warm_val(made.name.bytes, made.name.len);
    return warm_block_open(&name, &made.data, ret_block);
}

static void entry_expect(const struct warm_entry *expected, const struct warm_entry *entry)
{
    static unsigned char encoded[sizeof(made.given->item)];
    const void *bytes = entry->item.mv_data;
    assert_int_equal(warm_val_compare(&entry->key, &expected->key), 0);
    assert_int_equal(entry->is_elsewhere, expected->is_elsewhere);
    assert_int_equal(entry->is_first, expected->is_first);
    assert_int_equal(entry->item.mv_size, expected->item.mv_size);
    if (entry->is_decoded) {
        const MDB_val key = warm_key_plain(&entry->key);
        struct warm_item item;
        assert_int_equal(warm_entry_item(entry, &item), 0);
        warm_item_encode(&item, &key, encoded);
        bytes = encoded;
    }
    assert_true(entry->item.mv_size == 0 ||
                memcmp(bytes, expected->item.mv_data, entry->item.mv_size) == 0);
}

/* Reads all entries in order, each by its key, and some by passing others. */
static void made_expect(struct random *random)
{
    struct warm_block first;
    struct warm_name name;
    struct warm_entry entry;
    assert_int_equal(made_open(&first), 0);
    struct warm_block walk = first, jumps = first;
    MDB_val last = warm_val("", 0);
    for (size_t i = 0; i < made.n; i++) {
        const struct warm_entry *expected = &made.given[i].entry;
        assert_int_equal(warm_block_next(&walk, &name, &entry), 0);
        entry_expect(expected, &entry);
        assert_int_equal(warm_block_find(&first, &expected->key, &entry), 0);
        entry_expect(expected, &entry);
        if (random_below(random, 4) == 0) {
            assert_true(warm_block_advance(&jumps, &last, &expected->key, &entry));
            entry_expect(expected, &entry);
            last = expected->key;
        }
    }
    assert_true(warm_block_is_at_end(&walk));
}

/* ---- Entries of every form, with numbers of every width ---- */

static unsigned bits_max;

static uint64_t number_make(struct random *random)
{
    const unsigned bits = (unsigned)random_below(random, bits_max + 1);
    return bits > 0 ? random_next(random) >> (64 - bits) : 0;
}

static uint64_t seldom_make(struct random *random)
{
    return random_below(random, 12) == 0 ? number_make(random) : 0;
}

static struct warm_item metadata_make(struct random *random)
{
    struct warm_item item = {.digest = random_next(random)};
    item.meta.create_revision = number_make(random) / 2;
    item.meta.mod_revision = item.meta.create_revision + number_make(random) / 4;
    item.meta.version = number_make(random) | 1;
    item.meta.flags = seldom_make(random);
    item.meta.expires_ms = seldom_make(random);
    item.claims.lease = seldom_make(random);
    item.claims.holder = seldom_make(random);
    item.claims.lock_index = seldom_make(random);
    item.claims.lock_token = seldom_make(random);
    if (random_below(random, 12) == 0) {
        item.until = item.meta.mod_revision + 1 + number_make(random) / 4;
    }
    return item;
}

static struct given *any_make(struct random *random)
{
    struct given *given = given_begin(WARM_SPACE_KEPT, 1000 * made.n + random_below(random, 1000));
    struct warm_item item = metadata_make(random);
    const bool is_large = random_below(random, 200) == 0;
    const uint32_t len = (uint32_t)random_below(random, is_large ? VALUE_BYTES_MAX : 100);
    const uint64_t form = random_below(random, 8);
    given->entry.is_first = random_below(random, 2) == 0;
    if (form == 0) {
        return given;
    }
    if (form == 1) {
        given->entry.is_elsewhere = random_below(random, 2) == 0;
        given->entry.item.mv_size = given->entry.is_elsewhere ? WARM_VALUE_KEY_BYTES : 1 + len;
        random_fill(random, given->item, given->entry.item.mv_size);
        return given;
    }
    item.value_len = len;
    if (form == 2) {
        item.cold = true;
        item.location.segment = number_make(random);
        item.location.offset = number_make(random);
        item.location.bytes = (uint32_t)number_make(random) | 1;
    } else if (form == 3) {
        item.cold = true;
        item.location = (struct cold_location){7, 4096 * random_below(random, 40), 1800, 8000};
    } else if (form == 4) {
        item.frame = value;
        item.frame_len = len / 2 + 1;
        item.value_len = item.frame_len + 1 + (uint32_t)random_below(random, 100000);
        item.is_headless = random_below(random, 2) == 0;
        item.dictionary = (uint8_t)random_below(random, 17);
    } else {
        item.value = value;
        item.digest = form == 5 ? item.digest : warm_entry_digest(&given->entry, &item);
    }
    given_encode(given, &item);
    return given;
}

TEST_GROUP(NULL, made_free)

/* That includes items which fail their checksum, and short values which do not match their digest.
 */
TEST(every_entry_reads_back_as_it_came)
{
    struct random random = random_new();
    random_fill(&random, value, sizeof(value));
    for (int round = 0; round < 400; round++) {
        bits_max = (unsigned)round % 65;
        block_make(&random, round % 3 == 0 ? 1 + random_below(&random, 3) : ENTRIES_MAX, any_make);
        made_expect(&random);
    }
}

TEST(a_block_is_recognized_without_its_name_and_size)
{
    static unsigned char page[WARM_WIDE_BYTES_MAX];
    struct random random = random_new();
    bits_max = 64;
    for (int round = 0; round < 100; round++) {
        block_make(&random, 1 + random_below(&random, 100), any_make);
        random_fill(&random, page, sizeof(page));
        memcpy(page, made.data.mv_data, made.data.mv_size);
        struct warm_name name = {0};
        MDB_val data = warm_val(page, sizeof(page));
        assert_int_equal(warm_block_identify(&data, &name), made.n);
        assert_int_equal(data.mv_size, made.data.mv_size);
        assert_int_equal(name.len, made.name.len);
        assert_memory_equal(name.bytes, made.name.bytes, name.len);
    }
}

/* ---- Typical entries ---- */

static struct warm_item typical_item(struct random *random)
{
    const uint64_t revision = 5000 + made.n / 100;
    return (struct warm_item){
        .meta = {.create_revision = revision, .mod_revision = revision, .version = 1},
        .digest = random_next(random),
        .value_len = 126 + (uint32_t)random_below(random, 8)};
}

static struct given *packed_make(struct random *random)
{
    struct given *given = given_begin(TIERS_SPACE_USER, made.n);
    struct warm_item item = typical_item(random);
    item.cold = true;
    item.location = (struct cold_location){12, 4096 + made.n / 55 * 1800, 1800, 8100};
    given_encode(given, &item);
    return given;
}

static struct given *tiny_make(struct random *random)
{
    struct given *given = given_begin(TIERS_SPACE_USER, made.n);
    struct warm_item item = typical_item(random);
    item.value = "true";
    item.value_len = 4;
    item.digest = warm_entry_digest(&given->entry, &item);
    given_encode(given, &item);
    return given;
}

static struct given *deletion_make(struct random *random)
{
    (void)random;
    return given_begin(TIERS_SPACE_USER, made.n);
}

TEST(a_key_in_a_pack_takes_little_more_than_its_digest)
{
    struct random random = random_new();
    block_make(&random, ENTRIES_MAX, packed_make);
    made_expect(&random);
    assert_in_range(made.data.mv_size, WARM_BLOCK_BYTES_MAX - 64, WARM_BLOCK_BYTES_MAX);
    assert_in_range(made.data.mv_size / made.n, 8, 10);
}

TEST(a_tiny_value_needs_no_digest_because_the_checksum_covers_it)
{
    struct random random = random_new();
    struct warm_block block;
    block_make(&random, 100, tiny_make);
    made_expect(&random);
    assert_in_range(made.data.mv_size / made.n, 4, 7);
    unsigned char *bytes = made.data.mv_data;
    for (size_t bit = 0; bit < 8 * made.data.mv_size; bit++) {
        bytes[bit / 8] ^= (unsigned char)(1u << bit % 8);
        assert_int_equal(made_open(&block), TIERS_CORRUPT);
        bytes[bit / 8] ^= (unsigned char)(1u << bit % 8);
    }
}

TEST(the_entries_of_a_block_are_limited_even_if_they_take_no_room)
{
    struct random random = random_new();
    block_make(&random, ENTRIES_MAX + 1, deletion_make);
    assert_int_equal(made.n, ENTRIES_MAX);
    made_expect(&random);
}
