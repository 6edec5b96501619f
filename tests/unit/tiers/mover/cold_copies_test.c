/* Copies in the cold tier: limits on bandwidth hold, and similar small values get a dictionary. */
#include "unit/tiers/cold/story.h"
#include "unit/tiers/old_formats.h"
#include "warm/private.h"

/* ---- Limits ---- */

TEST_WITH(demotion_keeps_to_its_limit_unless_far_over_the_budget, set_up, tear_down)
{
    struct story *story = *test_state;
    struct fixture *f = story->f;
    const uint64_t limit = 50000;
    f->options.cold_write_bytes_per_second_max = limit;
    fixture_open(f, false);
    fill(story);
    /* Far over the budget there is no limit: much is demoted although the clock stands still. */
    fixture_settle(f);
    uint64_t urgent = fixture_stats(f).cold_written_bytes;
    assert_true(urgent > 10 * limit);
    struct warm_usage usage;
    uint64_t budget = mover_warm_budget(f->tiers->mover);
    warm_usage(f->tiers->warm, &usage);
    assert_in_range(usage.used_bytes, budget / 8 * 7, budget + budget / 8);
    /* A little over the budget, demotion waits until the bytes of the urgent work are paid. */
    for (size_t i = 0; !mover_demote_due(f->tiers->mover); i++) {
        assert_true(i < KEYS);
        model_put_group(f->tiers, story->model, i, VALUE_BYTES);
        assert_int_equal(tiers_flush(f->tiers), 0);
    }
    f->clock_ms += urgent * 1000 / limit - 2000;
    fixture_settle(f);
    assert_true(mover_demote_due(f->tiers->mover));
    assert_int_equal(fixture_stats(f).cold_written_bytes, urgent);
    f->clock_ms += 2000;
    /* Then each batch takes a quarter of a second, or has the smallest size. */
    uint64_t paid_ms = f->clock_ms;
    for (size_t i = 0; mover_demote_due(f->tiers->mover); i++) {
        assert_true(i < 10000);
        fixture_settle(f);
        uint64_t written = fixture_stats(f).cold_written_bytes - urgent;
        assert_true(written <= limit * (f->clock_ms - paid_ms) / 1000 + limit);
        f->clock_ms += 100;
    }
    assert_true(fixture_stats(f).cold_written_bytes > urgent);
    model_expect_all(story->model, f->tiers);
}

TEST_WITH(compaction_keeps_to_its_limit, set_up, tear_down)
{
    struct story *story = *test_state;
    struct fixture *f = story->f;
    const uint64_t limit = 200000;
    f->options.compact_bytes_per_second_max = limit;
    fixture_open(f, false);
    fill(story);
    fixture_settle(f);
    uint64_t segments = fixture_stats(f).cold_segments;
    uint64_t begin_ms = f->clock_ms;
    model_delete_most(story->f->tiers, story->model);
    uint64_t before = 0;
    while (fixture_stats(f).cold_segments > segments / 2 && f->clock_ms - begin_ms < 1000000) {
        f->clock_ms += 250;
        fixture_settle(f);
        uint64_t compacted = fixture_stats(f).compacted_bytes;
        /* At most the segment that was begun while there was no debt. */
        assert_true(compacted - before <= 2 * f->options.cold_segment_bytes);
        assert_true(compacted <=
                    limit * (f->clock_ms - begin_ms) / 1000 + 2 * f->options.cold_segment_bytes);
        before = compacted;
    }
    assert_true(before > 0);
    assert_true(fixture_stats(f).cold_segments <= segments / 2);
    assert_true(f->clock_ms - begin_ms >= 1000 * before / limit / 2);
    model_expect_all(story->model, f->tiers);
}

/* ---- The dictionary ---- */

#define SMALL_KEYS 120000

static size_t small_value(size_t number, char value[200])
{
    return (size_t)snprintf(value, 200,
                            "{\"service\":\"svc-%zu\",\"address\":\"10.0.%zu.%zu\",\"port\":%zu,"
                            "\"meta\":{\"region\":\"eu-central-1\",\"zone\":\"b\"}}",
                            number % 500, number / 256 % 256, number % 256, number * 7919 % 65536);
}

static void small_puts(struct fixture *f, size_t from, size_t to, uint64_t *index)
{
    for (size_t i = from; i < to;) {
        tiers_apply_begin(f->tiers, ++*index);
        for (size_t k = 0; k < 5000 && i < to; k++, i++) {
            char key[32];
            char value[200];
            size_t key_len = model_key_text(i, key);
            size_t value_len = small_value(i, value);
            assert_int_equal(tiers_put(f->tiers, TIERS_SPACE_USER, key, key_len, value, value_len,
                                       0, 0, tiers_revision_next(f->tiers)),
                             0);
        }
        tiers_apply_end(f->tiers);
        assert_int_equal(tiers_flush(f->tiers), 0);
        fixture_settle(f);
    }
}

TEST_WITH(similar_small_values_get_a_dictionary, set_up, tear_down)
{
    struct story *story = *test_state;
    struct fixture *f = story->f;
    f->options.cold_segment_bytes = 1u << 20;
    writes_old_formats = true; /* In a pack, such values hardly need one */
    fixture_open(f, false);
    /* Else the warm tier trains one before any demotion. */
    f->tiers->warm->encoder.fruitless_trainings = 10;
    uint64_t index = 0;
    size_t n = 0;
    while (n < SMALL_KEYS && fixture_stats(f).cold_dictionaries == 0) {
        small_puts(f, n, n + 5000, &index);
        n += 5000;
    }
    assert_int_equal(fixture_stats(f).cold_dictionaries, 1);
    struct tiers_stats before = fixture_stats(f);
    small_puts(f, n, n + 15000, &index);
    n += 15000;
    struct tiers_stats after = fixture_stats(f);
    double plain = (double)before.cold_live_bytes / (double)before.cold_keys;
    double packed = (double)(after.cold_live_bytes - before.cold_live_bytes) /
                    (double)(after.cold_keys - before.cold_keys);
    assert_true(packed < plain * 0.85);

    writes_old_formats = false;
    fixture_reopen(f, false);
    struct tiers_reader *reader = NULL;
    assert_int_equal(tiers_reader_open(f->tiers, &reader), 0);
    for (size_t i = 0; i < n; i += 97) {
        const struct tiers_record *record = NULL;
        char key[32];
        char value[200];
        size_t key_len = model_key_text(i, key);
        size_t value_len = small_value(i, value);
        assert_int_equal(tiers_reader_get_wait(reader, TIERS_SPACE_USER, key, key_len, &record), 0);
        assert_int_equal(record->value_len, value_len);
        assert_memory_equal(tiers_record_value(record), value, value_len);
        tiers_record_release(record);
    }
    tiers_reader_close(reader);
}
