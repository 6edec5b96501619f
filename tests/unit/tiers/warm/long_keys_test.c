/* Keys that are too long for LMDB lie in order among the others, in all tiers and in all kinds of work.
 * The seed is printed; TIERKV_SEED sets it. */
#include "lib/whole_file.h"
#include "unit/tiers/checkpoint/tape.h"
#include "unit/tiers/engine_fixture.h"

#include "tiers/checkpoint.h"
#include "tiers/mover/private.h"
#include "tiers/warm/lmdb/scrub.h"
#include "tiers/warm/merge.h"
#include "tiers/warm/private.h"
#include "unit/tiers/warm/rows_index.h"

#include <fcntl.h>
#include <unistd.h>

#define KEYS   500
#define ROUNDS 12
#define ALIKE  3000

/* In order, and all different. */
static struct key {
    size_t len;
    char bytes[TIERS_LONG_KEY_BYTES_MAX];
} keys[KEYS];
static size_t n_keys;
static struct random dice;
static bool has_rows; /* index_reopen leaves the keys in rows of an earlier format */

static int keys_order(const void *first, const void *second)
{
    const struct key *a = first, *b = second;
    const int order = memcmp(a->bytes, b->bytes, a->len < b->len ? a->len : b->len);
    return order != 0 ? order : (a->len > b->len) - (a->len < b->len);
}

/* Mostly at the end of a piece, or of a short key. */
static size_t length_invent(void)
{
    static const size_t ends[] = {3, 502, 511, 511, 1004, 1506, 2008, 2047};
    return random_below(&dice, 4) == 0 ? 1 + random_below(&dice, TIERS_LONG_KEY_BYTES_MAX)
                                       : ends[random_below(&dice, 8)] - 1 + random_below(&dice, 3);
}

/* Each key is an earlier one with another length, and perhaps one other byte. */
static void keys_invent(void)
{
    memset(&keys[0], 0, sizeof(keys[0]));
    keys[0].len = 1;
    for (size_t i = 1; i < KEYS; i++) {
        keys[i] = keys[random_below(&dice, i)];
        keys[i].len = length_invent();
        keys[i].bytes[length_invent() - 1] = "\0\1\377"[random_below(&dice, 3)];
    }
    qsort(keys, KEYS, sizeof(*keys), keys_order);
    n_keys = 1;
    for (size_t i = 1; i < KEYS; i++) {
        if (keys_order(&keys[n_keys - 1], &keys[i]) != 0) {
            keys[n_keys++] = keys[i];
        }
    }
}

static size_t key_invented(size_t number, char *ret_key)
{
    memcpy(ret_key, keys[number].bytes, keys[number].len);
    return keys[number].len;
}

/* Only the last bytes differ. */
static size_t key_alike(size_t number, char *ret_key)
{
    return (size_t)sprintf(ret_key, "%0527zu", number);
}

static int set_up(void **state)
{
    struct fixture *f = *state = fixture_new();
    f->options.now_ms = fixture_clock;
    model_text_revision = UINT64_MAX;
    dice = random_new();
    has_rows = false;
    return 0;
}

static int set_up_rows(void **state)
{
    set_up(state);
    has_rows = true;
    return 0;
}

static void index_reopen(struct fixture *f, enum rows_index_values values)
{
    fixture_close(f);
    if (has_rows) {
        assert_int_equal(rows_index_make(f->warm_dir, values), WARM_FORMAT_LONG_KEYS);
    }
    fixture_open(f, false);
}

static void runs_merge(const struct fixture *f)
{
    for (bool is_last = false; !is_last;) {
        assert_int_equal(warm_major_step(f->tiers->warm, WARM_MERGE_BYTES, &is_last), 0);
    }
}

static struct warm_usage usage_of(const struct fixture *f)
{
    struct warm_usage usage;
    warm_usage(f->tiers->warm, &usage);
    return usage;
}

/* ---- Order ---- */

struct listing {
    const struct model *model;
    size_t at, end; /* Numbers of keys */
    bool is_done;
};

static void absent_skip(struct listing *listing)
{
    while (listing->at < listing->end && !listing->model->keys[listing->at].exists) {
        listing->at++;
    }
}

static int row_expect(void *context, const struct tiers_row *row)
{
    struct listing *listing = context;
    absent_skip(listing);
    assert_true(listing->at < listing->end);
    assert_int_equal(row->meta.flags, listing->at);
    assert_int_equal(row->meta.mod_revision, listing->model->keys[listing->at].meta.mod_revision);
    assert_int_equal(row->key_len, keys[listing->at].len);
    assert_memory_equal(row->key, keys[listing->at++].bytes, row->key_len);
    return 0;
}

