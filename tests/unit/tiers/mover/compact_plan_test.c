/* The plan, on stores that exist only as numbers. */
#include "unit/tiers/model.h"

#include "mover/compact_plan.h"

#define MIB          ((uint64_t)1 << 20)
#define RECORD_BYTES 16384
#define KEYS         120000
#define RUNS_MAX     120

/* Each run has a segment. Of every RUNS_MAX keys, the first run has `more` keys beyond its share. */
static struct compact_plan *plan_of(unsigned runs, unsigned more)
{
    struct warm_segment segments[RUNS_MAX] = {0};
    uint64_t ends[RUNS_MAX] = {0};
    struct compact_plan *plan = NULL;
    for (unsigned round = 0; round < 2; round++) {
        for (unsigned key = 0; key < KEYS; key++) {
            const unsigned run = key % RUNS_MAX < more ? 0 : key % runs;
            if (round == 0) {
                segments[run].id = run + 1;
                segments[run].live_bytes += RECORD_BYTES;
            } else {
                compact_plan_see(
                    plan, &(struct cold_location){run + 1, MIB + ends[run], RECORD_BYTES, 0}, 0);
                ends[run] += RECORD_BYTES;
            }
        }
        plan = round == 0 ? compact_plan_new(segments, runs) : plan;
    }
    return plan;
}

static unsigned groups_count(struct compact_plan *plan, uint64_t memory_bytes, uint64_t room_bytes)
{
    unsigned n = 0;
    for (uint64_t bytes; (bytes = compact_plan_next(plan, memory_bytes, room_bytes)) > 0; n++) {
        assert_true(bytes <= room_bytes);
    }
    compact_plan_free(plan);
    return n;
}

TEST(merges_are_as_narrow_as_one_pass_and_the_memory_allow)
{
    assert_int_equal(groups_count(plan_of(30, 0), 24 * MIB, UINT64_MAX), 2);
    assert_int_equal(groups_count(plan_of(120, 0), 8 * MIB, UINT64_MAX), 15);
    assert_int_equal(groups_count(plan_of(3, 0), 24 * MIB, UINT64_MAX), 0);
}

/* A run has 16 MB. */
TEST(a_group_fits_the_room_and_gains_enough)
{
    assert_int_equal(groups_count(plan_of(120, 0), 24 * MIB, 64 * MIB), 30);
    assert_int_equal(groups_count(plan_of(120, 0), 24 * MIB, 16 * MIB), 0);
    assert_int_equal(groups_count(plan_of(120, 0), 24 * MIB, 0), 0);
}

TEST(a_large_run_is_not_rewritten_for_small_ones)
{
    struct compact_plan *plan = plan_of(20, 100);
    assert_true(compact_plan_next(plan, 24 * MIB, UINT64_MAX) > 0);
    assert_false(compact_plan_has(plan, 1, true));
    assert_true(compact_plan_has(plan, 2, false));
    compact_plan_free(plan);
}
