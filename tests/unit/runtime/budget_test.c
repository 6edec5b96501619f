#include "lib/test.h"

#include "runtime/budget.h"

#include <pthread.h>

#define KIB ((size_t)1024)
#define MAX (1024 * KIB)

static int set_up(void **state)
{
    *state = budget_new(MAX);
    return *state == NULL;
}

static int tear_down(void **state)
{
    assert_int_equal(budget_used(*state), 0);
    assert_int_equal(budget_wanted(*state), 0);
    budget_free(*state);
    return 0;
}

TEST_WITH(only_force_exceeds_the_limit, set_up, tear_down)
{
    struct budget *budget = *test_state;

    assert_false(budget_take(budget, SIZE_MAX));
    assert_true(budget_take(budget, MAX));
    assert_false(budget_take(budget, 1));
    budget_force(budget, 1);
    assert_false(budget_take_below(budget, 5, MAX));
    assert_true(budget_take_below(budget, 5, MAX + 1));
    budget_give(budget, MAX + 6);
}

TEST_WITH(a_small_request_needs_no_room, set_up, tear_down)
{
    struct budget_account account = {.budget = *test_state};

    budget_force(*test_state, 2 * MAX);
    assert_true(budget_account_take(&account, BUDGET_ACCOUNT_FREE_BYTES));
    assert_false(budget_account_take(&account, 1));
    assert_int_equal(account.lacked, BUDGET_ACCOUNT_FREE_BYTES + 1);
    account.forces = true;
    assert_true(budget_account_take(&account, 1));
    budget_account_give(&account, BUDGET_ACCOUNT_FREE_BYTES + 1);
    budget_account_settle(&account);
    budget_give(*test_state, 2 * MAX);
}

TEST_WITH(small_requests_pass_a_full_budget_up_to_a_bound, set_up, tear_down)
{
    struct budget *budget = *test_state;
    struct budget_account large = {.budget = budget}, small = {.budget = budget};

    budget_force(budget, MAX);
    budget_account_wait_for(&large, 600 * KIB);
    assert_true(budget_account_take(&small, MAX / 64));
    assert_false(budget_account_take(&small, MAX / 64));
    budget_account_give(&small, MAX / 64);
    budget_account_settle(&small);

    budget_force(budget, MAX / 8);
    assert_false(budget_account_take(&small, 8 * KIB));
    assert_true(budget_account_wait(&small));
    assert_false(budget_account_is_served(&small, false));
    budget_give(budget, MAX / 8);
    assert_true(budget_account_is_served(&small, false));
    budget_account_settle(&small);

    assert_true(budget_borrow(budget, MAX / 8));
    assert_false(budget_borrow(budget, 1));
    budget_return(budget, MAX / 8);
    budget_account_settle(&large);
    budget_give(budget, MAX);
}

TEST_WITH(waiting_cannot_help_a_request_beyond_the_limit, set_up, tear_down)
{
    struct budget_account account = {.budget = *test_state};

    assert_false(budget_account_take(&account, budget_request_max(*test_state) + 1));
    assert_false(budget_account_wait(&account));
}

TEST_WITH(others_pass_the_first_only_if_they_leave_room_for_it, set_up, tear_down)
{
    struct budget *budget = *test_state;
    struct budget_account first = {.budget = budget}, second = {.budget = budget};

    budget_force(budget, 500 * KIB);
    budget_account_wait_for(&first, 600 * KIB);
    budget_account_wait_for(&second, 100 * KIB);
    assert_int_equal(budget_wanted(budget), 600 * KIB);
    assert_false(budget_account_is_served(&first, false));
    assert_false(budget_account_is_served(&second, false));
    assert_false(budget_take(budget, 1));
    budget_give(budget, 500 * KIB);
    assert_true(budget_account_is_served(&second, false));
    assert_true(budget_account_is_served(&first, false));
    assert_int_equal(budget_used(budget), 700 * KIB);
    budget_account_settle(&first);
    budget_account_settle(&second);
}

TEST_WITH(a_request_that_waits_again_keeps_its_place, set_up, tear_down)
{
    struct budget *budget = *test_state;
    struct budget_account old = {.budget = budget}, young = {.budget = budget};

    budget_force(budget, MAX);
    assert_false(budget_account_take(&old, 20 * KIB));
    assert_true(budget_account_wait(&old));
    assert_false(budget_account_take(&young, 30 * KIB));
    assert_true(budget_account_wait(&young));
    budget_account_settle(&old);
    assert_int_equal(budget_wanted(budget), young.wanted);
    assert_false(budget_account_take(&old, 100 * KIB));
    assert_true(budget_account_wait(&old));
    assert_int_equal(budget_wanted(budget), old.wanted);
    budget_account_settle(&old);
    budget_account_settle(&young);
    budget_give(budget, MAX);
}

TEST_WITH(a_modest_request_takes_what_there_is, set_up, tear_down)
{
    struct budget_account account = {.budget = *test_state};

    budget_force(*test_state, MAX);
    assert_false(budget_account_take(&account, 100 * KIB));
    assert_true(budget_account_wait(&account));
    budget_give(*test_state, 150 * KIB);
    assert_false(budget_account_is_served(&account, false));
    assert_true(budget_account_is_served(&account, true));
    assert_true(budget_account_take(&account, 100 * KIB));
    budget_account_give(&account, 100 * KIB);
    budget_account_settle(&account);
    budget_give(*test_state, MAX - 150 * KIB);
}

static void *take_and_give(void *budget)
{
    bool exceeded = false;

    for (int i = 0; i < 20000; i++) {
        if (budget_take(budget, MAX / 2)) {
            exceeded |= budget_used(budget) > MAX;
            budget_give(budget, MAX / 2);
        }
    }
    return exceeded ? budget : NULL;
}

TEST_WITH(threads_together_keep_the_limit, set_up, tear_down)
{
    pthread_t threads[4];

    for (size_t i = 0; i < 4; i++) {
        assert_int_equal(pthread_create(&threads[i], NULL, take_and_give, *test_state), 0);
    }
    for (size_t i = 0; i < 4; i++) {
        void *exceeded;
        pthread_join(threads[i], &exceeded);
        assert_null(exceeded);
    }
}
