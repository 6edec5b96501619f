/* cmocka, and the headers that it needs before it. */
#ifndef TIERKV_TESTS_TEST_H
#define TIERKV_TESTS_TEST_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

/* TIERKV_CASE=PATTERN runs only the cases of that name; * stands for any text. */
__attribute__((constructor)) static void test_cases_choose(void)
{
    cmocka_set_test_filter(getenv("TIERKV_CASE"));
}

#endif
