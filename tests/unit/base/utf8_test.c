/* UTF-8 in blocks and in words, held against a decoder that goes byte by byte. */
#include "base/utf8.h"

#include "base/simd/byte_block.h"

#include "lib/random.h"
#include "lib/test.h"

#include <stdlib.h>
#include <string.h>

/* Bytes of the character at `at`, or 0: decodes it and sees whether its number needs so many. */
static size_t plain_length(const unsigned char *at, size_t left)
{
    size_t n = at[0] < 0x80 ? 1 : at[0] < 0xc0 ? 0 : at[0] < 0xe0 ? 2 : at[0] < 0xf0 ? 3 : 4;
    static const uint32_t least[] = {0, 0, 0x80, 0x800, 0x10000};
    uint32_t character = n > 1 ? at[0] & (0x7fU >> n) : at[0];

    if (n == 0 || n > left || at[0] >= 0xf8) {
        return 0;
    }
    for (size_t i = 1; i < n; i++) {
        if (at[i] >> 6 != 2) {
            return 0;
        }
        character = character << 6 | (at[i] & 0x3f);
    }
    return character < least[n] || character > 0x10ffff || character >> 11 == 0x1b ? 0 : n;
}

static size_t plain_prefix(const char *bytes, size_t n)
{
    size_t at = 0, length;

    while (at < n && (length = plain_length((const unsigned char *)bytes + at, n - at)) > 0) {
        at += length;
    }
    return at;
}

/* From an allocation that ends with the text, at every place of a word. */
static void expect_plain(const char *bytes, size_t n)
{
    for (size_t offset = 0; offset < 8; offset += 3) {
        char *copy = malloc(offset + n + 1);
        char *text = copy + offset + 1;
        assert_non_null(copy);
        memcpy(text, bytes, n);
        assert_int_equal(utf8_prefix(text, n), plain_prefix(bytes, n));
        free(copy);
    }
}

TEST(every_pair_and_edge_is_judged_at_every_place_of_a_block)
{
    static const unsigned char edges[] = {0x00, 0x7f, 0x80, 0x8f, 0x90, 0x9f, 0xa0, 0xbf, 0xc0,
                                          0xc1, 0xc2, 0xdf, 0xe0, 0xed, 0xef, 0xf0, 0xf4, 0xf5};
    size_t n_edges = sizeof(edges);
    char text[160];

    for (size_t place = 0; place < 80; place++) {
        memset(text, 'a', sizeof(text));
        for (size_t i = 0; i < n_edges * n_edges; i++) {
            text[place] = (char)edges[i / n_edges];
            text[place + 1] = (char)edges[i % n_edges];
            for (int rest = 0; rest < 3; rest++) {
                text[place + 2] = rest > 0 ? '\x80' : 'a';
                text[place + 3] = rest > 1 ? '\xbf' : 'a';
                assert_int_equal(utf8_prefix(text, sizeof(text)), plain_prefix(text, sizeof(text)));
                assert_int_equal(utf8_prefix(text, place + 3), plain_prefix(text, place + 3));
            }
        }
    }
}

/* Mostly characters of one length, as in texts of one language. */
static size_t mixed_text(struct random *random, char *text, size_t size)
{
    static const char *const characters[] = {
        "a", "\xc3\xa9", "\xe2\x82\xac", "\xed\x9f\xbf", "\xf0\x9f\x98\x80", "\xf4\x8f\xbf\xbf"};
    size_t kinds = sizeof(characters) / sizeof(characters[0]);
    size_t n = 0, wanted = random_below(random, size - 4), usual = random_below(random, kinds);

    while (n < wanted) {
        size_t kind = random_below(random, 4) == 0 ? random_below(random, kinds) : usual;
        memcpy(text + n, characters[kind], strlen(characters[kind]));
        n += strlen(characters[kind]);
    }
    return n;
}

TEST(random_texts_are_judged_as_byte_by_byte)
{
    struct random random = random_new();
    char text[400];

    for (int i = 0; i < 100000; i++) {
        size_t n = mixed_text(&random, text, sizeof(text));
        if (i % 3 > 0 && n > 0) {
            text[random_below(&random, n)] = (char)random_below(&random, 256);
        }
        expect_plain(text, n);
    }
}

TEST(words_and_vectors_see_the_same)
{
    struct random random = random_new();
    unsigned char block[BYTE_BLOCK];

    for (int i = 0; i < 100000; i++) {
        unsigned char byte = (unsigned char)random_below(&random, 256);
        uint64_t equal = 0, from = 0;
        random_fill(&random, (char *)block, sizeof(block));
        for (size_t j = 0; j < BYTE_BLOCK; j++) {
            if (random_below(&random, 3) == 0) {
                block[j] = (unsigned char)(byte + random_below(&random, 3) - 1);
            }
            equal |= (uint64_t)(block[j] == byte) << j;
            from |= (uint64_t)(block[j] >= byte) << j;
        }
        assert_true(byte_block_equal(block, byte) == equal);
        assert_true(byte_block_equal_by_words(block, byte) == equal);
        assert_true(byte_block_from(block, byte) == from);
        assert_true(byte_block_from_by_words(block, byte) == from);
    }
}
