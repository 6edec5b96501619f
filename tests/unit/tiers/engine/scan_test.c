/* tiers_scan: the applier's keys in order, whichever tier has them. */
#include "unit/tiers/engine_fixture.h"

#include "lib/random.h"

#define KEYS 600

static int set_up(void **state)
{
    struct fixture *f = fixture_new();
    f->options.now_ms = fixture_clock;
    fixture_open(f, false);
    *state = f;
    return 0;
}

/* ---- Against a sorted model ---- */

struct scan {
    struct model *model;
    size_t next; /* Number of the next key that may come */
    size_t to;
    size_t rows;
    size_t rows_max; /* 0: all */
    size_t cold;     /* Rows without a value */
};

/* The keys of the model are in the order of their numbers. */
static int row_expect(void *context, const struct tiers_row *row)
{
    struct scan *scan = context;
    struct model *model = scan->model;
    while (scan->next < scan->to && !model->keys[scan->next].exists) {
        scan->next++;
    }
    assert_true(scan->next < scan->to);
    size_t number = scan->next++;
    const struct model_key *at = &model->keys[number];
    char key[32];
    assert_int_equal(row->key_len, model_key_text(number, key));
    assert_memory_equal(row->key, key, row->key_len);
    assert_memory_equal(&row->meta, &at->meta, sizeof(at->meta));
    assert_int_equal(row->value_len, at->value_len);
    if (row->value != NULL) {
        model_value_fill(number, at->meta.mod_revision, model->value, at->value_len);
        assert_memory_equal(row->value, model->value, at->value_len);
    }
    scan->cold += row->value == NULL;
    return ++scan->rows == scan->rows_max ? 7 : 0;
}

/* Scans the keys [from, to) and compares them with the model. */
static struct scan range_expect(struct fixture *f, size_t from, size_t to)
{
    char first[32];
    char end[32];
    size_t first_len = model_key_text(from, first);
    size_t end_len = model_key_text(to, end);
    struct scan scan = {.model = f->model, .next = from, .to = to};
    assert_int_equal(
        tiers_scan(f->tiers, TIERS_SPACE_USER, first, first_len, end, end_len, row_expect, &scan),
        0);
    for (; scan.next < to; scan.next++) {
        assert_false(f->model->keys[scan.next].exists);
    }
    return scan;
}

static void random_change(struct fixture *f, struct random *random)
{
    size_t number = random_below(random, KEYS);
    size_t value_len = random_below(random, 3) == 0 ? 9000 : random_below(random, 100);
    int error = random_below(random, 3) == 0 ? model_delete(f->tiers, f->model, number)
                                             : model_put(f->tiers, f->model, number, value_len);
    assert_int_equal(error, 0);
}

TEST_WITH(a_scan_shows_what_a_sorted_model_holds, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    struct random random = random_new();
    struct model *model = fixture_model(f, KEYS);
    size_t cold = 0;
    for (int round = 0; round < 1500; round++) {
        tiers_apply_begin(f->tiers, ++model->index);
        for (size_t n = random_below(&random, 30); n > 0; n--) {
            random_change(f, &random);
        }
        size_t from = random_below(&random, KEYS);
        size_t to = from + random_below(&random, KEYS - from);
        cold += range_expect(f, from, to).cold;
        random_change(f, &random);
        cold += range_expect(f, from, to).cold;
        tiers_apply_end(f->tiers);
        cold += range_expect(f, 0, KEYS).cold;
        if (random_below(&random, 4) == 0) {
            assert_int_equal(engine_freeze(f->tiers, true), 0);
        }
        f->clock_ms += random_below(&random, 10);
        if (random_below(&random, 3) == 0) {
            mover_step(f->tiers->mover);
        }
    }
    assert_true(cold > 0);
    model_expect_all(model, f->tiers);
}

