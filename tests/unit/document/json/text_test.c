/* JSON texts, held against a writer that goes byte by byte, and against jansson as their reader. */
#include "document/json/text.h"

#include "document/json/blocks.h"
#include "document/json/stream.h"

#include "lib/random.h"
#include "lib/test.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define TEXT_BYTES_MAX 1000

/* What an answer had to look like before there were blocks. */
static char *plain_write(char *out, const char *bytes, size_t n)
{
    static const char escapes[][3] = {"\"\"", "\\\\", "\bb", "\ff", "\nn", "\rr", "\tt"};

    for (size_t i = 0; i < n; i++) {
        unsigned char c = (unsigned char)bytes[i];
        char letter = 0;
        for (size_t j = 0; j < sizeof(escapes) / sizeof(escapes[0]); j++) {
            letter = escapes[j][0] == (char)c ? escapes[j][1] : letter;
        }
        if (letter != 0) {
            out += sprintf(out, "\\%c", letter);
        } else if (c < 0x20 || c == 0x7f) {
            out += sprintf(out, "\\u%04x", c);
        } else {
            *out++ = (char)c;
        }
    }
    return out;
}

/* The text at the end of its allocation, so that a sanitizer sees who reads on. */
static void expect_plain(const char *bytes, size_t n)
{
    char wanted[TEXT_BYTES_MAX * JSON_ESCAPE_BYTES + 1];
    size_t wanted_len = (size_t)(plain_write(wanted, bytes, n) - wanted), size = 0;
    char *text = malloc(n + 1), *found = malloc(wanted_len + JSON_SLACK_BYTES);

    assert_non_null(text);
    assert_non_null(found);
    memcpy(text + 1, bytes, n);
    assert_true(json_text_measure(text + 1, n, &size));
    assert_int_equal(size, wanted_len);
    assert_int_equal(json_text_write(found, text + 1, n) - found, wanted_len);
    assert_memory_equal(found, wanted, wanted_len);
    free(text);
    free(found);
}

TEST(every_byte_is_written_at_every_place_of_a_block)
{
    char bytes[160];

    for (int byte = 0; byte < 128; byte++) {
        for (size_t at = 0; at < sizeof(bytes); at++) {
            memset(bytes, at % 2 == 0 ? 'a' : '"', sizeof(bytes));
            bytes[at] = (char)byte;
            expect_plain(bytes, sizeof(bytes));
            expect_plain(bytes, at + 1);
        }
    }
    for (int byte = 128; byte < 256; byte++) {
        for (size_t at = 0; at < sizeof(bytes); at++) {
            size_t size;
            memset(bytes, 'a', sizeof(bytes));
            bytes[at] = (char)byte;
            assert_false(json_text_measure(bytes, sizeof(bytes), &size));
            assert_false(json_text_measure(bytes, at + 1, &size));
        }
    }
    expect_plain("", 0);
}

/* JSON, prose in several languages, control characters: whole characters of one mixture. */
static size_t some_text(struct random *random, char *text, size_t size)
{
    static const char *const parts[] = {"\"name\":",
                                        "{",
                                        "}",
                                        "\n    ",
                                        "plain words ",
                                        "\\",
                                        "\xc3\xa9",
                                        "\xe2\x82\xac",
                                        "\x01",
                                        "\x7f",
                                        "1",
                                        ",",
                                        "\t",
                                        "\"",
                                        "a",
                                        "\0",
                                        "\xf0\x9f\x98\x80"};
    size_t kinds = sizeof(parts) / sizeof(parts[0]), n = 0;
    size_t wanted = random_below(random, size - 16), usual = random_below(random, kinds);

    while (n < wanted) {
        size_t kind = random_below(random, 3) > 0 ? usual : random_below(random, kinds);
        size_t length = parts[kind][0] == '\0' ? 1 : strlen(parts[kind]);
        memcpy(text + n, parts[kind], length);
        n += length;
    }
    return n;
}

TEST(random_texts_are_written_as_byte_by_byte)
{
    struct random random = random_new();
    char text[TEXT_BYTES_MAX];

    for (int i = 0; i < 20000; i++) {
        expect_plain(text, some_text(&random, text, sizeof(text)));
    }
}

/* Which of the two forms json_text_write takes depends on the processor. */
TEST(every_processor_writes_the_same)
{
    struct random random = random_new();
    char text[TEXT_BYTES_MAX + BYTE_BLOCK];

    for (int i = 0; i < 20000; i++) {
        char found[2][(TEXT_BYTES_MAX + BYTE_BLOCK) * JSON_ESCAPE_BYTES];
        char wanted[sizeof(found[0])], *end[2] = {found[0], found[1]};
        size_t blocks = some_text(&random, text, TEXT_BYTES_MAX) / BYTE_BLOCK;
        const unsigned char *bytes = (const unsigned char *)text;
        size_t size = (size_t)(plain_write(wanted, text, blocks * BYTE_BLOCK) - wanted);
        const char *limit = found[0] + sizeof(found[0]);
        assert_int_equal(json_blocks_write(&end[0], limit, bytes, blocks), blocks);
        limit = found[1] + sizeof(found[1]);
        assert_int_equal(json_blocks_write_anywhere(&end[1], limit, bytes, blocks), blocks);
        for (int j = 0; j < 2; j++) {
            assert_int_equal(end[j] - found[j], size);
            assert_memory_equal(found[j], wanted, size);
        }
    }
}

