/* The warm tier compresses values, trains dictionaries, and catches up on values that it has stored plain. */
#include "unit/tiers/engine_fixture.h"

#include "base/bytes.h"
#include "tiers/checkpoint.h"
#include "unit/tiers/checkpoint/tape.h"
#include "unit/tiers/warm/rows_index.h"

#include "checkpoint/frame.h"
#include "unit/tiers/old_formats.h"
#include "warm/block/item.h"
#include "warm/copy.h"
#include "warm/private.h"
#include "warm/sweep.h"

#define KEYS        3000
#define VALUE_BYTES 1024
#define SCRUB_MS    3600000

static int set_up(void **state)
{
    struct fixture *f = fixture_new();
    f->options.now_ms = fixture_clock;
    f->options.warm_bytes = 64u << 20;
    f->options.cold_segment_bytes = 64u << 20;
    f->options.scrub_interval_ms = SCRUB_MS;
    fixture_model(f, KEYS);
    model_text_revision = 0;
    *state = f;
    return 0;
}

/* Puts the first `n` keys, in scattered order. */
static void fill(struct fixture *f, size_t n, size_t value_len)
{
    for (size_t i = 0; i < n; i++) {
        model_put_group(f->tiers, f->model, (i * 7919 + 1) % n, value_len);
        if (i % 500 == 499 || i == n - 1) {
            assert_int_equal(tiers_flush(f->tiers), 0);
        }
    }
}

static void open_filled(struct fixture *f)
{
    fixture_open(f, false);
    fill(f, KEYS, VALUE_BYTES);
    fixture_settle(f);
}

static unsigned stored_percent(struct fixture *f)
{
    struct tiers_stats stats = fixture_stats(f);
    return (unsigned)(stats.warm_stored_bytes * 100 / stats.warm_value_bytes);
}

struct census {
    struct warm_sums sums;
    size_t frames;
    size_t newest; /* Frames with the newest dictionary */
};

/* Counts the items, and compares the statistics and the model with that. */
static struct census census_take(struct fixture *f)
{
    struct census found = {0};
    struct warm_read *read = NULL;
    struct warm_item item;
    const void *key = NULL;
    size_t key_len = 0;
    assert_int_equal(warm_read_open(f->tiers->warm, &read), 0);
    assert_int_equal(warm_read_begin(read), 0);
    while (warm_next(read, TIERS_SPACE_USER, key, key_len, &key, &key_len, &item) == 0) {
        *(item.cold ? &found.sums.cold_value_bytes : &found.sums.value_bytes) += item.value_len;
        found.sums.stored_bytes += item.cold ? 0 : warm_stored_len(&item);
        found.frames += item.frame != NULL;
        found.newest += item.dictionary != 0 && item.dictionary == f->tiers->warm->dictionaries.n;
    }
    warm_read_close(read);
    struct tiers_stats stats = fixture_stats(f);
    assert_int_equal(stats.warm_value_bytes, found.sums.value_bytes);
    assert_int_equal(stats.warm_stored_bytes, found.sums.stored_bytes);
    assert_int_equal(stats.cold_value_bytes, found.sums.cold_value_bytes);
    return found;
}

static void tape_record(struct fixture *f, struct tape *tape)
{
    struct tiers_checkpoint *checkpoint = NULL;
    assert_int_equal(tiers_checkpoint_open(f->tiers, &checkpoint), 0);
    assert_int_equal(tiers_checkpoint_write(checkpoint, tape_write, tape), 0);
    tiers_checkpoint_close(checkpoint);
}

