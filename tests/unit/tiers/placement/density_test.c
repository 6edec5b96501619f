/* Hit density: each kind of load gets the order of ranks that suits it. */
#include "lib/test.h"

#include "tiers/heat/heat.h"
#include "unit/tiers/numbered.h"

#define SKETCH_BYTES (1u << 15)
#define TICK_READS   500u

struct store {
    struct heat *heat;
    unsigned keys;
    unsigned accesses;
};

static struct store store_new(unsigned keys, size_t tracker_bytes)
{
    struct store store = {.heat = heat_new(0), .keys = keys};
    assert_non_null(store.heat);
    heat_resize(store.heat, SKETCH_BYTES, tracker_bytes);
    return store;
}

static void access_key(struct store *store, unsigned number, bool written)
{
    if (written) {
        heat_touch_written(store->heat, numbered_key(number).hash);
    } else {
        heat_touch(store->heat, numbered_key(number).hash);
    }
    if (++store->accesses % TICK_READS == 0) {
        heat_learn(store->heat, store->keys, 1);
        tracker_age(heat_tracker(store->heat), (struct heat_use_aging){.ticks = 1});
    }
}

/* The mean of a hundred keys, since the tracker takes a few for others. */
static double density_from(const struct store *store, unsigned first)
{
    unsigned sum = 0;
    for (unsigned i = first; i < first + 100; i++) {
        sum += heat_use(store->heat, numbered_key(i).hash, 0, 0).density;
    }
    return sum / 100.0;
}

TEST(at_first_a_key_ranks_by_its_count)
{
    struct store store = store_new(1000, 1u << 16);
    for (unsigned i = 0; i < 400; i++) {
        access_key(&store, i < 100 ? i : 100 + i % 100, false);
    }
    assert_true(density_from(&store, 500) < density_from(&store, 0));
    assert_true(density_from(&store, 0) < 2);
    assert_true(density_from(&store, 100) > 4);
    heat_free(store.heat);
}

TEST(in_a_loop_the_keys_that_come_next_rank_highest)
{
    const unsigned keys = 12 * TICK_READS;
    struct store store = store_new(keys, 1u << 18);
    for (unsigned i = 0; i < 20 * keys; i++) {
        access_key(&store, i % keys, false);
    }
    assert_true(density_from(&store, 0) > density_from(&store, keys - 100) + 2);
    heat_free(store.heat);
}

TEST(a_few_keys_that_are_polled_soon_rank_above_the_unread_ones)
{
    struct store store = store_new(1000, 1u << 16);
    for (unsigned i = 0; i < 400; i++) {
        heat_touch(store.heat, numbered_key(i % 200).hash);
        if (i % 100 == 99) {
            heat_learn(store.heat, store.keys, 1);
            tracker_age(heat_tracker(store.heat), (struct heat_use_aging){.ticks = 1});
        }
    }
    assert_true(density_from(&store, 100) > density_from(&store, 500) + 1);
    heat_free(store.heat);
}

/* If the SSD has ample room, a tick is long: most keys in use are read within the first one. Each
 * further tick takes some of them to an age of which nothing is known yet. */
TEST(keys_in_use_rank_above_the_unread_ones_at_an_age_that_none_has_had)
{
    enum { USED = 1000, SEED = 132 };
    struct store store = store_new(10 * USED, 1u << 18);
    struct random random;
    random_init(&random, SEED);
    for (unsigned tick = 0; tick < 3; tick++) {
        for (unsigned i = 0; i < USED; i++) {
            heat_touch(store.heat, numbered_key(random_next(&random) % USED).hash);
        }
        heat_learn(store.heat, store.keys, 1);
        tracker_age(heat_tracker(store.heat), (struct heat_use_aging){.ticks = 1});
        const unsigned unread = heat_use(store.heat, numbered_key(USED).hash, 0, 0).density;
        unsigned below = 0;
        for (unsigned i = 0; i < USED; i++) {
            below += heat_use(store.heat, numbered_key(i).hash, 0, 0).density < unread;
        }
        print_message("seed %d: %u keys in use rank below %u\n", SEED, below, unread);
        assert_int_equal(below, 0);
    }
    heat_free(store.heat);
}

/* Each key is read twice, four ticks apart. */
TEST(a_key_whose_time_is_over_ranks_below_one_with_fewer_reads)
{
    const unsigned apart = 2 * TICK_READS, n = 20 * apart;
    struct store store = store_new(100 * n, 1u << 18);
    for (unsigned i = 0; i < n; i++) {
        access_key(&store, i + apart, false);
        access_key(&store, i, false);
    }
    assert_true(density_from(&store, n + apart - 100) > density_from(&store, n - 100) + 4);
    heat_free(store.heat);
}

/* The larger table learns from a sample. */
TEST(in_a_scan_the_unread_keys_rank_highest_in_a_table_of_any_size)
{
    const unsigned keys = 24 * TICK_READS;
    for (size_t bytes = 1u << 18; bytes <= 1u << 20; bytes *= 4) {
        struct store store = store_new(keys, bytes);
        for (unsigned i = 0; i < keys / 2; i++) {
            access_key(&store, i, false);
        }
        /* Each unread key is read within the next twelve ticks. */
        assert_in_range((unsigned)density_from(&store, keys - 100), 10, 12);
        assert_true(density_from(&store, keys / 2 - 100) < 2);
        heat_free(store.heat);
    }
}

/* Two sets of keys are accessed equally often. */
TEST(keys_that_are_only_overwritten_rank_below_those_that_are_read)
{
    const unsigned n = 2 * TICK_READS;
    struct store store = store_new(2 * n, 1u << 16);
    for (unsigned i = 0; i < 40 * n; i++) {
        access_key(&store, i % n, false);
        access_key(&store, n + i % n, true);
    }
    assert_true(density_from(&store, n / 2) > density_from(&store, n + n / 2) + 4);
    heat_free(store.heat);
}
