/* The order in which lists get the cold disk. */
#include "front/loop/cold_queue.h"

#include "lib/test.h"

#define LISTS 8

static struct cold_queue *queue;
static struct cold_ticket lists[LISTS];
static unsigned told; /* A bit for each list whose ticket is granted */

static void granted(struct cold_ticket *ticket)
{
    told |= 1u << (ticket - lists);
}

/* Six lists of one size ask. The budget is for four. */
static int set_up(void **state)
{
    told = 0;
    queue = cold_queue_new(32 << 20, granted);
    for (size_t i = 0; i < 6; i++) {
        cold_ticket_ask(queue, &lists[i], 1000);
    }
    return 0;
}

static int tear_down(void **state)
{
    for (size_t i = 0; i < LISTS; i++) {
        if (lists[i].lane != NULL) {
            cold_ticket_leave(queue, &lists[i], false);
        }
    }
    cold_queue_free(queue);
    return 0;
}

TEST_WITH(a_slow_disk_serves_one_after_the_other, set_up, tear_down)
{
    cold_ticket_pace(queue, &lists[0], 500);
    cold_ticket_leave(queue, &lists[1], false);
    assert_int_equal(told, 0x01);
    cold_ticket_leave(queue, &lists[0], false);
    assert_int_equal(told, 0x05);
}

TEST_WITH(the_newest_follows_one_that_was_given_up_but_not_twice, set_up, tear_down)
{
    cold_ticket_leave(queue, &lists[0], true);
    assert_int_equal(told, 0x21);
    cold_ticket_leave(queue, &lists[5], true);
    assert_int_equal(told, 0x23);
}

TEST_WITH(shorter_and_longer_lists_do_not_wait_for_them, set_up, tear_down)
{
    cold_ticket_ask(queue, &lists[6], 10);
    cold_ticket_ask(queue, &lists[7], SIZE_MAX);
    assert_int_equal(told, 0xc1);
}

TEST_WITH(a_quick_disk_serves_as_many_as_the_budget_allows_until_it_slows, set_up, tear_down)
{
    for (int i = 0; i < 100; i++) {
        cold_ticket_pace(queue, &lists[0], 1);
    }
    assert_int_equal(told, 0x0f);
    for (size_t i = 0; i < 4; i++) {
        cold_ticket_pace(queue, &lists[i], 500);
        cold_ticket_leave(queue, &lists[i], false);
    }
    assert_int_equal(told, 0x1f);
}