/* Changes a row behind the engine's back. `at` counts from its end; 0 deletes the row. */
static void row_damage(struct fixture *f, const char *tree, const char *name, size_t at)
{
    MDB_txn *txn = NULL;
    MDB_dbi dbi;
    MDB_val key = warm_val(name, strlen(name));
    MDB_val row;
    static unsigned char bytes[COLD_DICTIONARY_BYTES_MAX + 64];
    assert_int_equal(mdb_txn_begin(f->tiers->warm->env, NULL, 0, &txn), 0);
    assert_int_equal(mdb_dbi_open(txn, tree, 0, &dbi), 0);
    assert_int_equal(mdb_get(txn, dbi, &key, &row), 0);
    assert_true(at <= row.mv_size && row.mv_size <= sizeof(bytes));
    memcpy(bytes, row.mv_data, row.mv_size);
    row.mv_data = bytes;
    if (at > 0) {
        bytes[row.mv_size - at] ^= 0x10;
    }
    assert_int_equal(at > 0 ? mdb_put(txn, dbi, &key, &row, 0) : mdb_del(txn, dbi, &key, NULL), 0);
    f->tiers->warm->runs->transaction = mdb_txn_id(txn);
    assert_int_equal(mdb_txn_commit(txn), 0);
}

/* ---- Space ---- */

TEST_WITH(values_from_before_the_dictionary_get_it_too, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    fixture_open(f, false);
    fill(f, KEYS, VALUE_BYTES);
    unsigned before = stored_percent(f);
    uint64_t used_before = fixture_stats(f).warm_used_bytes;
    assert_int_equal(census_take(f).frames, KEYS);
    fixture_settle(f);
    print_message("%u %% without a dictionary, %u %% with one\n", before, stored_percent(f));
    assert_int_equal(census_take(f).newest, KEYS);
    assert_true(stored_percent(f) < before * 3 / 4);
    assert_true(fixture_stats(f).warm_used_bytes < used_before * 2 / 3);
    fixture_reopen(f, false);
    assert_false(warm_sweep_due(f->tiers->warm));
    model_expect_all(f->model, f->tiers);
    fill(f, KEYS / 2, VALUE_BYTES - 100);
    assert_int_equal(census_take(f).newest, KEYS);
}

TEST_WITH(values_of_every_size_come_back, set_up, fixture_tear_down)
{
    static const size_t sizes[] = {0, 511, 512, 2100, 6000, 8192, 8193, MODEL_VALUE_BYTES_MAX};
    struct fixture *f = *test_state;
    fixture_open(f, false);
    for (size_t i = 0; i < 800; i++) {
        model_put_group(f->tiers, f->model, i, sizes[i % 8]);
    }
    assert_int_equal(tiers_flush(f->tiers), 0);
    fixture_settle(f);
    fixture_reopen(f, false);
    struct census found = census_take(f);
    assert_int_equal(found.frames, 700);
    assert_int_equal(found.newest, 500);
    model_expect_all(f->model, f->tiers);
}

TEST_WITH(a_run_between_old_keys_is_compressed_and_fills_its_pages, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    f->options.hot_bytes = 64u << 20;
    fixture_open(f, false);
    model_put_group(f->tiers, f->model, KEYS - 1, VALUE_BYTES);
    assert_int_equal(tiers_flush(f->tiers), 0);
    tiers_apply_begin(f->tiers, ++f->model->index);
    for (size_t i = 0; i < 1000; i++) {
        if (i % 16 != 5) { /* Claims end a run */
            model_text_revision = i == 900 ? UINT64_MAX : 0;
            assert_int_equal(model_put(f->tiers, f->model, i, VALUE_BYTES), 0);
        }
    }
    tiers_apply_end(f->tiers);
    assert_int_equal(tiers_flush(f->tiers), 0);
    struct tiers_stats stats = fixture_stats(f);
    assert_int_equal(census_take(f).frames, stats.warm_keys - 1);
    assert_true(stats.warm_used_bytes < stats.warm_stored_bytes * 3 / 2);
}

