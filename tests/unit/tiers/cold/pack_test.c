/* The codec of packs returns what it was given, refuses damage, and blanks members within the pack's size. */
#include "cold/pack.h"

#include "cold/record.h"
#include "lib/packs.h"
#include "lib/random.h"
#include "lib/test.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum content { DOCUMENTS, NOISE, ALIKE, PERIODIC, COUNTERS, TENANTS, CONTENTS };

struct sample {
    struct cold_pack *written, *read;
    struct cold_dictionary *dictionary;
    struct random random;
    size_t n;
    struct cold_item items[COLD_PACK_MEMBERS_MAX + 1];
    char keys[COLD_PACK_MEMBERS_MAX + 1][32];
    unsigned char values[COLD_PACK_MEMBERS_MAX + 1][COLD_PACK_VALUE_BYTES_MAX];
    unsigned char bytes[COLD_PACK_BYTES_MAX];
    size_t n_bytes;
};

static int set_up(void **state)
{
    static const char alike[] =
        "{\"state\":\"active\",\"owner\":\"user-1\",\"region\":\"eu-west\"}";
    struct sample *sample = *state = calloc(1, sizeof(*sample));
    sample->written = cold_pack_new();
    sample->read = cold_pack_new();
    sample->random = random_new();
    assert_int_equal(cold_dictionary_new(alike, sizeof(alike), &sample->dictionary), 0);
    return 0;
}

static int tear_down(void **state)
{
    struct sample *sample = *state;
    cold_pack_free(sample->written);
    cold_pack_free(sample->read);
    cold_dictionary_release(sample->dictionary);
    free(sample);
    return 0;
}

#define PACK_TEST(name) TEST_WITH(name, set_up, tear_down)

/* The last four compress so well that each gap between them costs bytes. */
static size_t value_make(enum content content, uint64_t seed, size_t i, unsigned char *value)
{
    const uint64_t own = random_hash(seed + i);
    const size_t field = i % (2 + seed % 23);
    size_t len = 16 + random_hash(seed + field) % 60;
    switch (content) {
    case DOCUMENTS:
        return (size_t)sprintf((char *)value,
                               "{\"state\":\"active\",\"owner\":\"user-%u\",\"tag\":\"%016llx\"}",
                               (unsigned)(own % 1000), (unsigned long long)own);
    case NOISE:
        len = own % (1 + seed % COLD_PACK_VALUE_BYTES_MAX);
        random_mix_fill(own, value, len);
        return len;
    case ALIKE:
        memset(value, 'a', len);
        return len;
    case COUNTERS:
        return (size_t)sprintf((char *)value, "the value of number %012zu", seed % 100000 + i);
    default:
        random_mix_fill(content == TENANTS && field == 0 ? own : seed + field, value, len);
        return len;
    }
}

/* Adds members until the pack is full or has `n_max`, and encodes it. */
static void sample_make(struct sample *sample, enum content content, size_t n_max)
{
    const uint64_t seed = random_next(&sample->random) >> 1;
    cold_pack_clear(sample->written);
    for (sample->n = 0; sample->n < n_max; sample->n++) {
        const size_t i = sample->n;
        struct cold_item *item = &sample->items[i];
        *item =
            (struct cold_item){.key = sample->keys[i],
                               .key_len = (size_t)sprintf(sample->keys[i], "folder/%05zu", 2 * i),
                               .meta = {.create_revision = 1, .mod_revision = 1, .version = 1},
                               .value = sample->values[i],
                               .value_len = value_make(content, seed, i, sample->values[i])};
        if (content == NOISE) {
            random_fill(&sample->random, &item->meta, sizeof(item->meta));
        }
        if (!cold_pack_add(sample->written, item)) {
            break;
        }
    }
    assert_int_equal(cold_pack_encode(sample->written, seed % 2 ? sample->dictionary : NULL,
                                      sample->bytes, &sample->n_bytes),
                     0);
}

static int sample_decode(struct sample *sample)
{
    return cold_pack_decode(sample->read, sample->bytes, sample->n_bytes, sample->dictionary);
}

