/* Which lists are folders, and which are scans. A folder has at most ten pages here, and a short list one. */
#include "core/kv/list_sizes.h"

#include "lib/test.h"

static struct list_mark mark_of(unsigned key)
{
    return list_mark_of((struct kv_bytes){(char[]){'a', '/', (char)key}, 3},
                        (struct kv_bytes){"a0", 2});
}

/* So many clients go through a list side by side. Returns the answers that count. List 1 has no bound. */
static unsigned pass(void **state, uint64_t name, unsigned pages, unsigned clients)
{
    unsigned n = 0;

    for (unsigned i = 0; i < pages * clients; i++) {
        const unsigned page = i / clients;
        const struct list_part part = {.name = name,
                                       .from = mark_of(2 * page),
                                       .last = mark_of(2 * page + 1),
                                       .bytes = 100,
                                       .more = page + 1 < pages,
                                       .is_unbounded = name == 1};
        n += list_sizes_note(*state, &part, (struct list_limits){100, 1000});
    }
    return n;
}

static void a_long_list_counts_from_its_second_pass_whatever_comes_between(void **state)
{
    assert_int_equal(pass(state, 2, 10, 1), 0);
    assert_int_equal(pass(state, 1, 50, 1), 0);
    for (uint64_t name = 3; name < 5000; name++) {
        assert_int_equal(pass(state, name, 1, 1), 1);
    }
    assert_int_equal(pass(state, 2, 10, 3), 30);
}

static void no_page_of_a_large_or_unbounded_list_ever_counts(void **state)
{
    for (int night = 0; night < 3; night++) {
        assert_int_equal(pass(state, 1, 5, 1) + pass(state, 2, 11, 1), 0);
    }
}

static void a_folder_may_grow_and_shrink(void **state)
{
    (void)pass(state, 2, 5, 1);
    (void)pass(state, 2, 20, 1);
    assert_int_equal(pass(state, 2, 20, 1), 0);
    (void)pass(state, 2, 5, 1);
    assert_int_equal(pass(state, 2, 5, 1), 5);
}

static int set_up(void **state)
{
    return (*state = list_sizes_new()) == NULL;
}

static int tear_down(void **state)
{
    list_sizes_free(*state);
    return 0;
}

#define SIZES_TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        SIZES_TEST(a_long_list_counts_from_its_second_pass_whatever_comes_between),
        SIZES_TEST(no_page_of_a_large_or_unbounded_list_ever_counts),
        SIZES_TEST(a_folder_may_grow_and_shrink),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
