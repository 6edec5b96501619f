/* The debt of nodes that have flushed up to different indexes. */
#include "lib/test.h"

#include "cluster/replica/write/flush_debt.h"

#define MARK_BYTES 100

static void add(struct flush_debt *debt, uint64_t index, uint64_t bytes)
{
    const struct flush_debt_mark mark = {.index = index, .time_ms = 1000 * index, .bytes = bytes};
    flush_debt_add(debt, mark, MARK_BYTES);
}

TEST(a_node_owes_what_it_has_not_flushed)
{
    struct flush_debt debt = {0};
    add(&debt, 10, 300);
    add(&debt, 20, 400);
    assert_int_equal(flush_debt_bytes(&debt, 9), 700);
    assert_int_equal(flush_debt_bytes(&debt, 10), 400);
    assert_int_equal(flush_debt_bytes(&debt, 20), 0);
}

TEST(many_small_deletes_push_out_no_large_one)
{
    struct flush_debt debt = {0};
    add(&debt, 1, 5000);
    for (uint64_t index = 2; index < 1002; index++) {
        add(&debt, index, 1);
    }
    assert_int_equal(flush_debt_bytes(&debt, 0), 6000);
}

TEST(a_node_is_far_behind_by_the_age_or_the_number_of_its_marks)
{
    struct flush_debt debt = {0};
    add(&debt, 10, MARK_BYTES);
    add(&debt, 20, MARK_BYTES);
    assert_true(flush_debt_is_older(&debt, 9, 15000));
    assert_false(flush_debt_is_older(&debt, 10, 15000));
    assert_false(flush_debt_is_older(&debt, 20, UINT64_MAX));

    assert_false(flush_debt_is_older(&debt, 9, 0));
    for (uint64_t index = 21; index < 20 + FLUSH_DEBT_MARKS; index++) {
        add(&debt, index, MARK_BYTES);
    }
    assert_true(flush_debt_is_older(&debt, 9, 0));
    assert_false(flush_debt_is_older(&debt, 10, 0));
}
