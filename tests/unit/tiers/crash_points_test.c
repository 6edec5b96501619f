/* The process ends, or the power fails, at every single point of a flush, a demotion, a promotion,
 * a compaction, compression, a merge, the migration from rows, the conversion to packs and columns, the punching of holes, a purge,
 * filling, the scrubber's finding of damage and the making of a new state: what was durable
 * is there, kept versions included, nothing deleted comes back, and work goes on.
 *
 * TIERKV_CRASH_SEEDS: how many different subsets of what was not synced a power cut may lose at
 * each point (1). If it is set, all points of a purge are tried, too.
 */
#include "crash_damage.h"
#include "crash_scenario.h"

/* Forks are slow under the sanitizer, which is to see errors of memory and needs no completeness.
 */
#ifdef __SANITIZE_ADDRESS__
#define POINTS_STRIDE (4 * scenario_stride())
#else
#define POINTS_STRIDE scenario_stride()
#endif

static struct crash_plan plan;

static void arm(struct scenario *scenario)
{
    scenario_arm(scenario, &plan);
}

/* Runs the plan; returns the child's status. */
static int run(struct scenario *scenario, enum scenario_kind kind)
{
    scenario_reset(scenario, kind);
    pid_t child = fork();
    if (child == 0) {
        scenario_child(scenario, kind, arm);
    }
    return scenario_wait(child);
}

static void point_try(struct scenario *scenario, enum scenario_kind kind)
{
    static const char *const words[] = {[CRASH_BEFORE] = "killed before",
                                        [CRASH_MIDDLE] = "killed in the middle of",
                                        [CRASH_POWER_ALL] = "power lost before",
                                        [CRASH_POWER_SOME] = "power lost during"};
    int status = run(scenario, kind);
    if (status != CRASH_EXIT_STATUS || (status = scenario_survive(scenario, kind)) != 0) {
        fail_msg("%s point %llu (%s, seed %llu): status %d: %s", words[plan.fate],
                 (unsigned long long)plan.point, scenario->report->place,
                 (unsigned long long)plan.seed, status, scenario->report->text);
    }
}

static void every_point(struct scenario *scenario, enum scenario_kind kind)
{
    const char *given = getenv("TIERKV_CRASH_SEEDS");
    uint64_t seeds = given != NULL ? strtoull(given, NULL, 10) : 1;
    uint64_t runs = 0;
    if (scenario_is_redundant(scenario, kind)) {
        skip();
    }
    scenario_count(scenario, kind);
    uint64_t n = scenario->n_points;
    /* Most points of a purge are alike, or belong to other scenarios, too. */
    const unsigned stride = POINTS_STRIDE * (kind == SCENARIO_PURGE && given == NULL ? 16 : 1);
    for (plan.point = scenario_first_point(stride); plan.point <= n; plan.point += stride) {
        for (plan.fate = CRASH_BEFORE; plan.fate <= CRASH_POWER_ALL; plan.fate++) {
            /* After a point is before the next one. */
            if (plan.fate == CRASH_MIDDLE && scenario->kinds[plan.point] != LIBC_WRITE) {
                continue;
            }
            point_try(scenario, kind);
            runs++;
        }
        plan.fate = CRASH_POWER_SOME;
        for (plan.seed = 1; plan.seed <= seeds; plan.seed++, runs++) {
            point_try(scenario, kind);
        }
        plan.seed = 0;
    }
    print_message("%llu points, %llu crashes\n", (unsigned long long)n, (unsigned long long)runs);
}

static struct tiers_stats stats_of(struct scenario *scenario, enum scenario_kind kind)
{
    struct tiers_position position;
    scenario_reset(scenario, kind);
    assert_int_equal(scenario_open(scenario), 0);
    tiers_position_applied(scenario->f->tiers, &position);
    scenario_model_set(scenario, kind, position.index);
    assert_true(scenario_run(scenario, kind));
    struct tiers_stats stats = fixture_stats(scenario->f);
    fixture_close(scenario->f);
    return stats;
}

TEST_GROUP(scenario_set_up, scenario_tear_down)

TEST(each_scenario_does_its_kind_of_work)
{
    struct tiers_stats flush = stats_of(*test_state, SCENARIO_FLUSH);
    assert_true(flush.flushes >= 3 && flush.demoted_keys == 0 && flush.compacted_segments == 0);
    assert_true(stats_of(*test_state, SCENARIO_DEMOTION).demoted_keys > 0);
    assert_true(stats_of(*test_state, SCENARIO_PROMOTION).promoted_warm_keys > 0);
    assert_true(stats_of(*test_state, SCENARIO_COMPACTION).compacted_segments > 1);
    assert_true(stats_of(*test_state, SCENARIO_COMPACTION).compacted_bytes > 0);
    struct tiers_stats text = stats_of(*test_state, SCENARIO_COMPRESSION);
    assert_true(text.warm_stored_bytes < text.warm_value_bytes);
}

