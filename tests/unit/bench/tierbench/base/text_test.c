/* Texts of reports: what is no UTF-8, and where a text is cut. */
#include "lib/test.h"

#include "tierbench/base/text.h"

#include <stdlib.h>
#include <string.h>

static void assert_copied(const char *text, const char *expected)
{
    char *copy = text_utf8(text);

    assert_non_null(copy);
    assert_string_equal(copy, expected);
    free(copy);
}

TEST(characters_of_utf8_stay)
{
    static const char text[] = "a\x7f\xc2\x80\xdf\xbf\xe0\xa0\x80\xed\x9f\xbf\xee\x80\x80"
                               "\xf0\x90\x80\x80\xf4\x8f\xbf\xbf";

    assert_copied("", "");
    assert_copied(text, text);
}

TEST(other_bytes_are_replaced_one_by_one)
{
    assert_copied("a\xff\xc3\xa9", "a\ufffd\xc3\xa9");
    assert_copied("\x80 \xc3", "\ufffd \ufffd");
    assert_copied("\xe2\x82", "\ufffd\ufffd");
    /* Overlong, a surrogate, above U+10FFFF. */
    assert_copied("\xc0\xaf", "\ufffd\ufffd");
    assert_copied("\xe0\x80\xaf", "\ufffd\ufffd\ufffd");
    assert_copied("\xed\xa0\x80", "\ufffd\ufffd\ufffd");
    assert_copied("\xf4\x90\x80\x80", "\ufffd\ufffd\ufffd\ufffd");
    assert_copied("\xf8\x88\x80\x80\x80", "\ufffd\ufffd\ufffd\ufffd\ufffd");
}

static void assert_cut(const char *from, size_t size, const char *expected)
{
    char text[64];

    memset(text, 'x', sizeof(text));
    text_format(text, size, "%s", from);
    assert_string_equal(text, expected);
}

TEST(a_text_is_cut_between_characters)
{
    assert_cut("ab\u20ac", 6, "ab\u20ac");
    assert_cut("ab\u20ac", 5, "ab");
    assert_cut("ab\u20ac", 4, "ab");
    assert_cut("ab\u20ac", 3, "ab");
    assert_cut("a\u00e9\u00e9", 4, "a\u00e9");
    assert_cut("\U0001f600!", 5, "\U0001f600");
    assert_cut("\U0001f600!", 4, "");
    assert_cut("abc", 1, "");
}

TEST(thousands_get_commas_while_there_is_room)
{
    char text[40] = "1234567.12345 of 999 and 1000", tight[9] = "1234567";

    text_group_digits(text, sizeof(text));
    assert_string_equal(text, "1,234,567.12345 of 999 and 1,000");
    text_group_digits(tight, sizeof(tight));
    assert_string_equal(tight, "1,234567");
}

TEST(a_long_text_continues_below_its_beginning)
{
    char *output = NULL, word[71];
    size_t length = 0;

    memset(word, 'x', sizeof(word) - 1);
    word[sizeof(word) - 1] = '\0';
    FILE *out = open_memstream(&output, &length);
    assert_non_null(out);
    char text[256], expected[256];
    snprintf(text, sizeof(text), "1234567 %s 12345678 %s", word, word);
    text_wrap(out, 2, text);
    assert_int_equal(fclose(out), 0);
    /* 2 + 7 + 1 + 70 columns are one line. */
    snprintf(expected, sizeof(expected), "1234567 %s\n  12345678\n  %s\n", word, word);
    assert_string_equal(output, expected);
    free(output);
}

TEST(a_percent_sign_stays_with_its_number)
{
    char *output = NULL;
    size_t length = 0;
    FILE *out = open_memstream(&output, &length);

    text_wrap(out, 72, "at 53.23 %, or");
    assert_int_equal(fclose(out), 0);
    assert_memory_equal(output, "at\n", 3);
    assert_non_null(strstr(output, " 53.23 %,\n"));
    free(output);
}

TEST(only_one_has_the_singular)
{
    assert_string_equal(text_count(1, "access").text, "1 access");
    assert_string_equal(text_count(1, "policy").text, "1 policy");
    assert_string_equal(text_count(0, "key").text, "0 keys");
    assert_string_equal(text_count(2, "policy").text, "2 policies");
    assert_string_equal(text_count(21, "whole round").text, "21 whole rounds");
    assert_string_equal(text_count(UINT64_MAX, "access").text, "18446744073709551615 accesses");
}

static void assert_field(const char *text, const char *expected)
{
    char field[64] = "";
    FILE *out = fmemopen(field, sizeof(field), "w");

    text_write_csv(out, text);
    assert_int_equal(fclose(out), 0);
    assert_string_equal(field, expected);
}

TEST(a_field_of_csv_is_no_formula)
{
    assert_field("web-1", "web-1");
    assert_field("=1+2", "'=1+2");
    assert_field(" @a", "' @a");
    assert_field("-a,\"b\"", "\"'-a,\"\"b\"\"\"");
    assert_field("a;=1", "\"a;=1\"");
}

TEST(a_printable_text_keeps_its_direction)
{
    char text[] = "a\xe2\x80\xae \xc2\x9b \x1b \xe2\x80\xa6";

    text_make_printable(text);
    assert_string_equal(text, "a??? ?? ? \xe2\x80\xa6");
}
