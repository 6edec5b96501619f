/* After a purge, a search of all files finds no piece of a dead version. */
#include "unit/tiers/checkpoint/tape.h"
#include "unit/tiers/small_disk.h"
#include "unit/tiers/warm/rows_index.h"

#include "base/file.h"
#include "lib/folder_copy.h"
#include "lib/packs.h"
#include "lib/wait.h"
#include "lib/whole_file.h"
#include "mover/private.h"
#include "tiers/checkpoint.h"
#include "tiers/cold_disk.h"
#include "tiers/purge.h"
#include "warm/private.h"

#include <errno.h>

#define KEYS 900
/* The keys from ERASED to ERASED_END are purged. */
#define ERASED     300
#define ERASED_END 330

#define PIECE_BYTES 16
#define PIECES_MAX  20000
#define CHAINS      (1u << 20)

/* Pieces of dead values, from 1 on. Those that begin alike form a chain. */
static struct pieces {
    uint32_t n;
    uint32_t chains[CHAINS];
    uint32_t next[PIECES_MAX];
    unsigned char bytes[PIECES_MAX][PIECE_BYTES];
} * pieces;

#define CHAIN_OF(at) pieces->chains[((at)[0] | (at)[1] << 8 | (at)[2] << 16) % CHAINS]

/* A search then finds any part of the value that is as long as two pieces. */
static void pieces_add(const void *value, size_t value_len)
{
    for (size_t at = 0; at + PIECE_BYTES <= value_len; at += PIECE_BYTES) {
        const unsigned char *bytes = (const unsigned char *)value + at;
        const uint32_t piece = ++pieces->n;
        assert_true(piece < PIECES_MAX);
        memcpy(pieces->bytes[piece], bytes, PIECE_BYTES);
        pieces->next[piece] = CHAIN_OF(bytes);
        CHAIN_OF(bytes) = piece;
    }
}

/* The sanitizers would make this most of the test's time. */
__attribute__((no_sanitize("address", "thread", "undefined"))) static size_t
pieces_count(const unsigned char *bytes, size_t n)
{
    size_t found = 0;
    for (size_t at = 0; at + PIECE_BYTES <= n; at++) {
        for (uint32_t piece = CHAIN_OF(bytes + at); piece != 0; piece = pieces->next[piece]) {
            found += memcmp(pieces->bytes[piece], bytes + at, PIECE_BYTES) == 0;
        }
    }
    return found;
}

static size_t pieces_count_with_packs(const void *bytes, size_t n)
{
    size_t n_values = 0;
    unsigned char *values = packs_unfold(bytes, n, &n_values);
    const size_t found = pieces_count(bytes, n) + pieces_count(values, n_values);
    free(values);
    return found;
}

static size_t pieces_in(const char *folder)
{
    size_t found = 0;
    DIR *files = opendir(folder);
    assert_non_null(files);
    for (const struct dirent *entry; (entry = readdir(files)) != NULL;) {
        char path[2 * TEMP_FOLDER_PATH_BYTES + 256];
        size_t n = 0;
        /* Closing LMDB's lock file would release its locks. */
        if (entry->d_type == DT_DIR || strcmp(entry->d_name, "lock.mdb") == 0) {
            continue;
        }
        snprintf(path, sizeof(path), "%s/%s", folder, entry->d_name);
        char *bytes = whole_file_read(path, &n);
        found += pieces_count_with_packs(bytes, n);
        free(bytes);
    }
    closedir(files);
    return found;
}

static void expect_gone(struct fixture *f)
{
    assert_int_equal(pieces_in(f->warm_dir), 0);
    assert_int_equal(pieces_in(f->cold_dir), 0);
}

static int set_up(void **state)
{
    struct fixture *f = *state = fixture_new();
    f->options.now_ms = fixture_clock;
    f->options.flush_interval_ms = 3600000;
    fixture_model(f, KEYS);
    small_disk_begin(f);
    pieces = calloc(1, sizeof(*pieces));
    return 0;
}

static int tear_down(void **state)
{
    file_faults_set(NULL);
    free(pieces);
    return fixture_tear_down(state);
}

/* ---- Random values ---- */

/* In a block, in a row of its own, and on several pages. */
static size_t size_of(size_t number)
{
    static const size_t sizes[] = {40, 300, 1900, 2010, 100, 3000, 9000};
    return sizes[number % 7];
}

