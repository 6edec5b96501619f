/* Each kind of slow input ends at the time limit, or is refused before it. Without the limit, most
 * take seconds or minutes. */
#include "document/tree/time_limit.h"

#include "base/text.h"
#include "document/schema/document.h"
#include "lib/test.h"

#include <poll.h>
#include <stdlib.h>
#include <string.h>

#define LIMIT_MS 20
/* Of processor time. The margin is for the steps that are linear in the input, under sanitizers. */
#define USED_MS_MAX 700

static atomic_bool stopping;

static int set_up(void **state)
{
    stopping = false;
    return time_limit_open(&stopping) ? 0 : -1;
}

static int tear_down(void **state)
{
    (void)time_limit_end();
    time_limit_close();
    return 0;
}

static char *repeated(const char *head, const char *middle, size_t n, const char *tail)
{
    struct text text = {0};

    text_add_string(&text, head);
    for (size_t i = 0; i < n; i++) {
        text_add_string(&text, middle);
    }
    text_add(&text, tail, strlen(tail) + 1);
    assert_false(text.failed);
    return text.bytes;
}

/* Frees `source` and `value`. */
static void expect_interrupted(char *source, char *value, uint32_t limit_ms)
{
    struct document_schema *schema;
    struct document_fault fault;

    assert_int_equal(document_schema_new(source, strlen(source), &schema, &fault), DOCUMENT_FITS);
    const uint64_t began_ms = time_limit_used_ms();
    time_limit_begin(limit_ms);
    assert_int_equal(document_text_check(DOCUMENT_YAML, schema, value, strlen(value), &fault),
                     DOCUMENT_BROKEN);
    assert_false(time_limit_end());
    assert_in_range(time_limit_used_ms() - began_ms, 0, USED_MS_MAX);
    /* The schema and the thread are still fit for use. */
    assert_int_equal(document_text_check(DOCUMENT_YAML, schema, "1", 1, &fault), DOCUMENT_FITS);
    document_schema_free(schema);
    free(source);
    free(value);
}

/* Frees `source`. */
static void expect_compilation_interrupted(char *source)
{
    struct document_schema *schema;
    struct document_fault fault;
    const uint64_t began_ms = time_limit_used_ms();

    time_limit_begin(LIMIT_MS);
    assert_int_equal(document_schema_new(source, strlen(source), &schema, &fault), DOCUMENT_BROKEN);
    assert_false(time_limit_end());
    assert_in_range(time_limit_used_ms() - began_ms, 0, USED_MS_MAX);
    free(source);
}

/* Frees `source` and `value`. */
static void expect_in_time(char *source, char *value)
{
    struct document_schema *schema;
    struct document_fault fault;

    time_limit_begin(TIME_LIMIT_COMPILE_MS);
    assert_int_equal(document_schema_new(source, strlen(source), &schema, &fault), DOCUMENT_FITS);
    assert_true(time_limit_end());
    time_limit_begin(TIME_LIMIT_CHECK_MS);
    assert_int_equal(document_text_check(DOCUMENT_JSON, schema, value, strlen(value), &fault),
                     DOCUMENT_FITS);
    assert_true(time_limit_end());
    document_schema_free(schema);
    free(source);
    free(value);
}

TEST_WITH(graphemes_of_a_long_run_of_flags_are_refused, set_up, tear_down)
{
    expect_interrupted(strdup("{\"pattern\":\"^\\\\X+$\"}"), repeated("", "\U0001F1E6", 60000, ""),
                       LIMIT_MS);
}

TEST_WITH(graphemes_of_ordinary_text_are_checked, set_up, tear_down)
{
    expect_in_time(strdup("{\"pattern\":\"^\\\\X+$\"}"),
                   repeated("\"", "\U0001F1E9\U0001F1EA ", 30000, "\""));
    expect_in_time(strdup("{\"pattern\":\"^(?:\\\\X)+$\"}"),
                   repeated("\"", "\U0001F1E9\U0001F1EA", 300, "\""));
}

TEST_WITH(a_class_that_compiles_to_a_long_list_is_refused, set_up, tear_down)
{
    expect_interrupted(repeated("{\"pattern\":\"^[", "\\\\h", 1500, "\\\\pL]+$\"}"),
                       repeated("", "a", 100000, ""), TIME_LIMIT_CHECK_MS);
    expect_interrupted(repeated("{\"pattern\":\"(?i)^[", "\u0220-\u0586", 100, "\\\\pS]+$\"}"),
                       repeated("", "\U0001F600", 200000, ""), TIME_LIMIT_CHECK_MS);
}

