/* Keeps the cases and groups that have registered themselves, and hands them to cmocka. */
#define TEST_RUNNER
#include "lib/test.h"

#include <stdio.h>
#include <string.h>

#define ENTRIES_MAX 512 /* A program with more aborts */

static struct test_entry entries[ENTRIES_MAX]; /* Sorted by position */
static size_t n_entries;

void test_add(struct test_entry entry)
{
    if (n_entries == ENTRIES_MAX) {
        fprintf(stderr, "a program may have %d test cases at most\n", ENTRIES_MAX);
        abort();
    }
    size_t i = n_entries++;
    for (; i > 0 && entries[i - 1].position > entry.position; i--) {
        entries[i] = entries[i - 1];
    }
    entries[i] = entry;
}

static bool is_listing(void)
{
    const char *value = getenv("TIERKV_LIST");

    return value != NULL && strcmp(value, "1") == 0;
}

/* Runs the first row of cases at or after entries[first]. Returns how many have failed. */
static int group_run(const struct test_entry *group, size_t first)
{
    static struct CMUnitTest cases[ENTRIES_MAX];
    size_t n_cases = 0;

    while (first < n_entries && entries[first].body == NULL) {
        first++;
    }
    for (size_t i = first; i < n_entries && entries[i].body != NULL; i++) {
        cases[n_cases++] = (struct CMUnitTest){.name = entries[i].name,
                                               .test_func = entries[i].body,
                                               .setup_func = entries[i].set_up,
                                               .teardown_func = entries[i].tear_down,
                                               .initial_state = entries[i].initial_state};
    }
    if (n_cases == 0) {
        fputs("the program, or its last group, has no test case\n", stderr);
        return 1;
    }
    if (is_listing()) {
        for (size_t i = 0; i < n_cases; i++) {
            puts(cases[i].name);
        }
        return 0;
    }
    return _cmocka_run_group_tests(group->name, cases, n_cases, group->set_up, group->tear_down);
}

int test_run(void)
{
    static const struct test_entry no_group = {.name = "tests"};
    int n_failed = 0;

    cmocka_set_test_filter(getenv("TIERKV_CASE"));
    if (n_entries == 0 || entries[0].body != NULL) {
        n_failed += group_run(&no_group, 0);
    }
    for (size_t i = 0; i < n_entries; i++) {
        if (entries[i].body == NULL) {
            n_failed += group_run(&entries[i], i);
        }
    }
    return n_failed;
}