static unsigned points_count(struct scenario *scenario, enum scenario_kind kind,
                             enum libc_kind wanted)
{
    unsigned n = 0;
    scenario_count(scenario, kind);
    for (uint64_t point = 1; point <= scenario->n_points; point++) {
        n += scenario->kinds[point] == wanted;
    }
    return n;
}

/* Each commit has one sync. */
TEST_WITH(merges_take_several_steps_and_holes_are_punched, NULL, scenario_runs_use)
{
    const unsigned syncs = points_count(*test_state, SCENARIO_FLUSH, LIBC_SYNC);
    assert_true(points_count(*test_state, SCENARIO_MINOR, LIBC_SYNC) >= syncs + 3 + 3);
    assert_true(stats_of(*test_state, SCENARIO_MINOR).warm_runs <= 4);
    assert_true(points_count(*test_state, SCENARIO_MAJOR, LIBC_SYNC) >= syncs + 3);
    assert_true(points_count(*test_state, SCENARIO_HOLES, LIBC_PUNCH) >= 3);
    scenario_prepare(*test_state, SCENARIO_ROWS);
    assert_true(points_count(*test_state, SCENARIO_MIGRATION, LIBC_SYNC) >= syncs + 4);
}

TEST(no_crash_harms_a_new_state)
{
    every_point(*test_state, SCENARIO_OPENING);
}

TEST(no_crash_harms_a_flush)
{
    every_point(*test_state, SCENARIO_FLUSH);
}

TEST(no_crash_harms_a_demotion)
{
    every_point(*test_state, SCENARIO_DEMOTION);
}

TEST(no_crash_harms_a_promotion)
{
    every_point(*test_state, SCENARIO_PROMOTION);
}

TEST(no_crash_harms_the_saving_of_the_keys_in_use)
{
    struct scenario *scenario = *test_state;
    (void)stats_of(scenario, SCENARIO_PASSING);
    assert_int_equal(scenario_open(scenario), 0);
    scenario_refetch(scenario);
    assert_true(fixture_stats(scenario->f).fetched_keys > 0);
    fixture_close(scenario->f);
    every_point(scenario, SCENARIO_PASSING);
}

TEST(no_crash_harms_a_compaction)
{
    every_point(*test_state, SCENARIO_COMPACTION);
}

TEST_WITH(no_crash_harms_a_compaction_in_key_order, scenario_scatter, scenario_runs_use)
{
    const struct tiers_stats stats = stats_of(*test_state, SCENARIO_ORDER);
    assert_in_range(stats.compacted_bytes, stats.cold_live_bytes / 4 * 3, UINT32_MAX);
    every_point(*test_state, SCENARIO_ORDER);
}

TEST(no_crash_harms_compression)
{
    every_point(*test_state, SCENARIO_COMPRESSION);
}

TEST(no_crash_harms_a_purge)
{
    every_point(*test_state, SCENARIO_PURGE);
}

TEST(no_crash_harms_a_minor_merge)
{
    every_point(*test_state, SCENARIO_MINOR);
}

TEST(no_crash_harms_a_major_merge)
{
    every_point(*test_state, SCENARIO_MAJOR);
}

TEST(no_crash_harms_the_punching_of_holes)
{
    every_point(*test_state, SCENARIO_HOLES);
}

SCENARIO_IN_PACKS(no_crash_harms_the_demotion_into_packs)
{
    assert_true(stats_of(*test_state, SCENARIO_DEMOTION).demoted_keys > 0);
    every_point(*test_state, SCENARIO_DEMOTION);
}

SCENARIO_IN_PACKS(no_crash_harms_the_compaction_of_packs)
{
    assert_true(stats_of(*test_state, SCENARIO_COMPACTION).compacted_bytes > 0);
    every_point(*test_state, SCENARIO_COMPACTION);
}

SCENARIO_IN_PACKS(no_crash_harms_a_purge);

TEST_WITH(no_crash_harms_the_conversion_to_packs_and_columns, scenario_old_segments_use,
          scenario_short_end)
{
    assert_true(stats_of(*test_state, SCENARIO_CONVERSION).compacted_segments > 1);
    every_point(*test_state, SCENARIO_CONVERSION);
}

SCENARIO_IN_ROWS(no_crash_harms_a_flush);

SCENARIO_IN_ROWS(no_crash_harms_the_migration)
{
    every_point(*test_state, SCENARIO_MIGRATION);
}

TEST_WITH(the_scrubber_finds_the_damage_and_saves_the_rest, scenario_damage, scenario_repair)
{
    struct tiers_stats stats = stats_of(*test_state, SCENARIO_SCRUB);
    assert_int_equal(stats.scrub_damages, 1);
    assert_true(stats.scrubbed_segments > 0 && stats.compacted_bytes > 0);
}

/* What is damaged is lost with its record and named; all else outlives it. */
TEST_WITH(no_crash_harms_what_the_scrubber_saves, scenario_damage_kept, scenario_repair)
{
    every_point(*test_state, SCENARIO_SCRUB);
}