TEST_WITH(an_ordinary_class_is_checked_on_a_long_text, set_up, tear_down)
{
    expect_in_time(strdup("{\"pattern\":\"(?i)^[a-z\u0430-\u044f0-9+/=]+$\"}"),
                   repeated("\"", "a", 1 << 20, "\""));
}

/* The work itself may fit into this limit, but its estimate does not. */
TEST_WITH(a_lookbehind_with_many_long_alternatives_is_refused, set_up, tear_down)
{
    expect_interrupted(repeated("{\"pattern\":\"^.*+(?<=", "a{65535}|", 1900, "b)\"}"),
                       repeated("", "a", 65000, ""), 10 * LIMIT_MS);
}

TEST_WITH(items_that_read_backwards_are_interrupted, set_up, tear_down)
{
    expect_interrupted(strdup("{\"pattern\":\"^(*sr:.+?)!\"}"), repeated("", "a", 60000, ""),
                       LIMIT_MS);
}

TEST_WITH(slow_steps_without_a_pattern_are_interrupted, set_up, tear_down)
{
    expect_interrupted(repeated("{\"allOf\":[", "{},", 20000, "{}]}"),
                       repeated("${", "a", 400000, " }"), LIMIT_MS);
}

TEST_WITH(a_stop_interrupts_a_check, set_up, tear_down)
{
    stopping = true;
    expect_interrupted(strdup("{\"pattern\":\"^(*sr:.+?)!\"}"), repeated("", "a", 60000, ""),
                       3600000);
}

TEST_WITH(wide_ranges_that_ignore_case_are_refused_in_each_spelling, set_up, tear_down)
{
    static const char *const ranges[] = {"[a-\U0010ffff]",      "[a-\\\\\U0010ffff]",
                                         "[a-\\\\u{10ffff}]",   "[a-\\\\o{4177777}]",
                                         "[a-\\\\N{U+10ffff}]", "[a-\\\\Q\U0010ffff\\\\E]",
                                         "[a- \\\\E\U0010ffff]"};

    for (size_t i = 0; i < sizeof(ranges) / sizeof(ranges[0]); i++) {
        expect_compilation_interrupted(repeated("{\"pattern\":\"(?ixx)", ranges[i], 1000, "\"}"));
    }
}

TEST_WITH(many_calls_from_a_lookbehind_are_refused, set_up, tear_down)
{
    char *head = repeated("{\"pattern\":\"(?<=", "(?1)", 8000, ")");

    expect_compilation_interrupted(repeated(head, "a", 32000, "(a)\"}"));
    free(head);
}

TEST_WITH(a_compilation_is_interrupted_between_patterns, set_up, tear_down)
{
    expect_compilation_interrupted(
        repeated("{\"allOf\":[", "{\"pattern\":\"(?i)[a-\U0010ffff]\"},", 1000, "{}]}"));
}

TEST_WITH(one_pattern_cannot_compile_for_long_even_without_a_limit, set_up, tear_down)
{
    char *source = repeated("{\"pattern\":\"(?i)", "[a-\U0010ffff]", 200, "\"}");
    struct document_schema *schema;
    struct document_fault fault;

    assert_int_equal(document_schema_new(source, strlen(source), &schema, &fault), DOCUMENT_BROKEN);
    assert_non_null(strstr(fault.message, "more than 1 s to compile"));
    assert_in_range(time_limit_used_ms(), 0, USED_MS_MAX);
    free(source);
}

TEST_WITH(many_words_and_narrow_ranges_that_ignore_case_compile, set_up, tear_down)
{
    expect_in_time(repeated("{\"pattern\":\"(?i)", "\u6771\u4eac\U0001F600|", 1000, "a\"}"),
                   strdup("\"A\""));
    expect_in_time(repeated("{\"pattern\":\"(?i)[", "\\\\u{1F600}-\\\\u{1F64F}", 500, "a]\"}"),
                   strdup("\"A\""));
}

TEST_WITH(waiting_uses_no_time, set_up, tear_down)
{
    time_limit_begin(LIMIT_MS);
    (void)poll(NULL, 0, 5 * LIMIT_MS);
    assert_true(time_limit_end());
}
