#include "lib/test.h"

#include "runtime/memory_budget.h"

#define MIB         (1ull << 20)
#define WRITE_BYTES (4 * MIB + 80000)

static uint64_t sum(const struct memory_budget *budget)
{
    return budget->hot.bytes + budget->buffers.bytes + budget->operations.bytes +
           2 * budget->log_cache.bytes;
}

TEST(the_parts_and_a_reserve_fit_into_any_memory_that_is_not_tiny)
{
    for (uint64_t memory = 160 * MIB; memory < 100000 * MIB; memory += memory / 7) {
        struct memory_budget budget = {0};
        assert_true(memory_budget_share(memory, WRITE_BYTES, 2, &budget) <= memory);
        assert_true(sum(&budget) + memory / 8 + 64 * MIB <= memory);
        assert_true(budget.operations.bytes >= WRITE_BYTES);
    }
}

TEST(more_memory_is_for_the_hot_tier_and_the_index)
{
    struct memory_budget small = {0}, large = {0};
    memory_budget_share(4096 * MIB, WRITE_BYTES, 2, &small);
    memory_budget_share(8192 * MIB, WRITE_BYTES, 2, &large);
    assert_int_equal(small.buffers.bytes, 256 * MIB);
    assert_int_equal(small.operations.bytes, 64 * MIB);
    assert_int_equal(small.log_cache.bytes, 64 * MIB);
    assert_int_equal(large.hot.bytes - small.hot.bytes, 4096 * MIB / 4 * 3);
}

TEST(only_the_hot_tier_pays_for_more_loops)
{
    struct memory_budget few = {0}, many = {0};
    memory_budget_share(256 * MIB, WRITE_BYTES, 2, &few);
    assert_true(memory_budget_share(256 * MIB, WRITE_BYTES, 16, &many) <= 256 * MIB);
    assert_int_equal(few.buffers.bytes, 48 * MIB);
    assert_int_equal(many.buffers.bytes, 48 * MIB);
    assert_true(many.hot.bytes < few.hot.bytes);
}

TEST(parts_that_are_set_stay_and_what_they_need_is_told)
{
    struct memory_budget budget = {.hot = {2048 * MIB, true}, .buffers = {100 * MIB, true}};
    assert_true(memory_budget_share(1024 * MIB, WRITE_BYTES, 2, &budget) > 2212 * MIB);
    assert_int_equal(budget.hot.bytes, 2048 * MIB);
    assert_int_equal(budget.buffers.bytes, 100 * MIB);
    assert_true(memory_budget_share(4096 * MIB, WRITE_BYTES, 2, &budget) <= 4096 * MIB);
}

TEST(a_container_is_used_whole_and_a_machine_is_shared)
{
    assert_int_equal(memory_budget_default(512 * MIB, 8192 * MIB, false), 512 * MIB);
    assert_int_equal(memory_budget_default(UINT64_MAX, 8192 * MIB, false), 2048 * MIB);
    assert_int_equal(memory_budget_default(UINT64_MAX, 8192 * MIB, true), 8192 * MIB);
}

TEST(the_log_gives_way_to_a_fixed_hot_tier)
{
    for (uint64_t hot = 1200; hot <= 1384; hot++) {
        struct memory_budget budget = {.hot = {.bytes = hot * MIB, .fixed = true}};
        assert_in_range(memory_budget_share(2048 * MIB, 4 * MIB, 2, &budget), 0, 2048 * MIB);
        assert_in_range(budget.log_cache.bytes, (hot == 1200 ? 64 : 8) * MIB, 64 * MIB);
    }
}

TEST(a_large_write_needs_memory_for_its_copies)
{
    const struct memory_budget none = {0};
    assert_true(memory_budget_holds(64 * MIB, WRITE_BYTES, 2, none));
    assert_false(memory_budget_holds(256 * MIB, 16 * MIB, 2, none));
    assert_true(memory_budget_holds(512 * MIB, 16 * MIB, 2, none));
    assert_false(memory_budget_holds(512 * MIB, 16 * MIB, 2,
                                     (struct memory_budget){.hot = {200 * MIB, true}}));
    struct memory_budget budget = {0};
    memory_budget_share(512 * MIB, 16 * MIB, 2, &budget);
    assert_true(sum(&budget) + 10 * 16 * MIB <= 512 * MIB / 8 * 7);
    assert_true(budget.buffers.bytes >= 3 * 16 * MIB);
}
