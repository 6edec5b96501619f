/* Preloads: the applier gets the same versions with them as without. */
#include "unit/tiers/engine_fixture.h"

#include "lib/wait.h"
#include "tiers/defragment.h"
#include "tiers/resize.h"
#include "unit/tiers/evict.h"

#include <sys/resource.h>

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

TEST_WITH(a_key_that_was_written_since_is_not_taken_from_the_preload, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    struct tiers_position position;
    struct tiers_preload *preload = keys_announce(f);
    REPEAT_UNTIL(tiers_preload_run(preload));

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

static void keys_change(struct fixture *f, size_t value_len)
{
    for (size_t i = 0; i < KEYS; i++) {
        if (i % 3 == 0) {
            model_delete_group(f->tiers, f->model, i);
        } else {
            model_put_group(f->tiers, f->model, i, value_len);
        }
    }
}

/* These follow from what the flush has taken for the old items. */
static void counts_expect(struct fixture *f)
{
    uint64_t keys = 0, bytes = 0;
    for (size_t i = 0; i < f->model->n; i++) {
        keys += f->model->keys[i].exists;
        bytes += f->model->keys[i].exists ? f->model->keys[i].value_len : 0;
    }
    const uint64_t ticket = tiers_defragment(f->tiers);
    fixture_settle(f);
    f->clock_ms += 10000; /* Compaction has a rate limit */
    fixture_settle(f);
    assert_int_equal(tiers_defragment_status(f->tiers, ticket), 0);
    const struct tiers_stats stats = fixture_stats(f);
    assert_int_equal(stats.warm_keys, keys);
    assert_int_equal(stats.warm_value_bytes + stats.cold_value_bytes, bytes);
    assert_int_equal(stats.warm_garbage_bytes, 0);
    model_expect_all(f->model, f->tiers);
}

/* In the second round values become cold after the preload, and in the third they are cold before
 * it. */
TEST_WITH(a_flush_takes_the_old_items_from_the_preload_unless_they_have_moved, set_up,
          fixture_tear_down)
{
    struct fixture *f = *test_state;
    fixture_fill(f, f->model, KEYS, 10 * KEYS, VALUE_BYTES);
    for (size_t round = 0; round < 3; round++) {
        struct tiers_preload *preload = NULL;
        fixture_reopen(f, false);
        assert_int_equal(tiers_preload_open(f->tiers, &preload), 0);
        for (size_t i = 0; i < KEYS; i++) {
            char key[32];
            assert_true(tiers_preload_key(preload, TIERS_SPACE_USER, key, model_key_text(i, key)));
        }
        REPEAT_UNTIL(tiers_preload_run(preload));
        if (round == 1) {
            f->options.warm_bytes = 1u << 20;
            assert_int_equal(tiers_resize(f->tiers, &f->options, NULL, 0), 0);
            fixture_settle(f);
            assert_true(fixture_stats(f).cold_keys > KEYS);
        }
        keys_change(f, VALUE_BYTES + round);
        tiers_preload_close(preload);
        counts_expect(f);
    }
}

/* The hot tier has room for all of these keys. Their values grow, shrink, and become cold behind
 * its back. */
TEST_WITH(a_flush_takes_the_old_items_from_hot_records_unless_they_have_moved, set_up,
          fixture_tear_down)
{
    struct fixture *f = *test_state;
    f->options.hot_bytes = 64u << 20;
    f->options.flush_bytes = 8u << 20;
    fixture_reopen(f, false);
    for (size_t round = 0; round < 3; round++) {
        model_put_range(f->tiers, f->model, 0, 5 * KEYS, VALUE_BYTES + round);
        assert_int_equal(tiers_flush(f->tiers), 0);
        if (round == 1) {
            f->options.warm_bytes = 1u << 20;
            assert_int_equal(tiers_resize(f->tiers, &f->options, NULL, 0), 0);
            fixture_settle(f);
            assert_true(fixture_stats(f).cold_keys > KEYS);
        }
        keys_change(f, 100);
        model_put_range(f->tiers, f->model, 0, 5 * KEYS, 200);
        assert_int_equal(engine_freeze(f->tiers, true), 0);
        const struct dirty_generation *generation = dirty_oldest(f->tiers->dirty);
        for (size_t i = 0; i < generation->n && round < 2; i++) {
            const struct record_former former = record_former_get(generation->records[i]);
            assert_int_equal(former.value_len, VALUE_BYTES + round);
        }
        keys_change(f, round == 0 ? 9000 : 300); /* Over records that wait for their flush */
        counts_expect(f);
    }
}

static void replaced_count(void *context, const struct tiers_record *by, uint64_t revision,
                           const struct tiers_record *record, bool is_durable)
{
    static unsigned char scratch[MODEL_VALUE_BYTES_MAX];
    assert_true(is_durable);
    assert_non_null(record);
    assert_int_equal(tiers_record_meta(record)->mod_revision, revision);
    assert_memory_equal(tiers_record_key(record), tiers_record_key(by), by->key_len);
    assert_true(model_value_check(tiers_record_meta(record)->flags, record, scratch));
    ++*(size_t *)context;
}

TEST_WITH(an_index_beyond_memory_is_read_once_for_a_write, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    char path[sizeof(f->warm_dir) + 16];
    size_t n_replaced = 0;
    struct rusage before, after;
    counts_expect(f); /* So that no merge is due */
    fixture_reopen(f, false);
    tiers_apply_observe_replaced(f->tiers, UINT64_MAX, replaced_count, &n_replaced);
    struct tiers_preload *preload = keys_announce(f);
    REPEAT_UNTIL(tiers_preload_run(preload));
    keys_change(f, 10);
    tiers_preload_close(preload);
    assert_int_equal(n_replaced, KEYS / 2);

    snprintf(path, sizeof(path), "%s/data.mdb", f->warm_dir);
    assert_true(evict_possible(path));
    assert_int_equal(getrusage(RUSAGE_THREAD, &before), 0);
    assert_int_equal(tiers_flush(f->tiers), 0);
    assert_int_equal(getrusage(RUSAGE_THREAD, &after), 0);
    /* In sectors of 512 bytes. The blocks alone have 400. */
    assert_in_range(after.ru_inblock - before.ru_inblock, 0, 200);
    counts_expect(f);
}

static void packed_count(void *context, const struct tiers_record *by,
                         const struct tiers_packed *version)
{
    unsigned char value[VALUE_BYTES];
    struct tiers_unpacker *unpacker = tiers_unpacker_new();
    assert_true(version->value_len == VALUE_BYTES && version->frame_len < VALUE_BYTES);
    assert_int_equal(tiers_unpack(unpacker, tiers_record_key(by), by->key_len, version, value), 0);
    assert_int_equal(tiers_unpack(unpacker, "other", 5, version, value), TIERS_CORRUPT);
    tiers_unpacker_free(unpacker);
    ++*(size_t *)context;
}

static void replaced_refuse(void *context, const struct tiers_record *by, uint64_t revision,
                            const struct tiers_record *record, bool is_durable)
{
    fail_msg("revision %llu was decompressed", (unsigned long long)revision);
}

static void zeros_put(struct fixture *f)
{
    static const char zeros[VALUE_BYTES];
    struct tiers_position position;
    tiers_position_applied(f->tiers, &position);
    tiers_apply_begin(f->tiers, position.index + 1);
    for (size_t i = 0; i < KEYS; i++) {
        char key[32];
        assert_int_equal(tiers_put(f->tiers, TIERS_SPACE_USER, key, model_key_text(i, key), zeros,
                                   sizeof(zeros), 0, 0, tiers_revision_next(f->tiers)),
                         0);
    }
    tiers_apply_end(f->tiers);
}

TEST_WITH(a_compressed_version_is_handed_over_as_it_is_with_and_without_a_preload, set_up,
          fixture_tear_down)
{
    struct fixture *f = *test_state;
    zeros_put(f);
    for (int preloads = 0; preloads < 2; preloads++) {
        size_t n_packed = 0;
        struct tiers_preload *preload = NULL;
        fixture_reopen(f, false);
        tiers_apply_observe_replaced(f->tiers, UINT64_MAX, replaced_refuse, &n_packed);
        tiers_apply_observe_packed(f->tiers, packed_count);
        if (preloads) {
            preload = keys_announce(f);
            REPEAT_UNTIL(tiers_preload_run(preload));
        }
        zeros_put(f);
        if (preloads) {
            tiers_preload_close(preload);
        }
        assert_int_equal(n_packed, KEYS);
    }
}

TEST_WITH(the_applier_is_told_when_the_reads_have_ended, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    struct tiers_preload *preload = keys_announce(f);
    const unsigned readies = f->readies;
    (void)tiers_preload_run(preload);
    WAIT_UNTIL(f->readies > readies && tiers_preload_progress(preload) == 0);
    assert_true(tiers_preload_run(preload));
    tiers_preload_close(preload);
}

TEST_WITH(a_preload_may_be_closed_while_it_reads, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    struct tiers_preload *preload = keys_announce(f);
    (void)tiers_preload_run(preload);
    tiers_preload_close(preload);
    model_put_range(f->tiers, f->model, 0, KEYS, VALUE_BYTES);
    model_expect_all(f->model, f->tiers);
}

TEST_WITH(an_index_in_memory_needs_no_preload_until_a_page_is_missing, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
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

/* An index that fits into memory is read in batches, which must stop at a missing page. */
TEST_WITH(a_run_leaves_missing_pages_to_the_threads, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    struct rusage before, after;
    model_put_range(f->tiers, f->model, 0, KEYS, VALUE_BYTES);
    fixture_reopen(f, false);
    residency_step(&f->tiers->residency, 1, UINT64_MAX);
    struct tiers_preload *preload = keys_announce(f);
    getrusage(RUSAGE_THREAD, &before);
    REPEAT_UNTIL(tiers_preload_run(preload));
    getrusage(RUSAGE_THREAD, &after);
    assert_in_range(after.ru_majflt - before.ru_majflt, 0, 10);
    keys_change(f, VALUE_BYTES);
    tiers_preload_close(preload);
    counts_expect(f);
}

/* Each key is written twice. Only the first write may take what the prefetch has found. */
TEST_WITH(a_prefetch_inside_a_group_changes_no_result, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    struct tiers_position position;
    char texts[TIERS_PREFETCH_MAX][32];
    struct tiers_key keys[TIERS_PREFETCH_MAX];
    model_put_range(f->tiers, f->model, 0, KEYS, VALUE_BYTES);
    fixture_reopen(f, false);
    for (int i = 0; i < RESIDENCY_CALM_STEPS; i++) {
        residency_step(&f->tiers->residency, 1, UINT64_MAX);
    }
    for (size_t i = 0; i < TIERS_PREFETCH_MAX; i++) {
        keys[i] = (struct tiers_key){texts[i], model_key_text(50 * i, texts[i])};
    }
    tiers_apply_begin(f->tiers, ++f->model->index);
    tiers_prefetch(f->tiers, TIERS_SPACE_USER, keys, TIERS_PREFETCH_MAX);
    for (size_t i = 0; i < 2 * TIERS_PREFETCH_MAX; i++) {
        assert_int_equal(model_put(f->tiers, f->model, i / 2 * 50, i), 0);
    }
    tiers_apply_end(f->tiers);
    tiers_position_applied(f->tiers, &position);
    assert_int_equal(position.state_hash, model_hash(f->model));
    counts_expect(f);
}