static void keys_put(struct fixture *f, size_t from, size_t to)
{
    for (size_t i = from; i < to; i++) {
        model_put_group(f->tiers, f->model, i, size_of(i));
    }
}

static void work(struct fixture *f)
{
    assert_int_equal(tiers_flush(f->tiers), 0);
    f->clock_ms += 500;
    fixture_settle(f);
}

static void keys_fill(struct fixture *f)
{
    fixture_open(f, false);
    for (size_t i = 0; i < KEYS; i += 100) {
        keys_put(f, i, i + 100);
        work(f);
    }
}

static void key_kill(struct fixture *f, size_t number, bool deletes)
{
    const struct model_key *key = &f->model->keys[number];
    if (key->exists) {
        model_value_fill(number, key->meta.mod_revision, f->model->value, key->value_len);
        pieces_add(f->model->value, key->value_len);
    }
    if (deletes) {
        model_delete_group(f->tiers, f->model, number);
    } else {
        keys_put(f, number, number + 1);
    }
}

static void keys_kill(struct fixture *f, bool deletes_some)
{
    for (size_t i = ERASED; i < ERASED_END; i++) {
        key_kill(f, i, deletes_some && i % 2 == 0);
    }
}

/* Dead versions lie in both tiers, and in dirty records. */
static void store_prepare(struct fixture *f)
{
    keys_fill(f);
    keys_kill(f, false);
    work(f);
    keys_kill(f, false);
    assert_int_equal(tiers_flush(f->tiers), 0);
    keys_kill(f, true);
    assert_true(pieces_in(f->warm_dir) > 0 && pieces_in(f->cold_dir) > 0);
}

static void range_ask(struct fixture *f, uint64_t serial, size_t from, size_t to)
{
    char first[MODEL_KEY_BYTES], end[MODEL_KEY_BYTES];
    const size_t first_len = f->model->key_make(from, first), end_len = f->model->key_make(to, end);
    assert_int_equal(tiers_purge(f->tiers, serial, first, first_len, end, end_len), 0);
}

static void seconds_pass(struct fixture *f, unsigned seconds)
{
    for (unsigned i = 0; i < seconds; i++) {
        f->clock_ms += 1000;
        fixture_settle(f);
    }
}

static void purge_await(struct fixture *f, uint64_t serial)
{
    for (unsigned i = 0; tiers_purged(f->tiers) != serial; i++) {
        assert_true(i < 200);
        seconds_pass(f, 1);
    }
}

static void purge_and_check(struct fixture *f)
{
    range_ask(f, 1, ERASED, ERASED_END);
    purge_await(f, 1);
    expect_gone(f);
    model_expect_all(f->model, f->tiers);
}

TEST_WITH(dead_versions_leave_all_files_for_good, set_up, tear_down)
{
    struct fixture *f = *test_state;
    store_prepare(f);
    purge_and_check(f);
    /* A large transaction uses all of LMDB's buffers again. */
    model_put_range(f->tiers, f->model, 0, KEYS, 2100);
    work(f);
    expect_gone(f);
    fixture_reopen(f, false);
    assert_int_equal(tiers_purged(f->tiers), 1);
    model_expect_all(f->model, f->tiers);
}

TEST_WITH(they_leave_the_rows_of_an_earlier_format, set_up, tear_down)
{
    struct fixture *f = *test_state;
    keys_fill(f);
    fixture_close(f);
    rows_index_make(f->warm_dir, ROWS_INDEX_AS_STORED);
    fixture_open(f, false);
    keys_kill(f, true);
    assert_true(pieces_in(f->warm_dir) > 0);
    purge_and_check(f);
}

static size_t long_key_make(size_t number, char *ret_key)
{
    return (size_t)sprintf(ret_key, "%0*zu", TIERS_LONG_KEY_BYTES_MAX, number);
}

TEST_WITH(one_key_of_the_greatest_length_is_purged, set_up, tear_down)
{
    struct fixture *f = *test_state;
    char key[MODEL_KEY_BYTES];
    f->model->key_make = long_key_make;
    fixture_open(f, false);
    keys_put(f, 0, 50);
    work(f);
    key_kill(f, 8, true);
    const size_t key_len = long_key_make(8, key);
    assert_int_equal(tiers_purge(f->tiers, 1, key, key_len, key, key_len + 1), 0);
    purge_await(f, 1);
    expect_gone(f);
    model_expect_all(f->model, f->tiers);
}

