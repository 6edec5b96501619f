/* Which bytes are plain text, and how a place in them is described. */
#include "lib/test.h"

#include "base/plain_text.h"

#include <string.h>

static void expect_refused(const char *bytes, size_t n, size_t line, size_t column)
{
    struct plain_text_place place;

    assert_false(plain_text_check(bytes, n, &place));
    assert_int_equal(place.line, line);
    assert_int_equal(place.column, column);
}

TEST(plain_text_is_utf8_without_a_nul)
{
    struct plain_text_place place;

    assert_true(plain_text_check(NULL, 0, &place));
    assert_true(plain_text_check("\ufeffé\r\n", 7, &place));
    expect_refused("\xff\xfex\0", 4, 1, 1);
    expect_refused("x\0y\0", 4, 1, 2);
    expect_refused("é\xc3", 3, 1, 2);
}

TEST(a_mark_and_the_kind_of_line_ending_move_no_place)
{
    expect_refused("\ufeffx\xe9", 5, 1, 2);
    expect_refused("x\ny\r\nz\ré\xe9", 10, 4, 2);
}

static void expect_named(const char *text, const char *shown, const char *hidden)
{
    char message[32] = "no";

    plain_text_character_append(message, sizeof(message), text, strlen(text));
    assert_string_equal(message, shown);
    plain_text_character_hide(message);
    assert_string_equal(message, hidden);
}

TEST(an_invisible_character_is_named_by_its_code_point)
{
    expect_named("xy", "no (at 'x')", "no");
    expect_named("😀y", "no (at '😀')", "no");
    expect_named("\t", "no (at U+0009)", "no (at U+0009)");
    expect_named("\u200b", "no (at U+200B)", "no (at U+200B)");
    expect_named("", "no", "no");
    expect_named("\xe9", "no", "no");
}
