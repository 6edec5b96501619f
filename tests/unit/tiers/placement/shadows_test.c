/* The shadows of the warm tier: each kind of load gets the rule that is made for it. */
#include "lib/test.h"

#include "tiers/placement/shadows.h"
#include "unit/tiers/numbered.h"

#include <math.h>

#define SEED 33

struct store {
    struct shadows *shadows;
    unsigned keys, values;
    unsigned reads;
    unsigned rule, switches;
};

static struct store store_new(unsigned keys, unsigned values, const char *rule)
{
    struct store store = {.shadows = shadows_new(),
                          .keys = keys,
                          .values = values,
                          .rule = placement_rule_find(rule)};
    assert_non_null(store.shadows);
    shadows_resize(store.shadows, keys, values, 0);
    return store;
}

/* Ages the keys about as the mover would. */
static void store_read(struct store *store, unsigned number)
{
    shadows_access(store->shadows, numbered_key(number % store->keys).hash, SHADOW_READ);
    if (++store->reads % (store->values / 8) == 0) {
        bool halve = store->reads % (store->values * 32) == 0;
        shadows_age(store->shadows, (struct use_aging){.ticks = 1, .halve = halve});
        unsigned rule = shadows_choose(store->shadows, store->rule);
        store->switches += rule != store->rule;
        store->rule = rule;
    }
}

static double cold_share(const struct store *store, const char *rule)
{
    return shadows_cold_share(store->shadows, placement_rule_find(rule));
}

static void a_loop_gets_a_rule_that_keeps_a_part_of_it(void **state)
{
    struct store store = store_new(2000, 1000, "recency");
    for (unsigned i = 0; i < 40 * store.keys; i++) {
        store_read(&store, i);
    }
    assert_false(placement_rules[store.rule].eager);
    assert_true(cold_share(&store, "recency") > 0.95);
    assert_true(fabs(cold_share(&store, "frequency") - 0.5) < 0.05);
    shadows_free(store.shadows);
}

/* The store is large: the shadows take a sample, and must forget keys. */
static void keys_that_are_read_twice_get_an_eager_rule(void **state)
{
    struct store store = store_new(1000000, 8000, "frequency");
    for (unsigned i = 0; i < 150000; i++) {
        store_read(&store, i + 1000);
        store_read(&store, i);
    }
    assert_true(placement_rules[store.rule].eager);
    assert_true(fabs(cold_share(&store, "recency") - 0.5) < 0.05);
    assert_true(cold_share(&store, "frequency") > 0.95);
    shadows_free(store.shadows);
}

/* The job writes another key after each read, so that values must leave. */
static void a_job_that_reads_each_key_once_gets_the_rule_for_scans(void **state)
{
    struct store store = store_new(4000, 2000, "frequency");
    for (unsigned i = 0; i < 1500; i++) {
        store_read(&store, i);
        shadows_access(store.shadows, numbered_key(2000 + i).hash, SHADOW_WRITE);
    }
    assert_string_equal(placement_rules[store.rule].name, "scan");
    assert_true(cold_share(&store, "scan") < cold_share(&store, "frequency"));
    shadows_free(store.shadows);
}

static void uniform_reads_get_no_rule_that_moves_every_value(void **state)
{
    struct store store = store_new(10000, 1000, "frequency");
    struct random random;
    random_init(&random, SEED);
    for (unsigned i = 0; i < 100000; i++) {
        store_read(&store, (unsigned)random_below(&random, store.keys));
        assert_false(placement_rules[store.rule].eager);
    }
    assert_in_range(store.switches, 0, 2);
    shadows_free(store.shadows);
}

static void the_sample_follows_the_size_of_the_warm_tier(void **state)
{
    struct store store = store_new(1000000, 1000, "frequency");
    for (unsigned values = 1000; values <= 256000; values *= 4) {
        double share = (double)shadows_resize(store.shadows, store.keys, values, 0) / 0x1p64;
        assert_in_range(share * values, 512, 2048);
        for (unsigned i = 0; i < 20000; i++) {
            store_read(&store, values + i / 2);
        }
    }
    assert_int_equal(shadows_resize(store.shadows, store.keys, 0, 0), UINT64_MAX);
    for (unsigned i = 0; i < 30000; i++) {
        store_read(&store, i % 100);
    }
    assert_true(cold_share(&store, "recency") > 0.9);
    shadows_free(store.shadows);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_loop_gets_a_rule_that_keeps_a_part_of_it),
        cmocka_unit_test(keys_that_are_read_twice_get_an_eager_rule),
        cmocka_unit_test(a_job_that_reads_each_key_once_gets_the_rule_for_scans),
        cmocka_unit_test(uniform_reads_get_no_rule_that_moves_every_value),
        cmocka_unit_test(the_sample_follows_the_size_of_the_warm_tier),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