TEST_WITH(many_requests_share_a_pass_that_leaves_other_segments_alone, set_up, tear_down)
{
    struct fixture *f = *test_state;
    keys_fill(f);
    model_delete_group(f->tiers, f->model, 6);
    model_delete_group(f->tiers, f->model, 601);
    keys_kill(f, true);
    const struct tiers_stats before = fixture_stats(f);
    const uint64_t commits = f->tiers->warm->commits;
    for (uint64_t serial = 1; serial <= 1000; serial++) {
        const size_t number = ERASED + serial * 7 % (ERASED_END - ERASED);
        range_ask(f, serial, number, number + 1 + (number + 1 < ERASED_END && serial % 500 == 0));
    }
    purge_await(f, 1000);
    expect_gone(f);
    assert_in_range(f->tiers->warm->commits - commits, 1, 20);
    assert_true(before.cold_segments >= 4);
    assert_in_range(fixture_stats(f).compacted_segments - before.compacted_segments, 1, 2);
    model_expect_all(f->model, f->tiers);
}

TEST_WITH(old_serials_are_ignored_and_a_skipped_one_stands_for_all_keys, set_up, tear_down)
{
    struct fixture *f = *test_state;
    store_prepare(f);
    assert_int_equal(tiers_purge(f->tiers, 0, "a", 1, "b", 1), TIERS_INVALID);
    assert_int_equal(tiers_purge(f->tiers, 1, NULL, 1, "b", 1), TIERS_INVALID);
    range_ask(f, 1, 0, 1);
    purge_await(f, 1);
    range_ask(f, 1, ERASED, ERASED_END);
    seconds_pass(f, 3);
    assert_true(pieces_in(f->cold_dir) > 0);
    range_ask(f, 3, 0, 1);
    purge_await(f, 3);
    expect_gone(f);
}

TEST_WITH(a_purge_ends_beside_writes_and_reads, set_up, tear_down)
{
    struct fixture *f = *test_state;
    store_prepare(f);
    f->options.now_ms = NULL;
    f->options.flush_interval_ms = 20;
    fixture_reopen(f, true);
    tiers_apply_begin(f->tiers, ++f->model->index);
    range_ask(f, 1, ERASED, ERASED_END);
    tiers_apply_end(f->tiers);
    struct tiers_reader *reader = NULL;
    assert_int_equal(tiers_reader_open(f->tiers, &reader), 0);
    const uint64_t end_ms = clock_now_ms() + WAIT_MS_MAX;
    for (size_t i = 0; tiers_purged(f->tiers) != 1; i++) {
        assert_true(clock_now_ms() < end_ms);
        fixture_apply_ready_await(f->tiers);
        keys_put(f, i * 37 % KEYS, i * 37 % KEYS + 1);
        model_expect(f->model, reader, i * 11 % KEYS);
        assert_int_equal(i % 20 == 0 ? tiers_flush(f->tiers) : 0, 0);
    }
    tiers_reader_close(reader);
    model_expect_all(f->model, f->tiers);
    fixture_close(f);
    expect_gone(f);
}

/* ---- Checkpoints, crashes and failures ---- */

