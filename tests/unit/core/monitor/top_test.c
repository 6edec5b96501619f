/* The tables of the busiest names, fed with samples directly. */
#include "core/monitor/top.h"
#include "lib/test.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define N_THREADS 16
#define N_SAMPLES 100 /* Together so few that each is taken */

static void add(const char *key, enum tiers_tier tier, uint32_t weight)
{
    top_read_add(NULL, &(struct tiers_observed){key, strlen(key), tier, weight});
}

/* `expected` has "NAME=SAMPLES " for each row. */
static void expect(enum top_by by, const char *expected)
{
    struct top_list *list = top_list(TOP_READS, by);
    char text[256] = "";

    for (const struct top_row *row = list->rows; row < list->rows + list->n; row++) {
        snprintf(text + strlen(text), sizeof(text) - strlen(text), "%.*s=%d ", (int)row->name_len,
                 row->name, (int)(row->count / TIERS_OBSERVED_SHARE));
    }
    free(list);
    assert_string_equal(text, expected);
}

TEST(a_key_counts_for_all_its_prefixes)
{
    top_reset(0);
    add("a/b/c/d", TIERS_TIER_HOT, 5);
    add("a/x", TIERS_TIER_COLD, 4);
    add("/registry/pods/p", TIERS_TIER_HOT, 3);
    add("alone", TIERS_TIER_WARM, 2);
    expect(TOP_BY_KEY, "a/b/c/d=5 a/x=4 /registry/pods/p=3 alone=2 ");
    expect(TOP_BY_PREFIX, "a/=9 a/b/c/=5 /registry/pods/=3 alone=2 ");
    struct top_list *list = top_list(TOP_READS, TOP_BY_PREFIX);
    assert_int_equal(list->rows[0].count_by_tier[TIERS_TIER_COLD], 4 * TIERS_OBSERVED_SHARE);
    assert_true(list->rows[0].is_prefix && !list->rows[3].is_prefix);
    free(list);
}

TEST(a_very_deep_key_counts_for_its_own_folder)
{
    top_reset(0);
    add("1/2/3/4/5/6/7/8/9/a/b/c/d/e/f/g/h/i/x/key", TIERS_TIER_HOT, 2);
    add("1/2/3/4/5/6/7/8/9/a/b/c/d/e/f/g/h/i/y/key", TIERS_TIER_HOT, 1);
    expect(TOP_BY_PREFIX,
           "1/2/3/4/5/6/7/8/9/a/b/c/d/e/f/=3 1/2/3/4/5/6/7/8/9/a/b/c/d/e/f/g/h/i/x/=2 "
           "1/2/3/4/5/6/7/8/9/a/b/c/d/e/f/g/h/i/y/=1 ");
}

/* Each of the six makes 1 % of the writes. The others take turns. */
TEST(six_busy_tenants_are_found_among_40000)
{
    enum { N_WRITES = 400000 };
    char key[64];
    size_t n_found = 0;

    top_reset(0);
    for (int i = 0; i < N_WRITES; i++) {
        const int tenant = i % 100 < 6 ? 90000 + i % 100 : i % 40000;
        const int n = snprintf(key, sizeof(key), "app/tenants/%05d/%d/k", tenant, i % 7);
        top_write_add(key, (size_t)n);
    }
    struct top_list *list = top_list(TOP_WRITES, TOP_BY_PREFIX);
    for (const struct top_row *row = list->rows; row < list->rows + list->n && n_found < 6; row++) {
        if (row->depth == 3) {
            assert_memory_equal(row->name, "app/tenants/9000", 16);
            assert_in_range(row->count, N_WRITES / 200, N_WRITES / 50);
            n_found++;
        }
    }
    assert_int_equal(n_found, 6);
    free(list);
    expect(TOP_BY_PREFIX, "");
}

TEST(reads_are_forgotten_with_their_slice)
{
    top_reset(0);
    add("old", TIERS_TIER_HOT, 100);
    for (uint64_t i = 1; i < TOP_SLICES; i++) {
        top_advance(i);
        add("new", TIERS_TIER_HOT, 1);
    }
    expect(TOP_BY_KEY, "old=100 new=5 ");
    top_advance(TOP_SLICES);
    expect(TOP_BY_KEY, "new=5 ");
    struct top_list *list = top_list(TOP_READS, TOP_BY_KEY);
    assert_int_equal(list->since_ms, 1);
    free(list);
}

/* Each has 1 % of the later reads, and comes when the table is full of keys with several reads. */
TEST(fifty_frequent_keys_are_found_in_a_scan)
{
    char key[32];

    top_reset(0);
    for (int i = 0; i < 110000; i++) {
        const bool is_frequent = i >= 10000 && i % 2 == 0;
        snprintf(key, sizeof(key), "%c%d", is_frequent ? 'f' : 's', is_frequent ? i % 100 : i);
        add(key, TIERS_TIER_HOT, i < 10000 ? 3 : 1);
    }
    struct top_list *list = top_list(TOP_READS, TOP_BY_KEY);
    for (size_t i = 0; i < 50; i++) {
        assert_int_equal(list->rows[i].name[0], 'f');
        assert_in_range(list->rows[i].count / TIERS_OBSERVED_SHARE, 400, 2000);
    }
    free(list);
}

TEST(long_names_take_bounded_memory)
{
    char key[TIERS_LONG_KEY_BYTES_MAX + 1];

    top_reset(0);
    for (int i = 0; i < 2000; i++) {
        snprintf(key, sizeof(key), "%0*d", TIERS_LONG_KEY_BYTES_MAX, i);
        add(key, TIERS_TIER_HOT, 1);
    }
    struct top_list *list = top_list(TOP_READS, TOP_BY_KEY);
    assert_in_range(list->n, 50, (192 << 10) / TIERS_LONG_KEY_BYTES_MAX);
    free(list);
}

static void *samples_add(void *unused)
{
    for (int i = 0; i < N_SAMPLES; i++) {
        add("key", TIERS_TIER_HOT, 1);
    }
    return NULL;
}

TEST(sixteen_loops_lose_no_sample)
{
    pthread_t threads[N_THREADS];

    top_reset(0);
    for (size_t i = 0; i < N_THREADS; i++) {
        assert_int_equal(pthread_create(&threads[i], NULL, samples_add, NULL), 0);
    }
    for (size_t i = 0; i < N_THREADS; i++) {
        free(top_list(TOP_READS, TOP_BY_KEY));
        pthread_join(threads[i], NULL);
    }
    expect(TOP_BY_KEY, "key=1600 ");
}