TEST_WITH(random_values_cost_no_space_and_no_try, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    model_text_revision = UINT64_MAX;
    fixture_open(f, false);
    fill(f, 20, VALUE_BYTES);
    assert_null(f->tiers->warm->encoder.context);
    fill(f, KEYS, VALUE_BYTES);
    fixture_reopen(f, false);
    assert_false(warm_sweep_due(f->tiers->warm));
    assert_int_equal(stored_percent(f), 100);
    assert_int_equal(census_take(f).frames, 0);
    /* They do not keep other values from being compressed. */
    fill(f, KEYS - 1, VALUE_BYTES);
    model_text_revision = f->model->revision;
    fill(f, 1, VALUE_BYTES);
    assert_int_equal(census_take(f).frames, 1);
}

TEST_WITH(other_values_get_another_dictionary, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    open_filled(f);
    for (size_t i = 0; f->tiers->warm->dictionaries.n < 2; i++) {
        char value[4096];
        assert_true(i < 10000);
        random_text(i % 3, value, sizeof(value));
        tiers_apply_begin(f->tiers, ++f->model->index);
        assert_int_equal(tiers_put(f->tiers, TIERS_SPACE_USER, &i, sizeof(i), value, sizeof(value),
                                   0, 0, tiers_revision_next(f->tiers)),
                         0);
        tiers_apply_end(f->tiers);
        if (i % 1000 == 999) {
            assert_int_equal(tiers_flush(f->tiers), 0);
            fixture_settle(f);
        }
    }
    fixture_reopen(f, false);
    assert_int_equal(census_take(f).newest, fixture_stats(f).warm_keys - KEYS);
    struct tiers_reader *reader = NULL;
    assert_int_equal(tiers_reader_open(f->tiers, &reader), 0);
    for (size_t i = 0; i < KEYS; i++) {
        model_expect(f->model, reader, i);
    }
    tiers_reader_close(reader);
}

/* ---- Earlier formats ---- */

static void open_plain_rows(struct fixture *f)
{
    open_filled(f);
    fixture_close(f);
    assert_int_equal(rows_index_make(f->warm_dir, ROWS_INDEX_PLAIN), WARM_FORMAT_CLAIMS);
    fixture_open(f, false);
}

TEST_WITH(plain_values_in_rows_are_compressed_across_a_restart, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    open_plain_rows(f);
    assert_int_equal(warm_sweep_step(f->tiers->warm), 0);
    assert_true(warm_sweep_due(f->tiers->warm));
    fixture_reopen(f, false);
    fixture_settle(f);
    assert_int_equal(census_take(f).frames, KEYS);
    assert_true(fixture_stats(f).warm_used_bytes < (uint64_t)KEYS * VALUE_BYTES * 3 / 4);
    model_expect_all(f->model, f->tiers);
}

TEST_WITH(plain_values_of_a_checkpoint_are_compressed_after_it_is_installed, set_up,
          fixture_tear_down)
{
    struct fixture *f = *test_state;
    struct tape tape = {0};
    struct tiers_position position;
    open_plain_rows(f);
    tape_record(f, &tape);
    fixture_close(f);
    temp_folder_remove(f->warm_dir);
    temp_folder_remove(f->cold_dir);
    assert_int_equal(tiers_checkpoint_install(f->warm_dir, f->cold_dir, tape_read, &tape, NULL,
                                              &position, NULL, 0),
                     0);
    free(tape.bytes);
    fixture_open(f, false);
    assert_int_equal(census_take(f).frames, 0);
    fixture_settle(f);
    assert_int_equal(census_take(f).frames, KEYS);
    model_expect_all(f->model, f->tiers);
}