static void checkpoint_install(struct fixture *f)
{
    struct tape tape = {0};
    struct tiers_checkpoint *checkpoint = NULL;
    struct tiers_position position;
    assert_int_equal(tiers_flush(f->tiers), 0);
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

TEST_WITH(a_checkpoint_holds_a_purge_up_and_carries_its_serial, set_up, tear_down)
{
    struct fixture *f = *test_state;
    struct tiers_checkpoint *checkpoint = NULL;
    store_prepare(f);
    assert_int_equal(tiers_checkpoint_open(f->tiers, &checkpoint), 0);
    range_ask(f, 1, ERASED, ERASED_END);
    seconds_pass(f, 5);
    tiers_checkpoint_close(checkpoint);
    checkpoint_install(f);
    assert_int_equal(tiers_purged(f->tiers), 0);
    purge_and_check(f);
    checkpoint_install(f);
    assert_int_equal(tiers_purged(f->tiers), 1);
    expect_gone(f);
}

/* The pieces in the stream of a checkpoint that needs no purge. */
static size_t pieces_in_checkpoint(struct fixture *f)
{
    struct tiers_checkpoint *checkpoint = NULL;
    struct tape tape = {0};
    assert_int_equal(tiers_checkpoint_open_purged(f->tiers, &checkpoint), 0);
    assert_int_equal(tiers_checkpoint_write(checkpoint, tape_write, &tape), 0);
    tiers_checkpoint_close(checkpoint);
    const size_t n = pieces_count_with_packs(tape.bytes, tape.n);
    free(tape.bytes);
    return n;
}

TEST_WITH(a_checkpoint_has_no_dead_value_even_before_the_purge, set_up, tear_down)
{
    struct fixture *f = *test_state;
    store_prepare(f);
    range_ask(f, 1, ERASED, ERASED_END);
    assert_int_equal(pieces_in_checkpoint(f), 0);
    assert_int_equal(tiers_purged(f->tiers), 0);
    checkpoint_install(f);
    expect_gone(f);
    model_expect_all(f->model, f->tiers);
}

/* A copy of the files is what a kill would leave. */
TEST_WITH(a_purge_is_repeated_after_a_kill_in_any_phase, set_up, tear_down)
{
    struct fixture *f = *test_state;
    store_prepare(f);
    assert_int_equal(tiers_flush(f->tiers), 0);
    range_ask(f, 1, ERASED, ERASED_END);
    unsigned kills = 0;
    for (unsigned i = 0; tiers_purged(f->tiers) == 0; i++) {
        assert_true(i < 1000);
        const enum purge_phase phase = f->tiers->mover->purge.phase;
        f->clock_ms += 100;
        (void)mover_step(f->tiers->mover);
        if (phase < PURGE_MERGE || (phase == f->tiers->mover->purge.phase && i % 4 != 0)) {
            continue;
        }
        struct fixture *survivor = fixture_new();
        survivor->options.now_ms = fixture_clock;
        survivor->model = f->model;
        folder_copy(f->warm_dir, survivor->warm_dir);
        folder_copy(f->cold_dir, survivor->cold_dir);
        fixture_open(survivor, false);
        assert_int_equal(tiers_purged(survivor->tiers), tiers_purged(f->tiers));
        purge_and_check(survivor);
        survivor->model = NULL;
        fixture_free(survivor);
        kills++;
    }
    assert_true(kills >= PURGE_PHASES - PURGE_MERGE);
}

TEST_WITH(a_purge_waits_for_a_cold_disk_that_is_suspended_or_full, set_up, tear_down)
{
    struct fixture *f = *test_state;
    store_prepare(f);
    assert_int_equal(tiers_flush(f->tiers), 0);
    tiers_cold_suspend(f->tiers, true);
    range_ask(f, 1, ERASED, ERASED_END);
    seconds_pass(f, 3);
    assert_int_equal(pieces_in(f->warm_dir), 0);
    small_disk.warm_free_bytes = 0;
    small_disk.cold_bytes = 1; /* Not even the cut of a dead tail makes room */
    tiers_cold_suspend(f->tiers, false);
    seconds_pass(f, 5);
    assert_int_equal(tiers_purged(f->tiers), 0);
    small_disk_leave(SMALL_DISK_PLENTY);
    purge_and_check(f);
}

struct refusal {
    enum file_kind kind;
    int cause;
};

static int refuse(void *context, const struct file_op *op)
{
    const struct refusal *refusal = context;
    return op->kind == refusal->kind ? refusal->cause : 0;
}

static void purge_refused(struct fixture *f, struct refusal refusal, uint64_t purged)
{
    const struct file_faults faults = {.context = &refusal, .before = refuse};
    store_prepare(f);
    file_faults_set(&faults);
    range_ask(f, 1, ERASED, ERASED_END);
    seconds_pass(f, 4);
    file_faults_set(NULL);
    assert_int_equal(tiers_purged(f->tiers), purged);
    purge_and_check(f);
}

TEST_WITH(a_purge_waits_for_room_on_the_ssd, set_up, tear_down)
{
    purge_refused(*test_state, (struct refusal){FILE_WRITE, ENOSPC}, 0);
}

TEST_WITH(a_segment_that_cannot_be_deleted_is_tried_again, set_up, tear_down)
{
    purge_refused(*test_state, (struct refusal){FILE_UNLINK, EIO}, 0);
}

TEST_WITH(free_pages_get_zeros_where_there_are_no_holes, set_up, tear_down)
{
    purge_refused(*test_state, (struct refusal){FILE_ALLOCATE, EOPNOTSUPP}, 1);
}

TEST_WITH(pages_of_a_failed_transaction_go_too, set_up, tear_down)
{
    struct fixture *f = *test_state;
    char path[sizeof(f->warm_dir) + 16];
    store_prepare(f);
    snprintf(path, sizeof(path), "%s/data.mdb", f->warm_dir);
    const int fd = file_open(AT_FDCWD, path, O_WRONLY, 0);
    assert_int_equal(file_write(fd, f->model->value, 4096, 8u << 20), 0);
    close(fd);
    key_kill(f, ERASED_END - 1, true);
    purge_and_check(f);
}

/* ---- Dictionaries ---- */

#define TEXTS      3000
#define TEXT_BYTES 500
#define TOKEN      "hT9xQ2mZr7LkW4pV"

/* Each eighth key of the first half lies under "secret/". So the trainer meets the token often. */
static bool is_secret(size_t number)
{
    return number % 8 == 0 && number < TEXTS / 2;
}

static size_t text_make(size_t number, char ret_key[32], unsigned char ret_value[TEXT_BYTES])
{
    static const char line[] =
        "\"the password of the database\": \"" TOKEN "\", \"and its user\": 0";
    model_text_fill(number, ret_value, TEXT_BYTES);
    if (is_secret(number)) {
        memcpy(ret_value + 100, line, sizeof(line) - 1);
    }
    return (size_t)sprintf(ret_key, "%s/%zu", is_secret(number) ? "secret" : "text", number);
}

static void text_change(struct fixture *f, size_t number, bool deletes)
{
    char key[32];
    unsigned char value[TEXT_BYTES];
    bool existed = false;
    const size_t key_len = text_make(number, key, value);
    tiers_apply_begin(f->tiers, ++f->model->index);
    const uint64_t revision = tiers_revision_next(f->tiers);
    assert_int_equal(
        deletes ? tiers_delete(f->tiers, TIERS_SPACE_USER, key, key_len, revision, &existed)
                : tiers_put(f->tiers, TIERS_SPACE_USER, key, key_len, value, TEXT_BYTES, 0, 0,
                            revision),
        0);
    tiers_apply_end(f->tiers);
}

static void texts_put(struct fixture *f, size_t from, size_t to)
{
    for (size_t i = from; i < to; i++) {
        text_change(f, i, false);
        if (i % 500 == 499) {
            work(f);
        }
    }
}

static void secrets_delete(struct fixture *f)
{
    for (size_t i = 0; is_secret(i); i += 8) {
        text_change(f, i, true);
    }
    pieces_add(TOKEN, strlen(TOKEN));
}

static void texts_expect(struct fixture *f)
{
    struct tiers_reader *reader = NULL;
    assert_int_equal(tiers_reader_open(f->tiers, &reader), 0);
    for (size_t i = 0; i < TEXTS; i++) {
        char key[32];
        unsigned char value[TEXT_BYTES];
        const struct tiers_record *record = NULL;
        const size_t key_len = text_make(i, key, value);
        const int error = tiers_reader_get_wait(reader, TIERS_SPACE_USER, key, key_len, &record);
        assert_int_equal(error, is_secret(i) ? TIERS_NOT_FOUND : 0);
        if (error == 0) {
            assert_memory_equal(tiers_record_value(record), value, TEXT_BYTES);
            tiers_record_release(record);
        }
    }
    tiers_reader_close(reader);
}

static bool has_token(const void *bytes, size_t n)
{
    return memmem(bytes, n, TOKEN, strlen(TOKEN)) != NULL;
}

/* The dictionaries of both tiers have the token. */
static void texts_prepare(struct fixture *f)
{
    f->options.warm_bytes = 8u << 20;
    f->options.cold_segment_bytes = 1u << 20;
    fixture_open(f, false);
    texts_put(f, 0, 3 * TEXTS);
    f->options.warm_bytes = 1u << 20;
    fixture_reopen(f, false);
    f->tiers->budgets.warm_bytes = 512u << 10;
    seconds_pass(f, 2);
    secrets_delete(f);
    const struct warm_dictionaries *set = &f->tiers->warm->dictionaries;
    assert_true(set->n > 0 && has_token(set->entries, set->entries_bytes));
    assert_true(pieces_in(f->cold_dir) > 0);
}

TEST_WITH(dictionaries_go_only_if_the_keys_have_trained_them, set_up, tear_down)
{
    struct fixture *f = *test_state;
    texts_prepare(f);
    checkpoint_install(f);
    const uint64_t checksum = f->tiers->warm->dictionaries.checksums[0];
    assert_int_equal(tiers_purge(f->tiers, 1, "text/2999", 9, "text/2999", 10), 0);
    purge_await(f, 1);
    assert_int_equal(f->tiers->warm->dictionaries.n, 1);
    assert_int_equal(f->tiers->warm->dictionaries.checksums[0], checksum);
    assert_int_equal(fixture_stats(f).compacted_segments, 0);

    assert_int_equal(tiers_purge(f->tiers, 2, "secret/", 7, "secret0", 7), 0);
    purge_await(f, 2);
    expect_gone(f);
    texts_expect(f);
    checkpoint_install(f);
    expect_gone(f);
    texts_expect(f);
}

TEST_WITH(a_checkpoint_waits_only_for_a_purge_that_removes_a_dictionary, set_up, tear_down)
{
    struct fixture *f = *test_state;
    struct tiers_checkpoint *checkpoint = NULL;
    texts_prepare(f);
    assert_int_equal(tiers_purge(f->tiers, 1, "text/2999", 9, "text/2999", 10), 0);
    assert_true(pieces_in_checkpoint(f) > 0);
    assert_int_equal(tiers_purge(f->tiers, 2, "secret/", 7, "secret0", 7), 0);
    int status;
    for (unsigned i = 0;
         (status = tiers_checkpoint_open_purged(f->tiers, &checkpoint)) == TIERS_PENDING; i++) {
        assert_true(i < 10000);
        f->clock_ms += 100;
        mover_step(f->tiers->mover);
    }
    assert_int_equal(status, 0);
    tiers_checkpoint_close(checkpoint);
    assert_int_equal(pieces_in_checkpoint(f), 0);
}

TEST_WITH(a_new_dictionary_follows_and_the_scrubber_finds_no_damage, set_up, tear_down)
{
    struct fixture *f = *test_state;
    f->options.warm_bytes = 8u << 20;
    f->options.scrub_interval_ms = 1000;
    fixture_open(f, false);
    texts_put(f, 0, TEXTS);
    secrets_delete(f);
    const struct warm_dictionaries *set = &f->tiers->warm->dictionaries;
    assert_true(has_token(set->entries, set->entries_bytes));
    const struct tiers_stats before = fixture_stats(f);
    assert_int_equal(tiers_purge(f->tiers, 1, "secret/", 7, "secret0", 7), 0);
    purge_await(f, 1);
    seconds_pass(f, 3);
    expect_gone(f);
    const struct tiers_stats after = fixture_stats(f);
    assert_int_equal(set->n, 1);
    assert_in_range(after.warm_stored_bytes, 1, before.warm_stored_bytes / 4 * 5);
    assert_true(after.warm_scrubs > before.warm_scrubs);
    assert_int_equal(after.checksum_errors, 0);
    texts_expect(f);
}

TEST_WITH(samples_of_dead_values_train_no_dictionary, set_up, tear_down)
{
    struct fixture *f = *test_state;
    f->options.warm_bytes = 8u << 20;
    fixture_open(f, false);
    texts_put(f, 0, TEXTS / 2);
    secrets_delete(f);
    assert_int_equal(f->tiers->warm->dictionaries.n, 0);
    assert_int_equal(tiers_purge(f->tiers, 1, "secret/", 7, "secret0", 7), 0);
    purge_await(f, 1);
    texts_put(f, TEXTS / 2, 3 * TEXTS / 2);
    assert_int_equal(f->tiers->warm->dictionaries.n, 1);
    expect_gone(f);
}
