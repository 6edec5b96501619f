/* Outcomes wait for their entries in order, and within a limit. */
#include "history/journal/outcome_queue.h"

#include "lib/test.h"

#include <stdlib.h>

/* Eight of them fill the queue. */
#define LARGE_BYTES (OUTCOME_QUEUE_BYTES_MAX / 8 - sizeof(struct outcome_queue_item))

static struct outcome_queue queue;

static bool add(uint64_t index, const void *outcome, size_t bytes, bool needed)
{
    struct outcome_queue_item *told = outcome_queue_item_new(index, outcome, bytes);
    assert_non_null(told);
    bool added = outcome_queue_add(&queue, told, needed);
    if (!added) {
        free(told);
    }
    return added;
}

TEST(an_entry_gets_its_own_outcome_and_earlier_ones_go)
{
    outcome_queue_init(&queue);
    assert_true(add(3, "three", 5, true));
    assert_true(add(5, "five", 4, false));
    assert_true(add(7, "seven", 5, true));
    assert_null(outcome_queue_take(&queue, 2));
    assert_int_equal(outcome_queue_first_index(&queue), 3);
    struct outcome_queue_item *told = outcome_queue_take(&queue, 5);
    assert_non_null(told);
    assert_int_equal(told->bytes, 4);
    assert_memory_equal(told->outcome, "five", 4);
    free(told);
    assert_int_equal(outcome_queue_first_index(&queue), 7);
    assert_null(outcome_queue_take(&queue, 8));
    assert_int_equal(outcome_queue_first_index(&queue), UINT64_MAX);
    assert_true(add(9, "nine", 4, true));
    assert_int_equal(outcome_queue_first_index(&queue), 9);
    outcome_queue_clear(&queue);
    assert_int_equal(outcome_queue_first_index(&queue), UINT64_MAX);
}

TEST(half_of_the_room_is_kept_for_needed_outcomes)
{
    static unsigned char large[LARGE_BYTES];
    outcome_queue_init(&queue);
    for (uint64_t index = 1; index <= 4; index++) {
        assert_true(add(index, large, sizeof(large), false));
    }
    assert_false(add(5, "x", 1, false));
    for (uint64_t index = 6; index <= 9; index++) {
        assert_true(add(index, large, sizeof(large), true));
    }
    assert_false(add(10, "x", 1, true));
    free(outcome_queue_take(&queue, 1));
    assert_true(add(11, large, sizeof(large), true));
    outcome_queue_clear(&queue);
    assert_true(add(12, "x", 1, false));
    outcome_queue_clear(&queue);
}

TEST(outcomes_that_are_put_back_come_first)
{
    struct outcome_queue taken;
    outcome_queue_init(&queue);
    outcome_queue_init(&taken);
    assert_true(add(1, "x", 1, true));
    for (uint64_t next = 2; next <= 3; next++) { /* Into an empty queue, and before another */
        assert_true(outcome_queue_add(&taken, outcome_queue_take(&queue, 1), true));
        outcome_queue_put_back(&queue, &taken);
        assert_true(add(next, "x", 1, true));
    }
    for (uint64_t index = 1; index <= 3; index++) {
        assert_int_equal(outcome_queue_first_index(&queue), index);
        free(outcome_queue_take(&queue, index));
    }
    assert_int_equal(queue.bytes + taken.bytes, 0);
}
