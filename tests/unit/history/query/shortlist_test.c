/* The rows that are picked from an index in memory and from its file, beside a table of changes. */
#include "lib/test.h"

#include "history/query/shortlist.h"
#include "lib/random.h"

#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#define REVISIONS 60
#define KEYS      40 /* A key is one byte, with its number */

static bool is_changed[REVISIONS][KEYS];
static unsigned char keys[KEYS];

/* Some revisions change their keys in order. Others do not, and change some keys twice. */
static void rows_invent(struct rows *rows, struct random *random)
{
    memset(is_changed, 0, sizeof(is_changed));
    for (size_t revision = 1; revision < REVISIONS; revision++) {
        const bool is_in_order = random_below(random, 2) == 0;
        const size_t n = random_below(random, revision % 3 == 0 ? KEYS : 3);
        for (size_t i = 0; i < n; i++) {
            const size_t key = is_in_order ? i : random_below(random, KEYS);
            const struct tree_row row = {.key = &keys[key], .key_len = 1, .revision = revision};
            assert_int_equal(rows_add(rows, &row), 0);
            is_changed[revision][key] = true;
        }
    }
}

struct ordered {
    const struct rows *rows;
    uint32_t *order;
};

static void row_give(void *context, size_t i, struct tree_row *ret_row)
{
    const struct ordered *ordered = context;
    rows_get(ordered->rows, ordered->order[i], ret_row);
}

static void volume_write(struct volume *volume, const struct rows *rows)
{
    struct block_writer writer = {.fd = volume->fd, .volume = volume->number};
    size_t n, n_keys;
    struct ordered ordered = {rows, rows_order(rows, &n, &n_keys)};

    assert_int_equal(tree_write(&volume->tree, &writer, row_give, &ordered, n), 0);
    assert_int_equal(block_flush(&writer), 0);
    free(writer.buffer);
    free(ordered.order);
}

/* Returns how many keys within the spans the revision has changed, and lists them. */
static size_t changes_list(const struct shortlist *list, uint64_t revision, size_t ret_keys[KEYS])
{
    size_t n = 0;
    for (size_t key = 0; key < KEYS; key++) {
        const struct tree_row row = {.key = &keys[key], .key_len = 1, .revision = revision};
        for (size_t i = 0; i < list->n_spans; i++) {
            if (is_changed[revision][key] && row_span_has(&list->spans[i], &row)) {
                ret_keys[n++] = key;
            }
        }
    }
    return n;
}

static void expect_picked(const struct shortlist *list)
{
    size_t n_revisions = 0, first = list->rows.n;

    for (uint64_t revision = list->before - 1; revision > 0; revision--) {
        size_t changed[KEYS];
        const size_t n = changes_list(list, revision, changed);
        if (n == 0 || n_revisions++ >= list->revisions_max) {
            continue;
        }
        assert_true(n_revisions <= list->n);
        assert_int_equal(list->revisions[n_revisions - 1].revision, revision);
        assert_int_equal(list->revisions[n_revisions - 1].n_changes, n);
        const size_t n_rows = n < list->rows_max ? n : list->rows_max;
        assert_true(n_rows <= first);
        first -= n_rows;
        for (size_t i = 0; i < n_rows; i++) {
            assert_int_equal(list->rows.rows[first + i].row.revision, revision);
            assert_int_equal(list->rows.rows[first + i].row.key[0], changed[i]);
        }
    }
    assert_int_equal(first, 0);
    assert_int_equal(list->has_older, n_revisions > list->revisions_max);
}

TEST(the_first_keys_of_the_newest_revisions_are_picked_and_the_others_counted)
{
    struct random random = random_new();

    for (size_t key = 0; key < KEYS; key++) {
        keys[key] = (unsigned char)key;
    }
    for (size_t round = 0; round < 300; round++) {
        struct rows rows = {0};
        struct volume volume = {.number = 1, .fd = memfd_create("volume", MFD_CLOEXEC)};
        const struct history_span spans[] = {
            {&keys[random_below(&random, 5)], &keys[5 + random_below(&random, 10)], 1, 1},
            {&keys[20], &keys[21 + random_below(&random, 10)], 1, round % 2}};
        struct shortlist in_memory = {.spans = spans,
                                      .n_spans = 1 + random_below(&random, 2),
                                      .before = 1 + random_below(&random, REVISIONS),
                                      .revisions_max = random_below(&random, 25),
                                      .rows_max = 1 + random_below(&random, 20)};
        struct shortlist in_file = in_memory;

        rows_invent(&rows, &random);
        volume_write(&volume, &rows);
        assert_int_equal(shortlist_from_memory(&in_memory, &rows), 0);
        expect_picked(&in_memory);
        assert_int_equal(shortlist_from_file(&in_file, &volume), 0);
        expect_picked(&in_file);
        shortlist_free(&in_memory);
        shortlist_free(&in_file);
        rows_free(&rows);
        close(volume.fd);
    }
}
