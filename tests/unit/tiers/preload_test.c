/* Preloads: the applier gets the same versions with them as without. */
#include "unit/tiers/engine_fixture.h"

#include "lib/wait.h"
#include "unit/tiers/evict.h"

#define KEYS        600
#define VALUE_BYTES 700

static int set_up(void **state)
{
    struct fixture *f = fixture_new();
    f->options.now_ms = fixture_clock;
    f->options.warm_bytes = 64u << 20;
    fixture_open(f, false);
    fixture_model(f, 10 * KEYS);
    model_put_range(f->tiers, f->model, 0, KEYS / 2, VALUE_BYTES);
    fixture_reopen(f, false);
    *state = f;
    return 0;
}

static void index_evict(const struct fixture *f)
{
    char path[sizeof(f->warm_dir) + 16];
    snprintf(path, sizeof(path), "%s/data.mdb", f->warm_dir);
    if (!evict_possible(path)) {
        skip();
    }
}

static struct tiers_preload *keys_announce(struct fixture *f)
{
    struct tiers_preload *preload = NULL;
    assert_int_equal(tiers_preload_open(f->tiers, &preload), 0);
    index_evict(f);
    for (size_t i = 0; i < KEYS; i++) {
        char key[32];
        assert_true(tiers_preload_key(preload, TIERS_SPACE_USER, key, model_key_text(i, key)));
    }
    return preload;
}

/* Afterwards the hot tier has none of the announced keys. */
static void keys_push_out(struct fixture *f)
{
    fixture_fill(f, f->model, KEYS, 10 * KEYS, VALUE_BYTES);
}

static void a_key_that_was_written_since_is_not_taken_from_the_preload(void **state)
{
    struct fixture *f = *state;
    struct tiers_position position;
    struct tiers_preload *preload = keys_announce(f);
    WAIT_UNTIL(tiers_preload_run(preload));

    for (size_t round = 0; round < 3; round++) {
        for (size_t i = 0; i < KEYS; i++) {
            if ((i + round) % 3 == 0) {
                model_delete_group(f->tiers, f->model, i);
            } else {
                model_put_group(f->tiers, f->model, i, VALUE_BYTES);
            }
        }
        keys_push_out(f);
    }
    model_expect_all(f->model, f->tiers);
    tiers_position_applied(f->tiers, &position);
    assert_int_equal(position.state_hash, model_hash(f->model));
    tiers_preload_close(preload);
}

static void the_applier_is_told_when_the_reads_have_ended(void **state)
{
    struct fixture *f = *state;
    struct tiers_preload *preload = keys_announce(f);
    const unsigned readies = f->readies;
    (void)tiers_preload_run(preload);
    WAIT_UNTIL(f->readies > readies && tiers_preload_progress(preload) == 0);
    assert_true(tiers_preload_run(preload));
    tiers_preload_close(preload);
}

static void a_preload_may_be_closed_while_it_reads(void **state)
{
    struct fixture *f = *state;
    struct tiers_preload *preload = keys_announce(f);
    (void)tiers_preload_run(preload);
    tiers_preload_close(preload);
    model_put_range(f->tiers, f->model, 0, KEYS, VALUE_BYTES);
    model_expect_all(f->model, f->tiers);
}

static void an_index_in_memory_needs_no_preload_until_a_page_is_missing(void **state)
{
    struct fixture *f = *state;
    struct tiers_preload *preload = NULL;
    char key[32];
    assert_int_equal(tiers_preload_open(f->tiers, &preload), 0);
    for (int i = 0; i < RESIDENCY_CALM_STEPS; i++) {
        residency_step(&f->tiers->residency, 1, UINT64_MAX);
    }
    for (size_t i = 0; i < KEYS; i++) {
        assert_false(tiers_preload_key(preload, TIERS_SPACE_USER, key, model_key_text(i, key)));
    }
    assert_false(tiers_preload_is_needed(preload));

    residency_step(&f->tiers->residency, 1, UINT64_MAX);
    index_evict(f);
    for (size_t i = 0; i < KEYS && !tiers_preload_is_needed(preload); i++) {
        (void)tiers_preload_key(preload, TIERS_SPACE_USER, key, model_key_text(i, key));
    }
    assert_true(tiers_preload_is_needed(preload));

    /* Reading may take longer than the engine remembers a missing page. */
    assert_true(tiers_preload_key(preload, TIERS_SPACE_USER, "key", 3));
    for (int i = 0; i <= RESIDENCY_CALM_STEPS; i++) {
        residency_step(&f->tiers->residency, 1, UINT64_MAX);
    }
    assert_true(tiers_preload_is_needed(preload));
    tiers_preload_clear(preload);
    assert_false(tiers_preload_is_needed(preload));
    tiers_preload_close(preload);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, fixture_tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_key_that_was_written_since_is_not_taken_from_the_preload),
        TEST(the_applier_is_told_when_the_reads_have_ended),
        TEST(a_preload_may_be_closed_while_it_reads),
        TEST(an_index_in_memory_needs_no_preload_until_a_page_is_missing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