TEST_WITH(sums_are_counted_again_after_a_program_that_does_not_keep_them, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    model_text_revision = UINT64_MAX;
    open_filled(f);
    /* Any transaction will do. The second one flips the bit back. */
    row_damage(f, WARM_META_TREE, WARM_META_POSITION, 1);
    row_damage(f, WARM_META_TREE, WARM_META_POSITION, 1);
    fixture_reopen(f, false);
    assert_int_equal(fixture_stats(f).warm_value_bytes, 0);
    assert_true(mover_step(f->tiers->mover));
    assert_in_range(fixture_stats(f).warm_value_bytes, 1, KEYS * VALUE_BYTES - 1);
    /* Changes on both sides of the hand. */
    for (size_t i = 0; i < KEYS; i += 2) {
        model_put_group(f->tiers, f->model, i, 600);
    }
    model_delete_most(f->tiers, f->model);
    fixture_reopen(f, false);
    fixture_settle(f);
    assert_int_equal(census_take(f).sums.value_bytes, KEYS / 6 * (600 + VALUE_BYTES));
}

/* ---- The other readers of values ---- */

static int row_expect(void *context, const struct tiers_row *row)
{
    struct model *model = context;
    model_value_fill(row->meta.flags, row->meta.mod_revision, model->value, row->value_len);
    assert_non_null(row->value);
    assert_memory_equal(row->value, model->value, row->value_len);
    return 0;
}

static int row_count(void *context, const struct tiers_row *row)
{
    *(size_t *)context += row->value == NULL && row->value_len == VALUE_BYTES;
    return 0;
}

struct listing {
    struct model *model;
    int status;
};

static void page_expect(struct tiers_range *range, int status)
{
    struct listing *listing = range->owner;
    listing->status = status;
    assert_true(status != 0 || range->n == KEYS);
    for (size_t i = 0; status == 0 && i < range->n; i++) {
        row_expect(listing->model, &range->rows[i]);
    }
}

static int list(struct fixture *f)
{
    struct tiers_reader *reader = NULL;
    struct listing listing = {.model = f->model, .status = TIERS_PENDING};
    struct tiers_range range = {.keys_max = KEYS,
                                .bytes_max = SIZE_MAX,
                                .values = true,
                                .done = page_expect,
                                .owner = &listing};
    assert_int_equal(tiers_reader_open(f->tiers, &reader), 0);
    assert_int_equal(tiers_reader_range(reader, &range), 0);
    while (listing.status == TIERS_PENDING) {
        struct pollfd waiting = {.fd = tiers_reader_fd(reader), .events = POLLIN};
        assert_int_equal(poll(&waiting, 1, FIXTURE_TURNS_MAX * FIXTURE_TURN_MS), 1);
        tiers_reader_complete(reader);
    }
    tiers_reader_close(reader);
    return listing.status;
}

TEST_WITH(scans_and_pages_show_plain_values, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    open_filled(f);
    assert_int_equal(tiers_scan(f->tiers, TIERS_SPACE_USER, NULL, 0, NULL, 0, row_expect, f->model),
                     0);
    assert_int_equal(list(f), 0);
}

TEST_WITH(the_first_segment_has_the_dictionary_and_takes_the_frames, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    writes_old_formats = true; /* Even these short values get records of their own */
    open_filled(f);
    fill(f, KEYS, VALUE_BYTES);
    uint64_t stored_bytes = fixture_stats(f).warm_stored_bytes;
    fixture_reopen(f, false);
    f->tiers->budgets.warm_bytes = 256u << 10;
    fixture_settle(f);
    struct tiers_stats stats = fixture_stats(f);
    assert_true(census_take(f).sums.cold_value_bytes > KEYS * VALUE_BYTES / 2);
    assert_int_equal(stats.cold_segments, 1);
    /* Beside its frame a record has a header of 72 bytes, the key, and up to 7 zeros. */
    uint64_t frame_bytes = stored_bytes - stats.warm_stored_bytes;
    assert_in_range(stats.cold_live_bytes - frame_bytes, stats.cold_keys * 86,
                    stats.cold_keys * 87);
    writes_old_formats = false;
    fixture_reopen(f, false);
    model_expect_all(f->model, f->tiers);
}

