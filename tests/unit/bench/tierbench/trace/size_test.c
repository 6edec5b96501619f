/* Which request of a trace gives a key its size. */
#include "lib/test.h"

#include "lib/temp_folder.h"
#include "lib/whole_file.h"
#include "tierbench/trace/trace.h"

#include <stdio.h>

/* The trace has one key. */
static void assert_size(const char *text, uint32_t size, uint64_t unique_bytes)
{
    char path[TEMP_FOLDER_PATH_BYTES + 16], error_text[512];
    struct trace trace;

    snprintf(path, sizeof(path), "%s/trace", temp_folder);
    whole_file_write_text(path, text);
    if (trace_load(path, &trace, error_text, sizeof(error_text)) != 0) {
        fail_msg("%s", error_text);
    }
    assert_int_equal(trace.n_keys_all, 1);
    assert_int_equal(trace.key_sizes[0], size);
    assert_int_equal(trace.unique_bytes, unique_bytes);
    trace_close(&trace);
}

static void a_delete_does_not_fix_the_size_of_a_key(void **state)
{
    assert_size("a,,d\na,7,r\na,9,w\n", 7, 7);
    assert_size("a,3,d\na,7,w\n", 7, 7);
}

static void a_delete_gives_the_size_where_nothing_else_does(void **state)
{
    assert_size("a,3,d\n", 3, 0);
    assert_size("a,3,d\na\n", 3, 3);
    assert_size("a\na,5,d\n", 5, 5);
}

static void the_first_request_with_a_size_gives_it(void **state)
{
    assert_size("a\na 7 w\na 9 w\n", 7, 7);
    assert_size("a\na 0\na 9\n", 0, 0);
    assert_size("a\na,,d\na\n", 1, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_delete_does_not_fix_the_size_of_a_key),
        cmocka_unit_test(a_delete_gives_the_size_where_nothing_else_does),
        cmocka_unit_test(the_first_request_with_a_size_gives_it),
    };
    return cmocka_run_group_tests(tests, temp_folder_set_up, temp_folder_tear_down);
}
