#include "lib/test.h"

#include "base/file.h"
#include "node/huge_pages.h"

#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <unistd.h>

#define MIB (1ull << 20)

static struct rusage usage;

int usage_tell(int who, struct rusage *ret_usage) __asm__("getrusage");
int usage_tell(int who, struct rusage *ret_usage)
{
    *ret_usage = usage;
    return 0;
}

static void process_begin(bool forbids)
{
    char mode[64];
    if (file_load(AT_FDCWD, "/sys/kernel/mm/transparent_hugepage/enabled", mode, sizeof(mode)) <=
            0 ||
        strstr(mode, "[never]") != NULL || getpagesize() != 4096) {
        print_message("left out: the host has no huge pages of 2 MiB\n");
        skip();
    }
    assert_int_equal(prctl(PR_SET_THP_DISABLE, (unsigned long)forbids, 0ul, 0ul, 0ul), 0);
    huge_pages_open();
    huge_pages_plan(4096 * MIB, 2);
}

static bool are_allowed_after(int seconds, long core_percent)
{
    for (int turn = 0; turn < 10 * seconds; turn++) {
        usage.ru_utime.tv_usec += core_percent * 1000;
        huge_pages_turn();
    }
    return prctl(PR_GET_THP_DISABLE, 0ul, 0ul, 0ul, 0ul) == 0;
}

static void a_small_process_gets_them_only_under_lasting_load(void **state)
{
    process_begin(false);
    assert_false(are_allowed_after(100, 30));
    assert_false(are_allowed_after(1, 100));
    assert_true(are_allowed_after(2, 100));
    assert_true(are_allowed_after(1, 0));
    assert_false(are_allowed_after(5, 0));
}

static void the_budget_and_the_starter_have_the_last_word(void **state)
{
    process_begin(true);
    assert_false(are_allowed_after(10, 100));
    process_begin(false);
    huge_pages_plan(1024 * MIB, 3);
    assert_false(are_allowed_after(10, 100));
    huge_pages_plan(1000 * MIB, 1);
    assert_false(are_allowed_after(10, 100));
}

static void a_large_process_gets_them_while_it_is_idle(void **state)
{
    const size_t bytes = 136 * MIB;
    process_begin(false);
    usage.ru_maxrss = (long)(bytes >> 10);
    assert_false(are_allowed_after(10, 0));
    void *used = mmap(NULL, bytes, PROT_READ | PROT_WRITE,
                      MAP_PRIVATE | MAP_ANONYMOUS | MAP_POPULATE, -1, 0);
    assert_true(used != MAP_FAILED);
    assert_true(are_allowed_after(1, 0));
    munmap(used, bytes);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_small_process_gets_them_only_under_lasting_load),
        cmocka_unit_test(the_budget_and_the_starter_have_the_last_word),
        cmocka_unit_test(a_large_process_gets_them_while_it_is_idle),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