static bool member_is_there(const struct sample *sample, size_t i)
{
    const struct cold_item *item = &sample->items[i];
    struct cold_item found;
    if (!cold_pack_find(sample->read, item->key, item->key_len, &found)) {
        return false;
    }
    assert_memory_equal(&found.meta, &item->meta, sizeof(item->meta));
    assert_int_equal(found.value_len, item->value_len);
    assert_true(memcmp(found.value, item->value, item->value_len) == 0);
    return true;
}

PACK_TEST(members_come_back_as_they_were_added)
{
    struct sample *sample = *test_state;
    for (unsigned round = 0; round < 600; round++) {
        sample_make(sample, round % CONTENTS, 1 + random_below(&sample->random, 400));
        size_t size = 0;
        assert_int_equal(cold_record_size(sample->bytes, &size), 0);
        assert_int_equal(size, sample->n_bytes);
        assert_true(cold_record_is_intact(sample->bytes, size));
        assert_int_equal(sample_decode(sample), 0);
        assert_int_equal(cold_pack_count(sample->read), sample->n);
        for (size_t i = 0; i < sample->n; i++) {
            assert_true(member_is_there(sample, i));
        }
        struct cold_item found;
        assert_false(cold_pack_find(sample->read, "folder/00001", 12, &found));
    }
}

PACK_TEST(the_shares_of_the_members_cover_the_pack)
{
    struct sample *sample = *test_state;
    for (enum content content = 0; content < CONTENTS; content++) {
        sample_make(sample, content, SIZE_MAX);
        const struct cold_location place = {.bytes = (uint32_t)sample->n_bytes,
                                            .plain_bytes = cold_pack_plain_bytes(sample->written)};
        size_t sum = 0;
        for (size_t i = 0; i < sample->n; i++) {
            assert_true(cold_share(&place, sample->items[i].value_len) > 0);
            sum += cold_share(&place, sample->items[i].value_len);
        }
        assert_in_range(sum, sample->n_bytes, sample->n_bytes + sample->n);
    }
}

PACK_TEST(only_ascending_user_keys_with_small_values_join)
{
    struct sample *sample = *test_state;
    sample_make(sample, DOCUMENTS, 2);
    assert_false(cold_pack_add(sample->written, &sample->items[0]));
    assert_false(cold_pack_add(sample->written, &sample->items[1]));
    assert_false(cold_pack_suits(&(struct cold_item){.space = TIERS_SPACE_SYSTEM, .key_len = 1}));
    assert_false(cold_pack_suits(
        &(struct cold_item){.key_len = 1, .value_len = COLD_PACK_VALUE_BYTES_MAX + 1}));
}

PACK_TEST(the_longest_keys_fit_whether_they_resemble_each_other_or_not)
{
    struct sample *sample = *test_state;
    static unsigned char key[TIERS_LONG_KEY_BYTES_MAX];
    const struct cold_item item = {.key = key, .key_len = sizeof(key), .value = ""};
    for (size_t differing = 0; differing < sizeof(key); differing += sizeof(key) - 1) {
        cold_pack_clear(sample->written);
        key[differing] = 0;
        do {
            key[differing]++;
            random_fill(&sample->random, key + differing + 1, sizeof(key) - differing - 1);
        } while (cold_pack_add(sample->written, &item));
        assert_int_equal(cold_pack_encode(sample->written, NULL, sample->bytes, &sample->n_bytes),
                         0);
        assert_int_equal(sample_decode(sample), 0);
        assert_in_range(cold_pack_count(sample->read), 5, 12);
    }
}

PACK_TEST(each_flipped_bit_is_noticed_even_in_the_pack_that_was_decoded_last)
{
    struct sample *sample = *test_state;
    sample_make(sample, DOCUMENTS, 20);
    for (size_t bit = 0; bit < 8 * sample->n_bytes; bit++) {
        assert_int_equal(sample_decode(sample), 0);
        sample->bytes[bit / 8] ^= 1 << bit % 8;
        assert_int_equal(sample_decode(sample), TIERS_CORRUPT);
        sample->bytes[bit / 8] ^= 1 << bit % 8;
    }
}

