/* The changed lines of a value, as a reviewer sees them. */
#include "client/cli/history/line_diff.h"

#include "lib/test.h"

#include <stdlib.h>
#include <string.h>

/* From malloc. */
static char *difference(const char *before, const char *after)
{
    char *text = NULL;
    size_t n = 0;
    FILE *out = open_memstream(&text, &n);
    line_diff_summary_write(out, after, strlen(after));
    fputc('\n', out);
    assert_true(line_diff_write(out, 3, before, strlen(before), after, strlen(after)));
    assert_int_equal(fclose(out), 0);
    return text;
}

static void expect(const char *before, const char *after, const char *wanted)
{
    char *text = difference(before, after);
    assert_string_equal(text, wanted);
    free(text);
}

TEST(line_ends_and_control_characters_are_visible)
{
    expect("a\r\nb\r\n", "a\r\nc\r\n",
           "(2 lines, CRLF)\n    @@ -1 +1 @@\n      a\n    - b\n    + c\n");
    expect("a\nb\n", "a\r\nb\r\n", "(2 lines, CRLF)\n");
    expect("a\nb\n", "a\nb\r\n",
           "(2 lines, LF and CRLF)\n    @@ -1 +1 @@\n      a\n    - b\n    + b\\x0d\n");
    expect("a\nb\n", "a\nb",
           "(2 lines)\n    @@ -1 +1 @@\n      a\n    - b\n    + b\n    \\ no newline at the end\n");
    expect("", "\té\\.\n\033[2J\xff\n", "(2 lines)\n    + \té\\.\n    + \\x1b[2J\\xff\n");
}

TEST(a_long_line_shows_where_it_changes)
{
    char before[4100], after[4100], wanted[600];
    snprintf(before, sizeof(before), "%01000d\n%01000da%01000d\n", 0, 0, 0);
    snprintf(after, sizeof(after), "%01000d\n%01000db%01000d\n", 0, 0, 0);
    snprintf(
        wanted, sizeof(wanted),
        "(2 lines)\n    @@ -1 +1 @@\n      %0200d…\n    - …%040da%040d…\n    + …%040db%040d…\n", 0,
        0, 0, 0, 0);
    expect(before, after, wanted);
}

TEST(a_binary_value_has_no_lines)
{
    static const char bytes[300] = "a\nb\n";
    char text[100] = "";
    FILE *out = fmemopen(text, sizeof(text), "w");
    assert_false(line_diff_has_several_lines(bytes, 8));
    assert_true(line_diff_has_several_lines(bytes, sizeof(bytes)));
    line_diff_summary_write(out, bytes, sizeof(bytes));
    assert_true(line_diff_write(out, 3, "a\nb\n", 4, bytes, sizeof(bytes)));
    assert_int_equal(fclose(out), 0);
    assert_string_equal(text, "(binary, 300 bytes)");
}

/* Lines of one letter each. From malloc. */
static char *letters_make(size_t n, int n_kinds, unsigned *seed)
{
    char *text = calloc(2 * n + 1, 1);
    assert_non_null(text);
    for (size_t i = 0; i < n; i++) {
        text[2 * i] = (char)('a' + rand_r(seed) % n_kinds);
        text[2 * i + 1] = '\n';
    }
    return text;
}

/* Checks that the difference leads from one text to the other. Returns the number of its edits. */
static size_t edits_follow(const char *before, const char *after)
{
    char *text = difference(before, after);
    size_t x = 0, y = 0, n_edits = 0;
    for (const char *at = strchr(text, '\n') + 1; *at != '\0'; at = strchr(at, '\n') + 1) {
        if (at[4] == '@') {
            char *rest = NULL;
            const size_t skip = 2 * (strtoul(at + 8, &rest, 10) - 1) - x;
            assert_memory_equal(before + x, after + y, skip);
            x += skip;
            y += skip;
            assert_int_equal(strtoul(rest, NULL, 10), y / 2 + 1);
            continue;
        }
        assert_true((at[4] == '+' || before[x] == at[6]) && (at[4] == '-' || after[y] == at[6]));
        x += at[4] == '+' ? 0 : 2;
        y += at[4] == '-' ? 0 : 2;
        n_edits += at[4] != ' ';
    }
    assert_string_equal(before + x, after + y);
    free(text);
    return n_edits;
}

TEST(the_difference_of_short_texts_is_the_shortest)
{
    for (unsigned round = 0, seed = 1; round < 5000; round++) {
        const size_t n = round % 29, m = round % 31;
        char *a = letters_make(n, 3, &seed), *b = letters_make(m, 3, &seed);
        size_t common[32][32] = {{0}};
        for (size_t i = 0; i < n; i++) {
            for (size_t k = 0; k < m; k++) {
                const size_t most =
                    common[i][k + 1] > common[i + 1][k] ? common[i][k + 1] : common[i + 1][k];
                common[i + 1][k + 1] = a[2 * i] == b[2 * k] ? common[i][k] + 1 : most;
            }
        }
        assert_int_equal(edits_follow(a, b), n + m - 2 * common[n][m]);
        free(a);
        free(b);
    }
}

TEST(beyond_the_limits_the_difference_is_still_true)
{
    unsigned seed = 1;
    char *a = letters_make(100000, 20, &seed), *b = letters_make(90000, 20, &seed);
    assert_true(edits_follow(a, b) > 0);
    memcpy(b, a, 180000);
    for (size_t i = 0; i < 180000; i += 40) {
        b[i] = 'z';
    }
    a[180000] = '\0';
    assert_int_equal(edits_follow(a, b), 9000);
    free(a);
    free(b);
}
