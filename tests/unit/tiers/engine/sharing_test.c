/* An engine with a shared dictionary takes frames, and every reader still gets plain values. */
#include "unit/tiers/engine_fixture.h"

#include "hot/entry.h"
#include "hot/hot.h"
#include "lib/wait.h"
#include "tiers/checkpoint.h"
#include "tiers/purge.h"
#include "tiers/range.h"
#include "unit/tiers/checkpoint/tape.h"
#include "warm/private.h"

#define KEYS         90
#define TRAINED_KEYS 1100
#define VALUE_BYTES  1000

static struct tiers_shared *shared;

static int set_up(void **state)
{
    struct fixture *f = fixture_new();
    f->options.now_ms = fixture_clock;
    f->options.hot_bytes = 16u << 20;
    f->options.warm_bytes = 64u << 20;
    fixture_model(f, TRAINED_KEYS);
    model_text_revision = 0;
    model_split_revision = UINT64_MAX;
    model_shared = NULL;
    shared = model_shared_new(1);
    fixture_open(f, false);
    *state = f;
    return 0;
}

static int tear_down(void **state)
{
    tiers_shared_release(shared);
    return fixture_tear_down(state);
}

static void share(struct fixture *f, struct tiers_shared *dictionary)
{
    if (model_split_revision == UINT64_MAX) {
        model_split_revision = f->model->revision;
    }
    model_shared = dictionary;
    tiers_shared_use(f->tiers, dictionary);
}

/* Some values are just too short or too long for a frame. */
static void keys_put(struct fixture *f, size_t from, size_t to)
{
    static const size_t lengths[] = {VALUE_BYTES, 63, 64, 300, 8192, 8193, VALUE_BYTES};
    for (size_t i = from; i < to; i++) {
        model_put_group(f->tiers, f->model, i, lengths[i % 7]);
    }
}

static bool is_packed(struct fixture *f, size_t number)
{
    char key[32];
    const size_t key_len = model_key_text(number, key);
    const struct tiers_record *record = NULL;
    assert_int_equal(hot_peek(f->tiers->hot, record_key_hash(TIERS_SPACE_USER, key, key_len),
                              TIERS_SPACE_USER, key, key_len, &record),
                     HOT_HIT);
    const bool result = record->is_packed;
    tiers_record_release(record);
    return result;
}

struct visit {
    struct model *model;
    size_t n;
};

static int row_check(void *context, const struct tiers_row *row)
{
    struct visit *visit = context;
    const struct model_key *at = &visit->model->keys[visit->n];
    assert_memory_equal(&row->meta, &at->meta, sizeof(at->meta));
    assert_int_equal(row->value_len, at->value_len);
    model_value_fill(visit->n++, at->meta.mod_revision, visit->model->value, at->value_len);
    assert_memory_equal(row->value, visit->model->value, at->value_len);
    return 0;
}

static void page_check(struct tiers_range *range, int status)
{
    assert_int_equal(status, 0);
    assert_int_equal(range->n, KEYS);
    for (size_t i = 0; i < range->n; i++) {
        row_check(range->owner, &range->rows[i]);
    }
}

/* Reads all keys in the ways that leave the hot tier as it is. No value may be cold. */
static void quiet_readers_check(struct fixture *f)
{
    struct visit visit = {.model = f->model};
    tiers_apply_begin(f->tiers, ++f->model->index);
    assert_int_equal(tiers_scan(f->tiers, TIERS_SPACE_USER, "k", 1, NULL, 0, row_check, &visit), 0);
    tiers_apply_end(f->tiers);
    assert_int_equal(visit.n, KEYS);

    struct tiers_reader *reader = NULL;
    assert_int_equal(tiers_reader_open(f->tiers, &reader), 0);
    for (size_t i = 0; i < KEYS; i++) {
        char key[32];
        struct tiers_read read = {0};
        const struct tiers_record *record = NULL;
        assert_int_equal(tiers_reader_peek(reader, TIERS_SPACE_USER, key, model_key_text(i, key),
                                           &read, &record),
                         0);
        assert_true(model_value_check(i, record, f->model->value));
        tiers_record_release(record);
    }
    struct tiers_range range = {.space = TIERS_SPACE_USER,
                                .keys_max = KEYS,
                                .bytes_max = SIZE_MAX,
                                .values = true,
                                .done = page_check,
                                .owner = &visit};
    visit.n = 0;
    assert_int_equal(tiers_reader_range(reader, &range), 0);
    REPEAT_UNTIL((tiers_reader_complete(reader), visit.n == KEYS));
    tiers_reader_close(reader);
}

static void checkpoint_move(struct fixture *f)
{
    struct tape tape = {0};
    struct tiers_checkpoint *checkpoint = NULL;
    struct tiers_position position;
    assert_int_equal(tiers_checkpoint_open(f->tiers, &checkpoint), 0);
    assert_int_equal(tiers_checkpoint_write(checkpoint, tape_write, &tape), 0);
    tiers_checkpoint_close(checkpoint);
    fixture_close(f);
    temp_folder_remove(f->warm_dir);
    temp_folder_remove(f->cold_dir);
    assert_int_equal(tiers_checkpoint_install(f->warm_dir, f->cold_dir, tape_read, &tape, NULL,
                                              &position, f->text, sizeof(f->text)),
                     0);
    free(tape.bytes);
    fixture_open(f, false);
}