PACK_TEST(a_pack_is_no_record_and_needs_its_dictionary)
{
    struct sample *sample = *test_state;
    struct cold_codec *codec = cold_codec_new();
    struct cold_item item;
    sample_make(sample, DOCUMENTS, 20);
    assert_int_equal(
        cold_pack_encode(sample->written, sample->dictionary, sample->bytes, &sample->n_bytes), 0);
    assert_int_equal(cold_record_dictionary(sample->bytes), sample->dictionary->id);
    assert_int_equal(cold_pack_decode(sample->read, sample->bytes, sample->n_bytes, NULL),
                     TIERS_CORRUPT);
    assert_int_equal(
        cold_record_decode(codec, sample->bytes, sample->n_bytes, sample->dictionary, &item),
        TIERS_CORRUPT);
    cold_codec_free(codec);
}

/* Blanks each remaining member with this chance, and notes it in `is_blank`. */
static void some_blank(struct sample *sample, unsigned percent, bool *is_blank)
{
    assert_int_equal(sample_decode(sample), 0);
    for (size_t i = 0, member = 0; i < sample->n; i++) {
        if (is_blank[i]) {
            continue;
        }
        is_blank[i] = random_below(&sample->random, 100) < percent;
        if (is_blank[i]) {
            cold_pack_mark(sample->read, member);
        }
        member++;
    }
    assert_int_equal(cold_pack_blank(sample->read, sample->dictionary, sample->bytes), 0);
    assert_int_equal(sample_decode(sample), 0);
    for (size_t i = 0; i < sample->n; i++) {
        assert_int_equal(member_is_there(sample, i), !is_blank[i]);
    }
}

/* TIERKV_PACK_ROUNDS sets the number of packs. */
PACK_TEST(any_members_can_be_blanked_and_later_more)
{
    struct sample *sample = *test_state;
    const uint64_t rounds = environment_number("TIERKV_PACK_ROUNDS", 3000);
    for (uint64_t round = 0; round < rounds; round++) {
        bool is_blank[COLD_PACK_MEMBERS_MAX] = {0};
        sample_make(sample, round % CONTENTS, 1 + random_below(&sample->random, 400));
        some_blank(sample, 1 + (unsigned)random_below(&sample->random, 50), is_blank);
        some_blank(sample, 1 + (unsigned)random_below(&sample->random, 100), is_blank);
        assert_int_equal(cold_pack_plain_bytes(sample->read),
                         cold_pack_plain_bytes(sample->written));
    }
}

PACK_TEST(a_blanked_value_is_gone_from_the_bytes)
{
    struct sample *sample = *test_state;
    bool is_blank[COLD_PACK_MEMBERS_MAX] = {0};
    sample_make(sample, DOCUMENTS, SIZE_MAX);
    assert_int_equal(cold_pack_encode(sample->written, NULL, sample->bytes, &sample->n_bytes), 0);
    some_blank(sample, 30, is_blank);
    for (size_t i = 0; i < sample->n; i++) {
        const struct cold_item *item = &sample->items[i];
        assert_int_equal(
            packs_or_bytes_have(sample->bytes, sample->n_bytes, item->value, item->value_len),
            !is_blank[i]);
    }
}

PACK_TEST(a_pack_that_stands_in_has_the_given_sizes_or_is_refused)
{
    struct sample *sample = *test_state;
    sample_make(sample, DOCUMENTS, SIZE_MAX);
    struct cold_location place = {.bytes = (uint32_t)sample->n_bytes,
                                  .plain_bytes = cold_pack_plain_bytes(sample->written)};
    cold_pack_clear(sample->written);
    for (size_t i = 0; i < sample->n; i += 2) {
        assert_true(cold_pack_add(sample->written, &sample->items[i]));
    }
    assert_int_equal(cold_pack_encode_for(sample->written, NULL, &place, sample->bytes), 0);
    assert_int_equal(sample_decode(sample), 0);
    assert_int_equal(cold_pack_plain_bytes(sample->read), place.plain_bytes);
    for (size_t i = 0; i < sample->n; i++) {
        assert_int_equal(member_is_there(sample, i), i % 2 == 0);
    }
    place.bytes = COLD_PACK_BYTES_MIN;
    assert_int_equal(cold_pack_encode_for(sample->written, NULL, &place, sample->bytes),
                     TIERS_BUSY);
}