/* Now and then an item is put back. */
TEST_WITH(the_head_of_a_queue_is_found_behind_its_deletes, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    struct model *model = fixture_model(f, KEYS);
    struct vacancy_start start;
    char first[32], head[32];
    fixture_fill(f, model, 0, KEYS, 10);
    fixture_settle(f);
    for (size_t i = 0; i < KEYS - 1; i++) {
        for (int step = 0; step < (i % 200 == 100 ? 3 : 1); step++) {
            const size_t number = step == 0 ? i : i - 50;
            tiers_apply_begin(f->tiers, ++model->index);
            assert_int_equal(step == 1 ? model_put(f->tiers, model, number, 10)
                                       : model_delete(f->tiers, model, number),
                             0);
            tiers_apply_end(f->tiers);
            range_expect(f, 0, KEYS);
        }
    }
    vacancies_pass(&f->tiers->vacancies, TIERS_SPACE_USER,
                   (struct tiers_key){first, model_key_text(0, first)}, &start);
    assert_int_equal(start.key.len, model_key_text(KEYS - 1 - VACANCY_DELETES_MIN, head));
    assert_true(memcmp(start.key.bytes, head, start.key.len) >= 0);
}

/* ---- Edges ---- */

struct found {
    size_t n;
    char keys[256];
};

static int key_note(void *context, const struct tiers_row *row)
{
    struct found *found = context;
    found->n++;
    strncat(found->keys, row->key, row->key_len);
    strcat(found->keys, " ");
    return 0;
}

static void key_put(struct fixture *f, enum tiers_space space, const char *key, uint64_t index)
{
    tiers_apply_begin(f->tiers, index);
    assert_int_equal(tiers_put(f->tiers, space, key, strlen(key), key, strlen(key), 0, 0,
                               tiers_revision_next(f->tiers)),
                     0);
    tiers_apply_end(f->tiers);
}

static void keys_expect(struct fixture *f, enum tiers_space space, const char *from, const char *to,
                        const char *keys)
{
    struct found found = {0};
    assert_int_equal(
        tiers_scan(f->tiers, space, from, strlen(from), to, strlen(to), key_note, &found), 0);
    assert_string_equal(found.keys, keys);
}

TEST_WITH(the_first_key_is_in_the_range_and_its_end_is_not, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    static const char *const keys[] = {"b", "a", "ab", "c", "aa", "abc"};
    for (size_t i = 0; i < 6; i++) {
        key_put(f, TIERS_SPACE_USER, keys[i], i + 1);
    }
    key_put(f, TIERS_SPACE_SYSTEM, "ab1", 7);
    for (int flushed = 0; flushed < 2; flushed++) {
        keys_expect(f, TIERS_SPACE_USER, "", "", "a aa ab abc b c ");
        keys_expect(f, TIERS_SPACE_USER, "aa", "b", "aa ab abc ");
        keys_expect(f, TIERS_SPACE_USER, "ab", "abc", "ab ");
        keys_expect(f, TIERS_SPACE_USER, "abb", "", "abc b c ");
        keys_expect(f, TIERS_SPACE_USER, "b", "b", "");
        keys_expect(f, TIERS_SPACE_USER, "c", "a", "");
        keys_expect(f, TIERS_SPACE_USER, "d", "", "");
        keys_expect(f, TIERS_SPACE_SYSTEM, "", "", "ab1 ");
        assert_int_equal(tiers_flush(f->tiers), 0);
    }
}

static int claims_note(void *context, const struct tiers_row *row)
{
    *(struct tiers_claims *)context = row->claims;
    return 0;
}

TEST_WITH(rows_have_the_claims_of_their_keys, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    const struct tiers_claims claims = {.lease = 7, .holder = 8, .lock_index = 1, .lock_token = 1};
    tiers_apply_begin(f->tiers, 1);
    assert_int_equal(tiers_put_claimed(f->tiers, TIERS_SPACE_USER, "a", 1, "b", 1, 0, 0, &claims,
                                       tiers_revision_next(f->tiers)),
                     0);
    tiers_apply_end(f->tiers);
    for (int flushed = 0; flushed < 2; flushed++) {
        struct tiers_claims found = {0};
        assert_int_equal(
            tiers_scan(f->tiers, TIERS_SPACE_USER, NULL, 0, NULL, 0, claims_note, &found), 0);
        assert_memory_equal(&found, &claims, sizeof(claims));
        assert_int_equal(tiers_flush(f->tiers), 0);
    }
}

TEST_WITH(a_visitor_ends_the_scan, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    struct model *model = fixture_model(f, 10);
    struct scan scan = {.model = model, .to = 10, .rows_max = 3};
    fixture_fill(f, model, 0, 5, 10);
    model_put_range(f->tiers, model, 5, 10, 10);
    assert_int_equal(tiers_scan(f->tiers, TIERS_SPACE_USER, NULL, 0, NULL, 0, row_expect, &scan),
                     7);
    assert_int_equal(scan.rows, 3);
}