static void page_expect(struct tiers_range *range, int status)
{
    static unsigned char value[MODEL_VALUE_BYTES_MAX];
    struct listing *listing = range->owner;
    assert_int_equal(status, 0);
    for (const struct tiers_row *row = range->rows; row < range->rows + range->n; row++) {
        row_expect(listing, row);
        model_value_fill(row->meta.flags, row->meta.mod_revision, value, row->value_len);
        assert_true(row->value_len == 0 || memcmp(row->value, value, row->value_len) == 0);
    }
    absent_skip(listing);
    assert_int_equal(range->more, listing->at < listing->end);
    listing->is_done = true;
}

/* By a scan, and by a page. */
static void range_expect(struct tiers *tiers, struct tiers_reader *reader,
                         const struct model *model, size_t from, size_t to)
{
    struct listing listing = {model, from, to, false};
    struct tiers_range range = {.from = keys[from].bytes,
                                .from_len = from > 0 ? keys[from].len : 0,
                                .to = keys[to % n_keys].bytes,
                                .to_len = to < n_keys ? keys[to].len : 0,
                                .keys_max = 30,
                                .bytes_max = 1u << 20,
                                .values = true,
                                .done = page_expect,
                                .owner = &listing};
    assert_int_equal(tiers_scan(tiers, TIERS_SPACE_USER, range.from, range.from_len, range.to,
                                range.to_len, row_expect, &listing),
                     0);
    absent_skip(&listing);
    assert_int_equal(listing.at, to);
    listing.at = from;
    assert_int_equal(tiers_reader_range(reader, &range), 0);
    for (int i = 0; !listing.is_done; i++) {
        assert_true(i < FIXTURE_TURNS_MAX);
        poll(&(struct pollfd){.fd = tiers_reader_fd(reader), .events = POLLIN}, 1, FIXTURE_TURN_MS);
        tiers_reader_complete(reader);
    }
}

static void ranges_expect(struct tiers *tiers, const struct model *model)
{
    struct tiers_reader *reader = NULL;
    assert_int_equal(tiers_reader_open(tiers, &reader), 0);
    range_expect(tiers, reader, model, 0, n_keys);
    for (int i = 0; i < 10; i++) {
        const size_t from = random_below(&dice, n_keys);
        range_expect(tiers, reader, model, from, from + 1 + random_below(&dice, n_keys - from));
    }
    tiers_reader_close(reader);
}

static void changes_make(struct fixture *f, size_t n, unsigned deletes_of_4)
{
    /* With any seed, the values exceed the warm tier. */
    static const size_t limits[] = {20, 1200, 24000};
    for (size_t i = 0; i < n; i++) {
        const size_t number = random_below(&dice, n_keys);
        if (random_below(&dice, 4) < deletes_of_4) {
            model_delete_group(f->tiers, f->model, number);
        } else {
            model_put_group(f->tiers, f->model, number, random_below(&dice, limits[i % 3]));
        }
    }
    ranges_expect(f->tiers, f->model); /* Some changes are only in memory */
    assert_int_equal(tiers_flush(f->tiers), 0);
    f->clock_ms += 5000;
    fixture_settle(f);
}

static void totals_expect(struct fixture *f, const struct model *model)
{
    uint64_t n = 0, bytes = 0;
    for (size_t i = 0; i < model->n; i++) {
        n += model->keys[i].exists;
        bytes += model->keys[i].exists ? model->keys[i].value_len : 0;
    }
    const struct warm_usage usage = usage_of(f);
    assert_int_equal(usage.keys, n);
    assert_int_equal(usage.sums.value_bytes + usage.sums.cold_value_bytes, bytes);
}

static void state_copy(struct fixture *from, struct fixture *to)
{
    struct tiers_checkpoint *checkpoint = NULL;
    struct tiers_position position;
    struct tape tape = {0};
    assert_int_equal(tiers_checkpoint_open(from->tiers, &checkpoint), 0);
    assert_int_equal(tiers_checkpoint_write(checkpoint, tape_write, &tape), 0);
    tiers_checkpoint_close(checkpoint);
    assert_int_equal(tiers_checkpoint_install(to->warm_dir, to->cold_dir, tape_read, &tape, NULL,
                                              &position, to->text, sizeof(to->text)),
                     0);
    free(tape.bytes);
}

#define IN_ROWS(name) TEST_VARIANT(name, " (rows)", set_up_rows, fixture_tear_down)
#define IN_BOTH(name)                                                                              \
    TEST_WITH(name, set_up, fixture_tear_down);                                                    \
    IN_ROWS(name)

