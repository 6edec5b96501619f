/* What LHD learns from the requests of a small cache. */
#include "lib/test.h"

#include "lib/random.h"
#include "tierbench/sized/sized.h"

#define KEYS     400
#define REQUESTS 20000

static struct policy_node nodes[KEYS];
static size_t keys[REQUESTS];

/* Plays `keys`, and empties the cache. Returns the hits of the second half, in percent. */
static size_t hits_percent(uint64_t capacity)
{
    struct policy *lhd = sized_lhd.create(capacity);
    uint64_t used = 0;
    size_t hits = 0;

    assert_non_null(lhd);
    for (size_t i = 0; i < REQUESTS; i++) {
        struct policy_node *node = &nodes[keys[i]];
        if (node->list != 0) {
            sized_lhd.hit(lhd, node);
            hits += i >= REQUESTS / 2;
            continue;
        }
        for (used += node->size; used > capacity;) {
            struct policy_node *victim = sized_lhd.victim(lhd);
            assert_int_not_equal(victim->list, 0);
            assert_ptr_equal(sized_lhd.victim(lhd), victim);
            used -= victim->size;
            sized_lhd.remove(lhd, victim, true);
        }
        sized_lhd.insert(lhd, node);
    }
    for (struct policy_node *victim; (victim = sized_lhd.victim(lhd)) != NULL;) {
        used -= victim->size;
        sized_lhd.remove(lhd, victim, false);
    }
    assert_int_equal(used, 0);
    sized_lhd.destroy(lhd);
    return 100 * hits / (REQUESTS / 2);
}

/* A policy that ignores sizes would hit 10 %. */
TEST(of_equally_popular_keys_the_small_ones_stay)
{
    struct random random = random_new();

    for (size_t key = 0; key < KEYS; key++) {
        nodes[key] = (struct policy_node){.size = key % 2 == 0 ? 1 : 99};
    }
    for (size_t i = 0; i < REQUESTS; i++) {
        keys[i] = random_below(&random, KEYS);
    }
    assert_in_range(hits_percent(KEYS * 50 / 10), 45, 60);
}

/* LRU would never hit. */
TEST(a_part_of_a_loop_stays)
{
    for (size_t key = 0; key < KEYS; key++) {
        nodes[key] = (struct policy_node){.size = 1};
    }
    for (size_t i = 0; i < REQUESTS; i++) {
        keys[i] = i % KEYS;
    }
    assert_in_range(hits_percent(KEYS / 2), 40, 50);
}
