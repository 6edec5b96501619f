#include "front/http/uri.h"
#include "lib/test.h"

#include <stdio.h>
#include <string.h>

static char buffer[1000];

static void expect_decoded(const char *text, const char *wanted, size_t wanted_len)
{
    char out[64];

    assert_int_equal(uri_decode(text, strlen(text), out), wanted_len);
    assert_memory_equal(out, wanted, wanted_len);
}

TEST(every_byte_can_be_escaped)
{
    for (int byte = 0; byte < 256; byte++) {
        char text[8], out[8];
        snprintf(text, sizeof(text), "%%%02x", (unsigned)byte);
        assert_int_equal(uri_decode(text, 3, out), 1);
        assert_int_equal((unsigned char)out[0], byte);
        snprintf(text, sizeof(text), "%%%02X", (unsigned)byte);
        assert_int_equal(uri_decode(text, 3, out), 1);
        assert_int_equal((unsigned char)out[0], byte);
    }
}

TEST(what_is_no_escape_stands_for_itself)
{
    expect_decoded("", "", 0);
    expect_decoded("a+b", "a+b", 3);
    expect_decoded("a/b//c/../d/.", "a/b//c/../d/.", 13);
    expect_decoded("a%2Fb%2e", "a/b.", 4);
    expect_decoded("%2525", "%25", 3);
    expect_decoded("x%00y", "x\0y", 3);
}

TEST(malformed_escapes_are_refused)
{
    static const char *const texts[] = {"%", "a%", "%4", "a%4", "%zz", "%4z", "%z4", "%%41", "% 1"};
    char out[16];

    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        assert_int_equal(uri_decode(texts[i], strlen(texts[i]), out), -1);
    }
}

static void expect_query(const char *text, enum uri_level level, bool raw)
{
    struct uri_query query = {.level = URI_LEVEL_STALE, .raw = true};
    char error[URI_ERROR_BYTES] = "";

    assert_true(uri_key_query_parse(text, strlen(text), buffer, &query, error));
    assert_int_equal(query.level, level);
    assert_int_equal(query.raw, raw);
    assert_string_equal(error, "");
}

TEST(parameters_are_read_in_any_order)
{
    expect_query("", URI_LEVEL_DEFAULT, false);
    expect_query("raw", URI_LEVEL_DEFAULT, true);
    expect_query("raw=", URI_LEVEL_DEFAULT, true);
    expect_query("raw=true", URI_LEVEL_DEFAULT, true);
    expect_query("raw=false", URI_LEVEL_DEFAULT, false);
    expect_query("raw=0", URI_LEVEL_DEFAULT, false);
    expect_query("level=stale", URI_LEVEL_STALE, false);
    expect_query("level=consistent&raw", URI_LEVEL_CONSISTENT, true);
    expect_query("raw&level=default", URI_LEVEL_DEFAULT, true);
    expect_query("level=", URI_LEVEL_DEFAULT, false);
    expect_query("level=stale&level=stale", URI_LEVEL_STALE, false);
}

static void expect_refused(const char *text, const char *part_of_error)
{
    struct uri_query query;
    char error[URI_ERROR_BYTES] = "";

    assert_false(uri_key_query_parse(text, strlen(text), buffer, &query, error));
    assert_non_null(strstr(error, part_of_error));
}

TEST(a_parameter_that_does_not_exist_is_named)
{
    expect_refused("cas=0", "\"cas\"");
    expect_refused("raw&acquire=A", "\"acquire\"");
    expect_refused("prevExist=false", "\"prevExist\"");
    expect_refused("=1", "\"\"");
    expect_refused("a%20b", "\"a b\"");
    expect_refused("wiat=1s", "wait");
    expect_refused("rehearsal", "after, wait");
}

TEST(a_misspelt_parameter_is_told_the_right_one)
{
    expect_refused("levl=consistent", "did you mean \"level\"");
    expect_refused("Level=stale", "did you mean \"level\"");
    expect_refused("max-stale=1s", "did you mean \"max_stale\"");
}

TEST(what_has_no_meaning_does_no_harm)
{
    expect_query("&&", URI_LEVEL_DEFAULT, false);
    expect_query("_=1718000000000&raw", URI_LEVEL_DEFAULT, true);
}

TEST(names_and_values_may_be_escaped_and_values_in_capitals)
{
    expect_query("le%76el=%73tale", URI_LEVEL_STALE, false);
    expect_query("level=Consistent&raw=TRUE", URI_LEVEL_CONSISTENT, true);
    expect_query("raw=off", URI_LEVEL_DEFAULT, false);
    expect_refused("raw=%7", "escape");
    expect_refused("raw=true%00", "escape");
}

TEST(words_of_any_length_are_refused_whole)
{
    char text[1000];

    for (size_t n = 60; n < sizeof(text) - 8; n++) {
        memset(text, 'a', n);
        memcpy(text + n, "%41=1", 6);
        expect_refused(text, "\"aaaa");
    }
}

TEST(an_unknown_level_is_refused_and_nothing_is_returned)
{
    struct uri_query query = {.level = URI_LEVEL_STALE, .raw = true};
    char error[URI_ERROR_BYTES] = "";

    assert_false(uri_key_query_parse("level=strong", 12, buffer, &query, error));
    assert_string_not_equal(error, "");
    assert_int_equal(query.level, URI_LEVEL_STALE);
    assert_true(query.raw);
}

TEST(a_flag_is_true_or_false_and_nothing_else)
{
    static const char *const wrong[] = {"peek=maybe", "peek=nein", "peek=truee", "raw=2", "raw=-1"};
    struct uri_query query = {.level = URI_LEVEL_DEFAULT};
    char error[URI_ERROR_BYTES] = "";

    for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++) {
        error[0] = '\0';
        assert_false(uri_key_query_parse(wrong[i], strlen(wrong[i]), buffer, &query, error));
        assert_string_not_equal(error, "");
    }
    assert_true(uri_key_query_parse("peek", 4, buffer, &query, error));
    assert_true(query.peek);
    assert_true(uri_key_query_parse("peek=false", 10, buffer, &query, error));
    assert_false(query.peek);
}

TEST(a_bound_for_stale_reads_is_a_duration)
{
    static const struct {
        const char *text;
        uint64_t ms;
    } durations[] = {{"level=stale&max_stale=0s", 0},
                     {"level=stale&max_stale=500ms", 500},
                     {"level=stale&max_stale=10s", 10000},
                     {"level=stale&max_stale=2m", 120000},
                     {"level=stale&max_stale=1h", 3600000}};
    static const char *const wrong[] = {"max_stale",   "max_stale=",    "max_stale=5",
                                        "max_stale=s", "max_stale=-1s", "max_stale=12345678901s"};
    char error[URI_ERROR_BYTES] = "";

    for (size_t i = 0; i < sizeof(durations) / sizeof(durations[0]); i++) {
        struct uri_query query;
        assert_true(uri_key_query_parse(durations[i].text, strlen(durations[i].text), buffer,
                                        &query, error));
        assert_true(query.stale_bounded);
        assert_int_equal(query.stale_ms_max, durations[i].ms);
    }
    for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++) {
        struct uri_query query;
        assert_false(uri_key_query_parse(wrong[i], strlen(wrong[i]), buffer, &query, error));
        assert_non_null(strstr(error, "max_stale"));
    }
}