IN_BOTH(short_and_long_keys_stay_in_order_in_all_tiers)
{
    struct fixture *f = *test_state, *copy = fixture_new();
    uint64_t demoted = 0;
    keys_invent();
    model_text_revision = 3 * KEYS / 2; /* The first three rounds have random values */
    fixture_model(f, n_keys)->key_make = key_invented;
    fixture_open(f, false);
    for (int round = 0; round < ROUNDS; round++) {
        changes_make(f, KEYS / 2, round % 4 == 3 ? 3 : 1);
        ranges_expect(f->tiers, f->model);
        model_expect_all(f->model, f->tiers);
        totals_expect(f, f->model);
        if (round % 4 == 2) {
            demoted += fixture_stats(f).demoted_keys;
            index_reopen(f, ROWS_INDEX_AS_STORED);
            ranges_expect(f->tiers, f->model);
            model_expect_all(f->model, f->tiers);
        }
    }
    assert_true(demoted > 0);

    index_reopen(f, ROWS_INDEX_AS_STORED);
    state_copy(f, copy);
    fixture_open(copy, false);
    ranges_expect(copy->tiers, f->model);
    model_expect_all(f->model, copy->tiers);
    totals_expect(copy, f->model);
    fixture_free(copy);
}

IN_BOTH(deleted_keys_leave_no_rows)
{
    struct fixture *f = *test_state;
    MDB_txn *txn = NULL;
    MDB_stat stat;
    keys_invent();
    fixture_open(f, false);
    fixture_model(f, n_keys)->key_make = key_invented;
    fixture_fill(f, f->model, 0, n_keys, 10);
    index_reopen(f, ROWS_INDEX_AS_STORED);
    for (size_t i = 0; i < n_keys; i++) {
        model_delete_group(f->tiers, f->model, i);
    }
    assert_int_equal(tiers_flush(f->tiers), 0);
    runs_merge(f);
    assert_int_equal(usage_of(f).block_bytes, 0);
    assert_int_equal(mdb_txn_begin(f->tiers->warm->env, NULL, MDB_RDONLY, &txn), 0);
    assert_int_equal(mdb_stat(txn, f->tiers->warm->meta, &stat), 0);
    mdb_txn_abort(txn);
    /* The named ones. Rows leave their count of long keys behind. */
    assert_in_range(stat.ms_entries, 1, 6 + has_rows);
}

/* ---- Background work ---- */

static void alike_fill(struct fixture *f, size_t n, size_t value_len)
{
    fixture_open(f, false);
    fixture_model(f, n)->key_make = key_alike;
    model_put_range(f->tiers, f->model, 0, n, value_len);
    assert_int_equal(tiers_flush(f->tiers), 0);
}

/* A page holds two of them with their values, and six without. */
TEST_WITH(demotion_frees_the_pages_of_keys_that_begin_alike, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    f->options.warm_bytes = 3u << 20;
    alike_fill(f, ALIKE, 1200);
    assert_true(usage_of(f).used_bytes > 5u << 20);
    fixture_settle(f);
    assert_true(usage_of(f).used_bytes <= f->options.warm_bytes);
    model_expect_all(f->model, f->tiers);
}

IN_ROWS(the_sweep_compresses_their_values)
{
    struct fixture *f = *test_state;
    f->options.warm_bytes = 64u << 20;
    model_text_revision = 0;
    alike_fill(f, 100, 5000);
    index_reopen(f, ROWS_INDEX_PLAIN);
    fixture_settle(f);
    assert_int_equal(usage_of(f).sums.value_bytes, 100 * 5000);
    assert_true(usage_of(f).sums.stored_bytes < 100 * 5000 * 3 / 4);
    model_expect_all(f->model, f->tiers);
}

IN_BOTH(changes_beside_the_scrubber_are_no_damage)
{
    struct fixture *f = *test_state;
    struct warm_scrub *scrub = NULL;
    struct warm_scrub_piece piece;
    int error = 0;
    f->options.warm_bytes = 64u << 20;
    alike_fill(f, 300, 100);
    index_reopen(f, ROWS_INDEX_AS_STORED);
    assert_int_equal(warm_scrub_open(f->tiers->warm, &scrub), 0);
    for (int i = 0; error == 0; i++) {
        assert_true(i < 1000);
        model_put_group(f->tiers, f->model, random_below(&dice, 300), 100);
        model_delete_group(f->tiers, f->model, random_below(&dice, 300));
        assert_int_equal(tiers_flush(f->tiers), 0);
        bool is_last = false;
        assert_int_equal(warm_major_step(f->tiers->warm, 8u << 10, &is_last), 0);
        error = warm_scrub_step(scrub, 48u << 10, &piece);
        assert_int_equal(piece.values_damaged, 0);
    }
    warm_scrub_close(scrub);
    assert_int_equal(error, TIERS_NOT_FOUND);
}