TEST_WITH(a_checkpoint_carries_frames_and_dictionaries, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    struct tape tape = {0};
    struct tiers_position position;
    open_filled(f);
    struct census sent = census_take(f);
    tape_record(f, &tape);
    fixture_close(f);
    temp_folder_remove(f->warm_dir);
    temp_folder_remove(f->cold_dir);
    assert_int_equal(tiers_checkpoint_install(f->warm_dir, f->cold_dir, tape_read, &tape, NULL,
                                              &position, f->text, sizeof(f->text)),
                     0);
    free(tape.bytes);
    fixture_open(f, false);
    struct census received = census_take(f);
    assert_memory_equal(&received, &sent, sizeof(sent));
    model_expect_all(f->model, f->tiers);
}

/* ---- Damage ---- */

TEST_WITH(every_damage_to_a_compressed_item_is_found, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    open_filled(f);
    struct warm_read *read = NULL;
    struct warm_item item;
    MDB_val key = warm_val("key/0000005", 11);
    unsigned char bytes[VALUE_BYTES];
    unsigned char plain[VALUE_BYTES];
    assert_int_equal(warm_read_open(f->tiers->warm, &read), 0);
    assert_int_equal(warm_read_begin(read), 0);
    assert_int_equal(warm_get(read, TIERS_SPACE_USER, key.mv_data, key.mv_size, &item), 0);
    assert_int_equal(warm_value_copy(read, &item, plain), 0);
    const size_t n = warm_item_size(&item);
    const size_t header_len = n - item.frame_len;
    warm_item_encode(&item, &key, bytes);
    /* Each bit flips, and then the item ends at each byte. */
    for (size_t i = 0; i < 9 * n; i++) {
        const void *value = NULL;
        const bool flips = i < 8 * n;
        const size_t at = flips ? i / 8 : i - 8 * n;
        const unsigned char bit = (unsigned char)(flips ? 1u << i % 8 : 0);
        MDB_val data = warm_val(bytes, flips ? n : at);
        bytes[at] ^= bit;
        int error = warm_item_decode(&key, &data, &item);
        assert_true(at >= header_len || error == TIERS_CORRUPT);
        if (error == 0) {
            error = warm_value(read, &item, &value);
        }
        assert_true(error == TIERS_CORRUPT || (error == 0 && flips));
        if (error == 0 && memcmp(value, plain, VALUE_BYTES) != 0) {
            assert_int_not_equal(record_digest(TIERS_SPACE_USER, key.mv_data, key.mv_size, value,
                                               VALUE_BYTES, &item.meta, &item.claims),
                                 item.digest);
        }
        bytes[at] ^= bit;
    }
    warm_read_close(read);
}

static size_t frame_len_of(struct fixture *f, const char *key)
{
    struct warm_read *read = NULL;
    struct warm_item item = {0};
    assert_int_equal(warm_read_open(f->tiers->warm, &read), 0);
    assert_int_equal(warm_read_begin(read), 0);
    assert_int_equal(warm_get(read, TIERS_SPACE_USER, key, strlen(key), &item), 0);
    warm_read_close(read);
    return item.frame_len;
}

static void frame_damage(struct fixture *f, const char *key, size_t at)
{
    struct warm_write *write = NULL;
    struct warm_item item;
    unsigned char frame[VALUE_BYTES];
    assert_int_equal(warm_write_begin(f->tiers->warm, &write), 0);
    assert_int_equal(warm_write_get(write, TIERS_SPACE_USER, key, strlen(key), &item), 0);
    assert_in_range(item.frame_len, at + 1, sizeof(frame));
    item.frame = memcpy(frame, item.frame, item.frame_len);
    frame[at] ^= 0x10;
    assert_int_equal(warm_put(write, TIERS_SPACE_USER, key, strlen(key), &item), 0);
    assert_int_equal(warm_write_commit(write), 0);
}

