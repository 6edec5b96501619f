/* Base64 in requests: both alphabets, with and without padding, and nothing else. */
#include "lib/test.h"

#include "http/base64.h"

#include <string.h>

/* `bytes` NULL: it must be refused. */
static void expect(const char *text, const char *bytes)
{
    char copy[32];
    size_t n = 0;
    strcpy(copy, text);
    if (base64_decode_in_place(copy, strlen(text), &n) != (bytes != NULL)) {
        fail_msg("%s is %s", text, bytes != NULL ? "refused" : "taken");
    }
    if (bytes != NULL) {
        assert_int_equal(n, strlen(bytes));
        assert_memory_equal(copy, bytes, n);
    }
}

static void both_alphabets_are_taken_with_and_without_padding(void **state)
{
    (void)state;
    expect("", "");
    expect("YQ==", "a");
    expect("YQ", "a");
    expect("YWI=", "ab");
    expect("YWJj", "abc");
    expect("++//", "\xfb\xef\xff");
    expect("--__", "\xfb\xef\xff");
}

static void line_breaks_are_skipped(void **state)
{
    (void)state;
    expect("\n", "");
    expect("YW\r\nJj\nYQ==\n", "abca");
    expect("YQ=\n=", "a");
    expect("YQ==\nYQ==", NULL);
}

static void other_text_is_refused_also_after_the_padding(void **state)
{
    (void)state;
    expect("Y Q", NULL);
    expect("YQ==YQ==", NULL);
    expect("YQ=a", NULL);
    expect("YQ== ", NULL);
    expect("=YQ", NULL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(both_alphabets_are_taken_with_and_without_padding),
        cmocka_unit_test(line_breaks_are_skipped),
        cmocka_unit_test(other_text_is_refused_also_after_the_padding),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
