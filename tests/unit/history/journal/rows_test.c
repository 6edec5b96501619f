/* The order of a volume's rows, beside the comparison that readers of the tree use. */
#include "lib/test.h"

#include "history/journal/rows.h"
#include "lib/random.h"
#include "tiers/tiers.h"

#include <stdlib.h>
#include <string.h>

/* Keys share long beginnings, begin each other, and have zeros. Some commands change a key twice. */
static void rows_invent(struct rows *rows, struct random *random, size_t n)
{
    size_t len_max = 1 + random_below(random, n % 2 == 0 ? 20 : TIERS_KEY_BYTES_MAX);
    for (size_t i = 0; i < n; i++) {
        unsigned char key[TIERS_KEY_BYTES_MAX] = {0};
        struct tree_row row = {
            .key = key, .key_len = 1 + random_below(random, len_max), .revision = i + 1};
        key[random_below(random, len_max)] = (unsigned char)(85 * random_below(random, 4));
        if (random_below(random, 8) == 0) {
            assert_int_equal(rows_add(rows, &row), 0);
        }
        row.command = 1;
        assert_int_equal(rows_add(rows, &row), 0);
    }
}

TEST(rows_are_ordered_by_key_and_then_from_the_newest_on)
{
    struct random random = random_new();
    for (size_t n = 0; n < 5000; n += 1 + n / 4) {
        struct rows rows = {0};
        rows_invent(&rows, &random, n);
        size_t n_ordered, n_keys;
        uint32_t *order = rows_order(&rows, &n_ordered, &n_keys);
        assert_int_equal(n_ordered, n);
        struct tree_row before = {.key = (const unsigned char *)""}, row;
        for (size_t i = 0; i < n; i++, before = row) {
            rows_get(&rows, order[i], &row);
            assert_int_equal(row.command, 1);
            assert_true(tree_compare(&before, row.key, row.key_len, row.revision) < 0);
            n_keys -= tree_compare(&before, row.key, row.key_len, before.revision) != 0;
        }
        assert_int_equal(n_keys, 0);
        free(order);
        rows_free(&rows);
    }
}

/* Rows keep arriving between the lookups, so a key's rows are partly sorted and partly not. */
TEST(a_lookup_finds_what_a_scan_finds_and_many_lookups_sort_the_rows)
{
    struct random random = random_new();
    struct rows rows = {0};
    for (uint64_t revision = 1; revision <= 3000; revision++) {
        uint16_t key = (uint16_t)random_below(&random, 500);
        const struct tree_row row = {
            .key = (const unsigned char *)&key, .key_len = sizeof(key), .revision = revision};
        for (uint64_t n = 1 + random_below(&random, 2); n > 0; n--) {
            assert_int_equal(rows_add(&rows, &row), 0);
        }
        for (unsigned i = 0; i < 100; i++) {
            const uint64_t before = i % 2 == 0 ? UINT64_MAX : random_below(&random, revision + 2);
            key = (uint16_t)random_below(&random, 600);
            assert_int_equal(rows_find_before(&rows, &key, sizeof(key), before),
                             rows_find(&rows, &key, sizeof(key), rows_before(&rows, before)));
        }
    }
    assert_in_range(rows.n - rows.n_seen, 0, rows.n / 10);
    rows_free(&rows);
}

TEST(a_few_lookups_sort_nothing)
{
    struct random random = random_new();
    struct rows rows = {0};
    rows_invent(&rows, &random, 5000);
    for (unsigned i = 0; i < 100; i++) {
        assert_int_equal(rows_find_before(&rows, "absent", 6, UINT64_MAX), SIZE_MAX);
    }
    assert_int_equal(rows.n_seen, 0);
    rows_free(&rows);
}