/* The model's state hash knows nothing of frames. So it shows that they count like plain puts. */
static void journey(struct fixture *f, bool warm_has_dictionary)
{
    keys_put(f, 0, KEYS / 2); /* Whole digests */
    assert_int_equal(tiers_flush(f->tiers), 0);
    share(f, NULL);
    keys_put(f, KEYS / 6, KEYS); /* Split digests of plain puts */
    share(f, shared);
    if (warm_has_dictionary) {
        fixture_settle(f);
    }
    keys_put(f, KEYS / 3, KEYS - 10);
    const size_t packed = KEYS / 3 / 7 * 7 + 7;
    quiet_readers_check(f);
    assert_true(is_packed(f, packed));
    assert_int_equal(tiers_flush(f->tiers), 0);
    assert_int_equal(f->tiers->warm->dictionaries.n, warm_has_dictionary);
    quiet_readers_check(f);
    assert_true(is_packed(f, packed));
    model_expect_all(f->model, f->tiers);
    assert_false(is_packed(f, packed));

    assert_int_equal(tiers_flush(f->tiers), 0);
    fixture_reopen(f, false);
    quiet_readers_check(f);
    assert_int_equal(tiers_flush(f->tiers), 0);
    checkpoint_move(f);
    model_expect_all(f->model, f->tiers);

    share(f, shared);
    keys_put(f, KEYS / 2, KEYS);
    assert_int_equal(tiers_flush(f->tiers), 0);
    f->tiers->budgets.warm_bytes = 4096;
    f->clock_ms += 5000;
    fixture_settle(f);
    assert_true(fixture_stats(f).cold_keys > KEYS / 2);
    checkpoint_move(f);
    model_expect_all(f->model, f->tiers);
    assert_int_equal(fixture_stats(f).checksum_errors, 0);
}

TEST_WITH(frames_mix_with_plain_values_in_all_tiers, set_up, tear_down)
{
    journey(*test_state, true);
}

TEST_WITH(frames_are_flushed_also_if_the_warm_tier_lacks_their_dictionary, set_up, tear_down)
{
    journey(*test_state, false);
}

static size_t dirty_count(struct fixture *f)
{
    size_t n = 0;
    for (size_t i = 0; i < KEYS; i++) {
        char key[32];
        const size_t key_len = model_key_text(i, key);
        const struct tiers_record *record = NULL;
        if (hot_peek(f->tiers->hot, record_key_hash(TIERS_SPACE_USER, key, key_len),
                     TIERS_SPACE_USER, key, key_len, &record) != HOT_MISS) {
            n += hot_entry_of(record)->state == HOT_DIRTY;
            tiers_record_release(record);
        }
    }
    return n;
}

TEST_WITH(a_record_that_is_read_before_its_flush_becomes_clean, set_up, tear_down)
{
    struct fixture *f = *test_state;
    share(f, shared);
    fixture_settle(f);
    for (size_t round = 0; round < 3; round++) {
        keys_put(f, 0, KEYS);
        assert_true(is_packed(f, 0));
        model_expect_all(f->model, f->tiers);
        assert_false(is_packed(f, 0));
        keys_put(f, KEYS / 2, KEYS); /* These replace the plain copies */
        assert_int_equal(dirty_count(f), KEYS);
        assert_int_equal(tiers_flush(f->tiers), 0);
        assert_int_equal(dirty_count(f), 0);
        assert_int_equal(fixture_stats(f).warm_keys, KEYS);
    }
    fixture_reopen(f, false);
    model_expect_all(f->model, f->tiers);
}

TEST_WITH(a_sharing_engine_only_offers_samples_and_a_purge_drops_them, set_up, tear_down)
{
    struct fixture *f = *test_state;
    uint64_t purged = UINT64_MAX;
    share(f, NULL);
    fixture_fill(f, f->model, 0, TRAINED_KEYS, VALUE_BYTES);
    fixture_settle(f);
    assert_int_equal(f->tiers->warm->dictionaries.n, 0);
    assert_int_equal(fixture_stats(f).cold_dictionaries, 0);
    assert_non_null(f->tiers->sharing.samples);

    assert_int_equal(tiers_purge(f->tiers, 1, "a", 1, "b", 1), 0);
    REPEAT_UNTIL((fixture_settle(f), tiers_purged(f->tiers) == 1));
    assert_null(tiers_samples_take(f->tiers, &purged));

    fixture_fill(f, f->model, 0, TRAINED_KEYS, VALUE_BYTES);
    fixture_settle(f);
    struct tiers_samples *samples = tiers_samples_take(f->tiers, &purged);
    assert_non_null(samples);
    assert_int_equal(purged, 1);
    void *bytes = NULL;
    size_t n_bytes = 0;
    struct tiers_shared *trained = NULL;
    assert_int_equal(tiers_samples_train(samples, NULL, &bytes, &n_bytes), 0);
    assert_int_equal(tiers_shared_load(bytes, n_bytes, &trained), 0);
    assert_true(tiers_shared_may_have(trained, "key/0000005", 11, "key/0000006", 11));
    assert_false(tiers_shared_may_have(trained, "l", 1, NULL, 0));
    tiers_shared_release(trained);
    free(bytes);
}

TEST_WITH(a_dictionary_from_before_the_sharing_does_not_delay_the_first_samples, set_up, tear_down)
{
    struct fixture *f = *test_state;
    fixture_fill(f, f->model, 0, TRAINED_KEYS, VALUE_BYTES);
    fixture_settle(f);
    assert_int_equal(fixture_stats(f).cold_dictionaries, 1);

    share(f, NULL);
    fixture_settle(f);
    fixture_fill(f, f->model, 0, TRAINED_KEYS, VALUE_BYTES);
    fixture_settle(f);
    assert_non_null(f->tiers->sharing.samples);
}