TEST(random_bytes_are_measured_exactly_when_jansson_takes_them)
{
    struct random random = random_new();

    for (int i = 0; i < 200000; i++) {
        char bytes[5];
        size_t n = 1 + random_below(&random, sizeof(bytes)), size;
        random_fill(&random, bytes, n);
        /* Mostly lead and continuation bytes, where the rules are. */
        for (size_t j = 0; j < n; j++) {
            if (random_below(&random, 4) != 0) {
                bytes[j] = (char)((j == 0 ? 0xc0 : 0x80) | (bytes[j] & 0x3f));
            }
        }
        json_t *string = json_stringn(bytes, n);
        assert_int_equal(string != NULL, json_text_measure(bytes, n, &size));
        json_decref(string);
    }
}

/* The whole answer in pieces of random sizes; then at once. */
static void expect_answer(struct random *random, const char *value, size_t n, const char *wanted,
                          size_t wanted_len)
{
    static const char head[] = "{\"key\":\"";
    struct json_stream stream;
    size_t size, done = 0;
    char *found;

    json_stream_open(&stream, head, sizeof(head) - 1, value, n, "\"}\n");
    size = stream.left;
    assert_int_equal(size, wanted_len);
    while (stream.left > 0) {
        size_t room = 1 + random_below(random, random_below(random, 2) ? 8 : 2000);
        char *piece = malloc(room);
        size_t taken = json_stream_read(&stream, piece, room);
        assert_true(taken == room || (taken < room && stream.left == 0));
        assert_memory_equal(piece, wanted + done, taken);
        done += taken;
        free(piece);
    }
    assert_int_equal(done, size);
    found = malloc(size + JSON_PART_BYTES);
    assert_non_null(found);
    json_stream_open(&stream, head, sizeof(head) - 1, value, n, "\"}\n");
    assert_int_equal(json_stream_read(&stream, found, size + JSON_PART_BYTES), size);
    assert_memory_equal(found, wanted, size);
    free(found);
}

TEST(an_answer_in_pieces_is_the_whole_one)
{
    struct random random = random_new();
    char text[TEXT_BYTES_MAX], wanted[TEXT_BYTES_MAX * JSON_ESCAPE_BYTES + 16];

    for (int i = 0; i < 5000; i++) {
        size_t n = some_text(&random, text, sizeof(text));
        char *end = plain_write(wanted + sprintf(wanted, "{\"key\":\""), text, n);
        end += sprintf(end, "\"}\n");
        expect_answer(&random, text, n, wanted, (size_t)(end - wanted));
    }
}

TEST(what_is_no_text_is_answered_in_base64)
{
    static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    struct random random = random_new();

    for (int i = 0; i < 2000; i++) {
        unsigned char bytes[TEXT_BYTES_MAX + 2];
        char wanted[2 * TEXT_BYTES_MAX], *end = wanted + sprintf(wanted, "{\"key\":\"");
        size_t n = 1 + random_below(&random, TEXT_BYTES_MAX);
        random_fill(&random, (char *)bytes, n);
        bytes[0] = 0xff;
        bytes[n] = bytes[n + 1] = 0;
        for (size_t j = 0; j < n; j += 3) {
            unsigned three = (unsigned)bytes[j] << 16 | (unsigned)bytes[j + 1] << 8 | bytes[j + 2];
            *end++ = digits[three >> 18];
            *end++ = digits[three >> 12 & 63];
            *end++ = n - j > 1 ? digits[three >> 6 & 63] : '=';
            *end++ = n - j > 2 ? digits[three & 63] : '=';
        }
        end += sprintf(end, "\"}\n");
        expect_answer(&random, (const char *)bytes, n, wanted, (size_t)(end - wanted));
    }
}

static void expect_digits(uint64_t number)
{
    char expected[JSON_NUMBER_BYTES + 1], text[JSON_NUMBER_BYTES + 1];

    snprintf(expected, sizeof(expected), "%llu", (unsigned long long)number);
    *json_number_write(text, number) = '\0';
    assert_string_equal(text, expected);
}

TEST(numbers_have_the_digits_that_printf_gives_them)
{
    uint64_t power = 1;

    for (unsigned i = 0; i < JSON_NUMBER_BYTES; i++, power *= 10) {
        expect_digits(power - 1);
        expect_digits(power);
    }
    for (unsigned i = 0; i < 64; i++) {
        expect_digits(UINT64_MAX >> i);
    }
}

TEST(only_short_printable_ascii_without_escapes_is_plain)
{
    char text[JSON_SHORT_BYTES_MAX + 1];

    memset(text, 'a', sizeof(text));
    assert_true(json_text_is_short_and_plain(NULL, 0));
    assert_false(json_text_is_short_and_plain(text, sizeof(text)));
    for (size_t n = 1; n <= JSON_SHORT_BYTES_MAX; n++) {
        for (size_t at = 0; at < n; at++) {
            for (unsigned c = 0; c < 256; c++) {
                text[at] = (char)c;
                assert_int_equal(json_text_is_short_and_plain(text, n),
                                 c >= ' ' && c <= '~' && c != '"' && c != '\\');
            }
            text[at] = " ~!#[]"[(n + at) % 6]; /* The neighbours of special characters */
        }
    }
}