TEST_WITH(damaged_frames_fail_only_the_reads_of_their_keys, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    struct tiers_reader *reader = NULL;
    const struct tiers_record *record = NULL;
    size_t n = 0;
    open_filled(f);
    /* The magic number of one frame, and the literals of another. */
    frame_damage(f, "key/0000000", 0);
    frame_damage(f, "key/0000001", 40);
    fixture_settle(f);
    fixture_reopen(f, false);
    assert_int_equal(tiers_reader_open(f->tiers, &reader), 0);
    assert_int_equal(tiers_reader_get_wait(reader, TIERS_SPACE_USER, "key/0000000", 11, &record),
                     TIERS_CORRUPT);
    assert_int_equal(tiers_reader_get_wait(reader, TIERS_SPACE_USER, "key/0000001", 11, &record),
                     TIERS_CORRUPT);
    assert_int_equal(list(f), TIERS_CORRUPT);
    assert_int_equal(tiers_scan_keys(f->tiers, TIERS_SPACE_USER, NULL, 0, NULL, 0, row_count, &n),
                     0);
    assert_int_equal(n, KEYS);
    uint64_t errors = fixture_stats(f).checksum_errors;
    f->clock_ms += SCRUB_MS;
    fixture_settle(f);
    assert_int_equal(fixture_stats(f).checksum_errors, errors + 2);
    /* Demotion leaves a frame behind that it cannot decode. */
    f->tiers->budgets.warm_bytes = 256; /* Its quarter holds no value */
    fixture_settle(f);
    const struct tiers_stats stats = fixture_stats(f);
    const uint64_t too_short_bytes = (KEYS - stats.cold_keys) * (WARM_MOVABLE_BYTES_MIN - 1);
    assert_in_range(stats.warm_stored_bytes, 1, 2 * VALUE_BYTES + too_short_bytes);
    assert_int_not_equal(frame_len_of(f, "key/0000000"), 0);
    for (size_t i = 2; i < KEYS; i += 50) {
        model_expect(f->model, reader, i);
    }
    tiers_reader_close(reader);
    assert_int_equal(f->failures, 0);
}

static void expect_refusal(struct fixture *f)
{
    fixture_close(f);
    assert_int_equal(engine_open(&f->options, false, &f->tiers, f->text, sizeof(f->text)),
                     TIERS_CORRUPT);
    assert_non_null(strstr(f->text, "dictionaries"));
}

TEST_WITH(a_damaged_dictionary_is_neither_opened_nor_sent, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    struct tiers_checkpoint *checkpoint = NULL;
    struct tape tape = {0};
    open_filled(f);
    row_damage(f, "meta", WARM_META_DICTIONARIES, 100);
    assert_int_equal(tiers_checkpoint_open(f->tiers, &checkpoint), 0);
    assert_int_equal(tiers_checkpoint_write(checkpoint, tape_write, &tape), TIERS_CORRUPT);
    tiers_checkpoint_close(checkpoint);
    assert_true(tiers_index_is_damaged(f->tiers));
    expect_refusal(f);
    free(tape.bytes);
}

TEST_WITH(a_state_without_its_dictionary_is_neither_opened_nor_installed, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    struct tape tape = {0};
    struct tiers_position position;
    open_filled(f);
    row_damage(f, "meta", WARM_META_DICTIONARIES, 0);
    tape_record(f, &tape);
    expect_refusal(f);
    temp_folder_remove(f->warm_dir);
    temp_folder_remove(f->cold_dir);
    assert_int_equal(tiers_checkpoint_install(f->warm_dir, f->cold_dir, tape_read, &tape, NULL,
                                              &position, f->text, sizeof(f->text)),
                     TIERS_CORRUPT);
    free(tape.bytes);
}

TEST_WITH(the_scrubber_restores_a_damaged_dictionary, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    open_filled(f);
    row_damage(f, "meta", WARM_META_DICTIONARIES, 100);
    f->clock_ms += SCRUB_MS;
    fixture_settle(f);
    assert_int_equal(fixture_stats(f).checksum_errors, 1);
    fixture_reopen(f, false);
    model_expect_all(f->model, f->tiers);
}