/* Flips a bit behind each copy of the bytes in the file. */
static void bits_flip(const struct fixture *f, const void *bytes, size_t n, size_t behind)
{
    char path[sizeof(f->warm_dir) + 16];
    size_t size = 0;
    snprintf(path, sizeof(path), "%s/data.mdb", f->warm_dir);
    char *file = whole_file_read(path, &size);
    const int fd = open(path, O_WRONLY | O_CLOEXEC);
    assert_non_null(memmem(file, size, bytes, n));
    for (char *at = file; (at = memmem(at, size - (size_t)(at - file), bytes, n)) != NULL; at++) {
        const char byte = (char)(at[n + behind] ^ 2);
        assert_int_equal(pwrite(fd, &byte, 1, at + n + behind - file), 1);
    }
    close(fd);
    free(file);
}

/* Only the last key begins with a 1. */
static size_t key_apart(size_t number, char *ret_key)
{
    const size_t n = key_alike(number, ret_key);
    ret_key[0] = number == 299 ? '1' : '0';
    return n;
}

IN_ROWS(a_damaged_link_or_leaf_is_found_and_hides_no_key)
{
    static const unsigned char link[] = {0xFF, 0, 0, 0, 0, 0, 0, 0, '1'};
    static const unsigned char leaf[] = {0xFF, 0, 0, 0, 0, 0, 0, 4, '0'};
    /* The number of the next node, the length of the key, and a byte of the key. */
    static const struct {
        const unsigned char *row;
        size_t behind;
    } places[] = {{link, 502}, {leaf, 24}, {leaf, 100}};
    struct fixture *f = *test_state;
    char key[MODEL_KEY_BYTES];
    f->options.warm_bytes = 64u << 20;
    fixture_open(f, false);
    fixture_model(f, 300)->key_make = key_apart;
    model_put_range(f->tiers, f->model, 0, 300, 10);
    fixture_close(f);
    rows_index_make(f->warm_dir, ROWS_INDEX_AS_STORED);
    for (size_t i = 0; i < 3; i++) {
        struct warm *warm = NULL;
        struct warm_read *read = NULL;
        struct warm_scrub *scrub = NULL;
        struct warm_item item;
        bits_flip(f, places[i].row, sizeof(link), places[i].behind);
        assert_int_equal(warm_open(f->warm_dir, 0, 0, &warm, f->text, sizeof(f->text)),
                         TIERS_CORRUPT);
        assert_non_null(strstr(f->text, "cannot read the keys of"));
        assert_non_null(strstr(f->text, "data.mdb"));
        if (places[i].row == leaf) { /* A large file is checked only up to its first long keys */
            assert_int_equal(warm_open(f->warm_dir, 0, 1, &warm, f->text, sizeof(f->text)), 0);
            assert_int_equal(warm_read_open(warm, &read), 0);
            assert_int_equal(warm_read_begin(read), 0);
            const void *found = NULL;
            size_t n = 0;
            assert_int_equal(
                warm_next(read, TIERS_SPACE_USER, key, key_apart(298, key), &found, &n, &item),
                TIERS_CORRUPT);
            warm_read_close(read);
            assert_int_equal(warm_scrub_open(warm, &scrub), 0);
            assert_int_equal(warm_scrub_step(scrub, UINT64_MAX, &(struct warm_scrub_piece){0}),
                             TIERS_CORRUPT);
            assert_non_null(strstr(warm_scrub_error_text(scrub), "fails its check"));
            warm_scrub_close(scrub);
            warm_close(warm);
        }
        bits_flip(f, places[i].row, sizeof(link), places[i].behind);
    }
}

/* ---- Limits ---- */

TEST_WITH(a_key_may_have_2048_bytes_and_no_more, set_up, fixture_tear_down)
{
    static const char key[TIERS_LONG_KEY_BYTES_MAX + 1];
    struct fixture *f = *test_state;
    struct tiers_meta meta;
    fixture_open(f, false);
    assert_int_equal(tiers_lookup_meta(f->tiers, TIERS_SPACE_USER, key, 2048, &meta),
                     TIERS_NOT_FOUND);
    assert_int_equal(tiers_lookup_meta(f->tiers, TIERS_SPACE_USER, key, 2049, &meta),
                     TIERS_INVALID);
}

TEST_WITH(a_copy_of_wide_blocks_takes_no_more_room, set_up, fixture_tear_down)
{
    enum { N = 200, BYTES = 2100 };
    struct fixture *f = *test_state, *copy = fixture_new();
    f->options.warm_bytes = copy->options.warm_bytes = 16u << 20;
    fixture_model(f, N);
    fixture_open(f, false);
    fixture_fill(f, f->model, 0, N, BYTES);
    fixture_settle(f);
    state_copy(f, copy);
    fixture_open(copy, false);
    assert_in_range(usage_of(copy).used_bytes, N * BYTES, N * BYTES * 3 / 2);
    model_expect_all(f->model, copy->tiers);
    fixture_free(copy);
}
