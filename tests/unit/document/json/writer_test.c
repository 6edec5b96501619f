/* The JSON writer: commas, escapes and base64, compared with what jansson reads. */
#include "lib/test.h"

#include "document/json/writer.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

static void expect(struct text *text, const char *json)
{
    text_add(text, "", 1);
    assert_false(text->failed);
    assert_string_equal(text->bytes, json);
    free(text->bytes);
}

TEST(commas_stand_between_values_only)
{
    struct text text = {0};

    json_object_begin(&text, NULL);
    json_array_begin(&text, "a");
    json_put_u64(&text, NULL, 0);
    json_put_bool(&text, NULL, true);
    json_put_raw(&text, NULL, "null", 4);
    json_put_string(&text, NULL, "[");
    json_object_begin(&text, NULL);
    json_object_end(&text);
    json_array_begin(&text, NULL);
    json_array_end(&text);
    json_array_end(&text);
    json_put_u64(&text, "b", UINT64_MAX);
    json_put_bool(&text, "c", false);
    json_object_end(&text);
    text_add_string(&text, "\n");
    json_put_stringn(&text, NULL, NULL, 0);
    expect(&text, "{\"a\":[0,true,null,\"[\",{},[]],\"b\":18446744073709551615,\"c\":false}\n\"\"");
}

TEST(bytes_that_are_not_utf8_become_base64)
{
    struct text text = {0};

    json_put_bytes(&text, "a", "\xc3\xa4", 2);
    json_put_bytes(&text, "b", "\"\n\0", 3);
    json_put_bytes(&text, "c", "\xff", 1);
    json_put_bytes(&text, "d", NULL, 0);
    json_put_base64(&text, "e", "ab", 2);
    json_put_base64(&text, "f", NULL, 0);
    expect(&text, "\"a\":\"\xc3\xa4\",\"b\":\"\\\"\\n\\u0000\",\"c_base64\":\"/w==\",\"d\":\"\","
                  "\"e\":\"YWI=\",\"f\":\"\"");
}

TEST(strings_of_any_length_and_with_any_share_of_escapes_are_read_back)
{
    char string[1500];

    for (size_t n = 0; n <= sizeof(string); n++) {
        struct text text = {0};
        for (size_t i = 0; i < n; i++) {
            string[i] = (char)(i % (1 + n % 7) == 0 ? i % 35 : 'x');
        }
        json_object_begin(&text, NULL);
        json_put_stringn(&text, "a", string, n);
        json_put_bytes(&text, "b", string, n);
        json_object_end(&text);
        json_t *read = json_loadb(text.bytes, text.n, JSON_ALLOW_NUL, NULL);
        json_t *expected = json_pack("{s:s%,s:s%}", "a", string, n, "b", string, n);
        assert_true(json_equal(read, expected));
        json_decref(read);
        json_decref(expected);
        free(text.bytes);
    }
}

/* The first text has no room to spare, so it is measured. */
TEST(any_byte_at_any_place_is_written_alike_in_one_pass)
{
    for (size_t n = 1; n <= 33; n++) {
        char *bytes = malloc(n);
        for (size_t i = 0; i < 256 * n; i++) {
            struct text measured = {0}, roomy = {0};
            for (size_t k = 0; k < n; k++) {
                bytes[k] = (char)(k == i / 256 ? i : k % 5 == 0 ? '"' : 'A' + k);
            }
            assert_non_null(text_room(&roomy, 128));
            json_put_bytes(&measured, "a", bytes, n);
            json_put_bytes(&roomy, "a", bytes, n);
            text_add(&measured, "", 1);
            expect(&roomy, measured.bytes);
            free(measured.bytes);
        }
        free(bytes);
    }
}

TEST(a_text_that_has_failed_stays_as_it_is)
{
    struct text text = {.failed = true};

    json_object_begin(&text, NULL);
    json_put_string(&text, "a", "b");
    json_put_bytes(&text, "a", "b", 1);
    json_put_base64(&text, "a", "b", 1);
    json_put_u64(&text, "a", 1);
    json_object_end(&text);
    assert_true(text.failed);
    assert_int_equal(text.n, 0);
}
