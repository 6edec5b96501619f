/* The warm tier keeps its shape under writes: bytes written, runs, garbage, budget and disk space. The engine has
 * no threads, and only the test moves its clock. */
#include "unit/tiers/engine_fixture.h"

#include "base/number.h"
#include "lib/faults/libc_faults.h"
#include "mover/private.h"
#include "tiers/checkpoint.h"
#include "tiers/defragment.h"
#include "warm/filter.h"
#include "warm/lmdb/holes.h"
#include "warm/merge.h"
#include "warm/private.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sys/stat.h>
#include <unistd.h>

#define MIB         ((uint64_t)1 << 20)
#define VALUE_BYTES 100
#define FLUSH_KEYS  1000
#define SEED        49

/* LMDB's file. */
static struct {
    _Atomic int fd;
    uint64_t written_bytes;
    bool is_full;
    unsigned refusals;
} disk;

static struct random keys_random;
static unsigned merge_pauses;

static bool disk_write(void *context, const struct libc_op *op, ssize_t *result)
{
    if (op->kind != LIBC_WRITE || op->fd != disk.fd) {
        return false;
    }
    for (int i = 0; i < op->n_parts; i++) {
        disk.written_bytes += op->parts[i].iov_len;
    }
    disk.refusals += disk.is_full;
    *result = -ENOSPC;
    return disk.is_full;
}

static uint64_t disk_taken_bytes(void)
{
    struct stat status;
    assert_int_equal(fstat(disk.fd, &status), 0);
    return (uint64_t)status.st_blocks * 512;
}

static void on_event(void *context, enum tiers_event_level level, const char *event,
                     const char *detail)
{
    merge_pauses += strcmp(event, "warm_paused") == 0 && strstr(detail, "merged") != NULL;
    fixture_on_event(context, level, event, detail);
}

static int set_up(void **state)
{
    struct fixture *f = *state = fixture_new();
    f->options.now_ms = fixture_clock;
    f->options.on_event = on_event;
    f->options.hot_bytes = 8 * MIB;
    f->options.warm_bytes = 100 * MIB;
    f->options.flush_bytes = 4 * MIB;
    f->options.cold_segment_bytes = 16 * MIB;
    f->options.scrub_interval_ms = 0;
    random_init(&keys_random, SEED);
    disk.is_full = false;
    disk.refusals = merge_pauses = 0;
    return 0;
}

static void store_open(struct fixture *f)
{
    int fd = -1;
    fixture_open(f, false);
    warm_sync_skip(f->tiers->warm);
    assert_int_equal(mdb_env_get_fd(f->tiers->warm->env, &fd), 0);
    disk.fd = fd;
}

static void rest(struct fixture *f)
{
    for (unsigned seconds = 0; seconds < 5; seconds++) {
        f->clock_ms += 1000;
        fixture_settle(f);
    }
}

static void keys_put(struct fixture *f, size_t from, size_t to, size_t value_len)
{
    for (size_t i = from; i < to; i += FLUSH_KEYS) {
        model_put_range(f->tiers, f->model, i, i + FLUSH_KEYS, value_len);
        assert_int_equal(tiers_flush(f->tiers), 0);
    }
}

static void store_fill(struct fixture *f, size_t n, size_t value_len)
{
    fixture_model(f, n);
    store_open(f);
    keys_put(f, 0, n, value_len);
    rest(f);
}

/* Overwrites random keys with values of the same length. Afterwards a flush is due. */
static void overwrite(struct fixture *f, size_t n)
{
    tiers_apply_begin(f->tiers, ++f->model->index);
    for (size_t i = 0; i < n; i++) {
        const size_t number = random_below(&keys_random, f->model->n);
        assert_int_equal(model_put(f->tiers, f->model, number, f->model->keys[number].value_len),
                         0);
    }
    tiers_apply_end(f->tiers);
    f->clock_ms += f->options.flush_interval_ms;
}

/* Deletes the keys [from, to), except every `kept`-th; 0: all. */
static void keys_delete(struct fixture *f, size_t from, size_t to, size_t kept)
{
    tiers_apply_begin(f->tiers, ++f->model->index);
    for (size_t i = from; i < to; i++) {
        if (kept == 0 || i % kept != 0) {
            assert_int_equal(model_delete(f->tiers, f->model, i), 0);
        }
    }
    tiers_apply_end(f->tiers);
    assert_int_equal(tiers_flush(f->tiers), 0);
}

static uint64_t warm_values(struct fixture *f)
{
    const struct tiers_stats stats = fixture_stats(f);
    return stats.warm_keys - stats.cold_keys;
}

/* ---- Bytes written ---- */

/* Makes a store of `n` keys, and overwrites as many. Returns the bytes written for each byte flushed. */
static double overwrite_cost(size_t n)
{
    void *state = NULL;
    set_up(&state);
    struct fixture *f = state;
    store_fill(f, n, VALUE_BYTES);
    const uint64_t flushed_bytes = fixture_stats(f).flushed_bytes;
    disk.written_bytes = 0;
    for (size_t i = 0; i < n; i += FLUSH_KEYS) {
        overwrite(f, FLUSH_KEYS);
        fixture_settle(f);
    }
    const double cost =
        (double)disk.written_bytes / (double)(fixture_stats(f).flushed_bytes - flushed_bytes);
    print_message("%zu keys: %.2f bytes written for a byte\n", n, cost);
    fixture_free(f);
    return cost;
}

/* Minor merges write each entry once more when the store grows fourfold. */
TEST(random_overwrites_cost_about_the_same_in_a_large_store)
{
    const double small = overwrite_cost(25000), large = overwrite_cost(100000);
    assert_true(small > 1);
    assert_true(large < small + 1.5);
    assert_true(large < 8);
}

/* ---- Runs and garbage ---- */

struct peak {
    uint64_t runs;
    uint64_t garbage_percent; /* Of the other used bytes */
};

/* Overwrites the store three times. After each batch the mover gets only `turn`. */
static struct peak writes_without_pause(struct fixture *f, void (*turn)(struct fixture *f))
{
    enum { BATCH_KEYS = 250 };
    struct peak peak = {0};
    for (size_t i = 0; i < 3 * f->model->n; i += BATCH_KEYS) {
        overwrite(f, BATCH_KEYS);
        turn(f);
        assert_int_equal(f->durable_index, f->model->index);
        const struct tiers_stats stats = fixture_stats(f);
        const uint64_t percent =
            100 * stats.warm_garbage_bytes / (stats.warm_used_bytes - stats.warm_garbage_bytes);
        peak.runs = stats.warm_runs > peak.runs ? stats.warm_runs : peak.runs;
        peak.garbage_percent = percent > peak.garbage_percent ? percent : peak.garbage_percent;
    }
    print_message("at most %llu runs, and %llu %% of garbage\n", (unsigned long long)peak.runs,
                  (unsigned long long)peak.garbage_percent);
    model_expect_all(f->model, f->tiers);
    return peak;
}

static void one_step(struct fixture *f)
{
    (void)mover_step(f->tiers->mover);
}

static void due_flush(struct fixture *f)
{
    assert_true(mover_flush_step(f->tiers->mover, false));
}

static void asked_flush(struct fixture *f)
{
    assert_int_equal(tiers_flush(f->tiers), 0);
}

TEST_WITH(runs_and_garbage_are_bounded_under_writes_that_never_pause, set_up, fixture_tear_down)
{
    store_fill(*test_state, 20000, VALUE_BYTES);
    const struct peak peak = writes_without_pause(*test_state, one_step);
    assert_in_range(peak.runs, 2, 12);
    assert_in_range(peak.garbage_percent, 1, 27);
}

TEST_WITH(flushes_that_leave_no_time_for_merges_pay_for_them, set_up, fixture_tear_down)
{
    store_fill(*test_state, 20000, VALUE_BYTES);
    const struct peak peak = writes_without_pause(*test_state, due_flush);
    assert_in_range(peak.runs, 2, 34);
    assert_in_range(peak.garbage_percent, 1, 35);
}

TEST_WITH(flushes_that_a_caller_asks_for_pay_for_merges_too, set_up, fixture_tear_down)
{
    store_fill(*test_state, 20000, VALUE_BYTES);
    const struct peak peak = writes_without_pause(*test_state, asked_flush);
    assert_in_range(peak.runs, 2, 34);
    assert_in_range(peak.garbage_percent, 1, 35);
}

/* No page is used again meanwhile, so each byte written makes the file larger. */
TEST_WITH(beside_a_checkpoint_only_new_runs_are_merged, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    struct tiers_checkpoint *checkpoint = NULL;
    store_fill(f, 20000, VALUE_BYTES);
    const uint64_t used_bytes = fixture_stats(f).warm_used_bytes;
    assert_int_equal(tiers_checkpoint_open(f->tiers, &checkpoint), 0);
    const struct peak peak = writes_without_pause(f, one_step);
    const uint64_t taken_bytes = disk_taken_bytes();
    tiers_checkpoint_close(checkpoint);
    print_message("the file has %.1f times the store\n", (double)taken_bytes / (double)used_bytes);
    assert_in_range(peak.runs, 2, 16);
    assert_in_range(peak.garbage_percent, 80, 300); /* Nearly all of the base stays */
    assert_in_range(taken_bytes, 0, 20 * used_bytes);
    rest(f);
    assert_in_range(fixture_stats(f).warm_used_bytes, 0, used_bytes + used_bytes / 6);
}

static void expect_first_key(struct fixture *f, const char *expected)
{
    struct warm_read *read = NULL;
    struct warm_item item;
    const void *key = NULL;
    size_t key_len = 0;
    assert_int_equal(warm_read_open(f->tiers->warm, &read), 0);
    assert_int_equal(warm_read_begin(read), 0);
    assert_int_equal(warm_next(read, TIERS_SPACE_USER, NULL, 0, &key, &key_len, &item), 0);
    assert_memory_equal(key, expected, key_len);
    warm_read_close(read);
}

TEST_WITH(a_reader_that_passes_many_deleted_keys_gets_them_merged_away, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    store_fill(f, 40000, VALUE_BYTES);
    keys_delete(f, 0, 2000, 0);
    rest(f);
    assert_true(fixture_stats(f).warm_garbage_bytes > 2000 * VALUE_BYTES);
    expect_first_key(f, "key/0002000");
    disk.written_bytes = 0;
    fixture_settle(f);
    assert_int_equal(fixture_stats(f).warm_garbage_bytes, 0);
    assert_in_range(disk.written_bytes, 1, fixture_stats(f).warm_used_bytes / 10);
    model_expect_all(f->model, f->tiers);
}

/* As at the head of a queue during a slow backup. The range has no key to copy, so the file hardly grows. */
TEST_WITH(beside_a_checkpoint_deleted_keys_that_a_reader_passes_are_merged_away, set_up,
          fixture_tear_down)
{
    struct fixture *f = *test_state;
    struct tiers_checkpoint *checkpoint = NULL;
    store_fill(f, 40000, VALUE_BYTES);
    rest(f);
    const uint64_t used_bytes = fixture_stats(f).warm_used_bytes;
    assert_int_equal(tiers_checkpoint_open(f->tiers, &checkpoint), 0);
    for (size_t first = 0; first < 20000; first += 1000) {
        keys_delete(f, first, first + 1000, 0);
        assert_int_equal(tiers_flush(f->tiers), 0);
    }
    rest(f);
    assert_true(warm_is_pinned(f->tiers->warm));
    expect_first_key(f, "key/0020000");
    assert_true(warm_tombstones_due(f->tiers->warm));
    const uint64_t taken_bytes = disk_taken_bytes();
    fixture_settle(f);
    expect_first_key(f, "key/0020000");
    assert_false(warm_tombstones_due(f->tiers->warm));
    print_message("the file has grown by %" PRIu64 " of %" PRIu64 " bytes\n",
                  disk_taken_bytes() - taken_bytes, used_bytes);
    assert_in_range(disk_taken_bytes() - taken_bytes, 0, used_bytes / 10);
    tiers_checkpoint_close(checkpoint);
    model_expect_all(f->model, f->tiers);
}

/* The runs above the base that look-ups of all keys would read. */
static size_t runs_selected(struct fixture *f)
{
    size_t n = 0;
    for (size_t i = 0; i < f->model->n; i++) {
        char key[32];
        struct warm_name name;
        warm_name_set(&name, TIERS_SPACE_USER, key, model_key_text(i, key));
        const MDB_val named = warm_name_key(&name);
        n += (size_t)__builtin_popcountll(warm_runs_select(f->tiers->warm->runs, &named) >> 1);
    }
    return n;
}

/* The opening makes the filters of a small store. Those of a large one are left to the mover. */
TEST_WITH(filters_are_made_again_after_a_restart, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    store_fill(f, 20000, VALUE_BYTES);
    overwrite(f, 300);
    assert_int_equal(tiers_flush(f->tiers), 0);
    fixture_close(f);
    store_open(f);
    struct warm_runs *runs = f->tiers->warm->runs;
    const size_t n_runs = runs->n, selected = runs_selected(f);
    assert_true(n_runs > 1);
    assert_in_range(selected, 250, f->model->n);

    for (size_t i = 1; i < n_runs; i++) {
        struct warm_filter *filter = runs->runs[i].filter;
        for (size_t k = 0; k < filter->n_words; k++) {
            filter->words[k] = 0;
        }
        runs->runs[i].is_filtered = false;
    }
    assert_int_equal(runs_selected(f), (n_runs - 1) * f->model->n);
    fixture_settle(f);
    assert_int_equal(fixture_stats(f).warm_runs, n_runs);
    assert_int_equal(runs_selected(f), selected);
    model_expect_all(f->model, f->tiers);
}

TEST_WITH(look_ups_skip_exactly_the_keys_that_a_major_merge_has_taken, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    bool is_last = false;
    store_fill(f, FLUSH_KEYS, VALUE_BYTES);
    struct warm *warm = f->tiers->warm;
    assert_int_equal(warm_major_step(warm, MIB, &is_last), 0);
    assert_int_equal(warm_major_step_to(warm, "key/0000600", 11, MIB, &is_last), 0);
    keys_put(f, 0, FLUSH_KEYS, VALUE_BYTES);
    disk.is_full = true;
    assert_int_equal(warm_major_step(warm, MIB, &is_last), TIERS_NO_SPACE);
    disk.is_full = false;
    assert_int_equal(runs_selected(f), FLUSH_KEYS);
    assert_int_equal(warm_major_step(warm, MIB, &is_last), 0);
    assert_int_equal(runs_selected(f), 600);
    assert_int_equal(warm_major_step_to(warm, "key/0000099", 11, MIB, &is_last), 0);
    assert_int_equal(runs_selected(f), 500);
}

/* Three large flushes. Returns the garbage in percent of the other used bytes. */
static uint64_t flood(struct fixture *f, unsigned lists, uint64_t memory_bytes)
{
    struct warm_read *read = NULL;
    assert_int_equal(warm_read_open(f->tiers->warm, &read), 0);
    for (unsigned round = 0; round < 3; round++) {
        for (unsigned i = 0; i < lists; i++) {
            assert_int_equal(warm_read_begin(read), 0);
            warm_next_limit(read, "l", 1);
            assert_int_equal(warm_next(read, TIERS_SPACE_USER, NULL, 0, &(const void *){0},
                                       &(size_t){0}, &(struct warm_item){0}),
                             0);
            warm_read_end(read);
        }
        f->tiers->residency.available_bytes = memory_bytes;
        overwrite(f, 5000);
        assert_int_equal(mover_flush_run(f->tiers->mover, true), 0);
        for (unsigned steps = 0; mover_merge_step(f->tiers->mover); steps++) {
            assert_true(steps < 1000);
        }
    }
    warm_read_close(read);
    const struct tiers_stats stats = fixture_stats(f);
    return 100 * stats.warm_garbage_bytes / (stats.warm_used_bytes - stats.warm_garbage_bytes);
}

TEST_WITH(a_flood_leaves_more_garbage_only_in_spare_room_and_without_lists, set_up,
          fixture_tear_down)
{
    struct fixture *f = *test_state;
    store_fill(f, 15000, 900);
    const uint64_t used_bytes = fixture_stats(f).warm_used_bytes;
    assert_in_range(flood(f, 100, UINT64_MAX), 0, 27);
    assert_in_range(flood(f, 0, used_bytes), 0, 27);
    assert_in_range(flood(f, 0, UINT64_MAX), 40, 77);
    rest(f);
    assert_in_range(fixture_stats(f).warm_used_bytes, 0, used_bytes + used_bytes / 6);
    f->tiers->budgets.warm_bytes = used_bytes + used_bytes / 5;
    assert_in_range(flood(f, 0, UINT64_MAX), 0, 27);
}

/* It writes pages to the file before its commit, and reads them back. */
TEST_WITH(a_large_merge_step_leaves_a_sound_index, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    bool is_last = false;
    store_fill(f, 12000, 900);
    for (unsigned round = 0; round < 2; round++) {
        overwrite(f, 2000);
        asked_flush(f);
        assert_int_equal(warm_major_step(f->tiers->warm, 16 * MIB, &is_last), 0);
    }
    fixture_reopen(f, false);
    assert_true(warm_checked(f->tiers->warm) && warm_adds_up(f->tiers->warm));
    model_expect_all(f->model, f->tiers);
}

/* ---- The budget ---- */

TEST_WITH(overwrites_push_no_value_out_of_a_tier_that_is_nearly_full, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    store_fill(f, 20000, 400);
    const uint64_t used_bytes = fixture_stats(f).warm_used_bytes;
    fixture_close(f);
    f->options.warm_bytes = used_bytes + used_bytes / 16;
    store_open(f);
    for (unsigned round = 0; round < 10; round++) {
        overwrite(f, f->model->n * 3 / 100);
        fixture_settle(f);
        assert_in_range(fixture_stats(f).warm_used_bytes, 0, f->options.warm_bytes / 8 * 9);
    }
    rest(f);
    assert_int_equal(fixture_stats(f).demoted_keys, 0);
    assert_in_range(fixture_stats(f).warm_used_bytes, 0, f->options.warm_bytes);
}

/* An overwritten cold value becomes warm, so that another one has to leave. */
TEST_WITH(a_full_tier_keeps_its_values_under_overwrites_and_its_budget_at_rest, set_up,
          fixture_tear_down)
{
    struct fixture *f = *test_state;
    f->options.warm_bytes = 4 * MIB;
    store_fill(f, 20000, 400);
    const uint64_t before = warm_values(f);
    assert_in_range(before * 400, f->options.warm_bytes / 2, f->options.warm_bytes);
    for (unsigned round = 1; round <= 12; round++) {
        overwrite(f, f->model->n * 3 / 100);
        fixture_settle(f);
        assert_in_range(warm_values(f), before / 10 * 9, f->model->n);
        if (round % 3 == 0) {
            rest(f);
            assert_in_range(fixture_stats(f).warm_used_bytes, 0, f->options.warm_bytes);
        }
    }
    model_expect_all(f->model, f->tiers);
}

/* Reads the keys [0, n) for one window. Returns the reads of the cold tier. */
static uint64_t keys_read(struct fixture *f, size_t n)
{
    struct tiers_reader *reader = NULL;
    const uint64_t before = fixture_stats(f).hits_cold;
    assert_int_equal(tiers_reader_open(f->tiers, &reader), 0);
    for (size_t i = 0; i < n; i++) {
        model_expect(f->model, reader, i);
    }
    tiers_reader_close(reader);
    f->clock_ms += CONTROLLER_WINDOW_MS;
    fixture_settle(f);
    return fixture_stats(f).hits_cold - before;
}

/* Reads random keys, 100 in a second. Returns the most bytes that the warm tier has used. */
static uint64_t values_churn(struct fixture *f, unsigned seconds)
{
    struct tiers_reader *reader = NULL;
    uint64_t used_bytes = 0;
    assert_int_equal(tiers_reader_open(f->tiers, &reader), 0);
    for (unsigned i = 0; i < 4 * seconds; i++) {
        for (unsigned k = 0; k < 25; k++) {
            model_expect(f->model, reader, random_next(&keys_random) % f->model->n);
        }
        f->clock_ms += 250;
        for (unsigned steps = 0; mover_step(f->tiers->mover); steps++) {
            assert_true(steps < 1000);
            used_bytes = number_max(used_bytes, fixture_stats(f).warm_used_bytes);
        }
    }
    tiers_reader_close(reader);
    return used_bytes;
}

static void churn_begin(struct fixture *f)
{
    f->options.hot_bytes = MIB;
    f->options.warm_bytes = 4 * MIB;
    f->options.placement = "recency";
    store_fill(f, 30000, 400);
}

TEST_WITH(a_promoted_byte_writes_at_most_eight_within_the_budget, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    churn_begin(f);
    (void)values_churn(f, 60);
    const uint64_t promoted_before = fixture_stats(f).promoted_warm_bytes;
    disk.written_bytes = 0;
    const uint64_t used_bytes = values_churn(f, 120);
    const uint64_t promoted = fixture_stats(f).promoted_warm_bytes - promoted_before;
    print_message("%llu bytes promoted, %llu written, %llu used\n", (unsigned long long)promoted,
                  (unsigned long long)disk.written_bytes, (unsigned long long)used_bytes);
    assert_true(promoted > 2 * MIB);
    assert_in_range(disk.written_bytes, promoted, 8 * promoted);
    assert_in_range(used_bytes, 0, f->options.warm_bytes + f->options.warm_bytes / 32);
}

TEST_WITH(offers_that_wait_for_others_are_promoted_when_no_more_come, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    churn_begin(f);
    (void)values_churn(f, 4);
    assert_true(mover_promote_waiting_bytes(f->tiers->mover) > 0);
    rest(f);
    const struct tiers_stats stats = fixture_stats(f);
    assert_int_equal(stats.promoted_warm_keys, stats.hits_cold);
    assert_in_range(stats.warm_used_bytes, 0, f->options.warm_bytes);
}

TEST_WITH(the_pages_of_all_causes_add_up_to_the_writes_of_the_file, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    const uint64_t page_bytes = (uint64_t)sysconf(_SC_PAGESIZE);
    disk.fd = -1;
    disk.written_bytes = 0;
    churn_begin(f);
    (void)values_churn(f, 20);
    const struct tiers_stats stats = fixture_stats(f);
    const uint64_t pages[] = {stats.warm_pages_flush,       stats.warm_pages_promotion,
                              stats.warm_pages_demotion,    stats.warm_pages_minor_merge,
                              stats.warm_pages_major_merge, stats.warm_pages_commit};
    uint64_t sum = stats.warm_pages_compaction + stats.warm_pages_other;
    for (size_t i = 0; i < sizeof(pages) / sizeof(*pages); i++) {
        assert_true(pages[i] > 0);
        sum += pages[i];
    }
    assert_int_equal(sum * page_bytes, stats.warm_written_bytes);
    assert_in_range(stats.warm_written_bytes, disk.written_bytes / 100 * 97,
                    disk.written_bytes / 100 * 103);
    assert_in_range(stats.warm_pages_flush * page_bytes, stats.flushed_bytes,
                    stats.flushed_bytes / 4 * 5);
    assert_true(stats.warm_pages_commit >= 3 * stats.warm_commits);
}

TEST_WITH(the_unused_rest_of_a_block_is_no_index, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    enum { KEYS = 2000 };
    f->options.warm_bytes = 16 * MIB;
    store_fill(f, KEYS, 1500);
    assert_in_range(fixture_stats(f).warm_index_bytes, 20 * KEYS, 200 * KEYS);
}

TEST_WITH(an_index_above_the_budget_leaves_a_quarter_for_values_and_warns, set_up,
          fixture_tear_down)
{
    struct fixture *f = *test_state;
    enum { KEYS = 100000, USED = 300 };
    const uint64_t budget = f->options.warm_bytes = MIB;
    store_fill(f, KEYS, 200);
    struct tiers_stats stats = fixture_stats(f);
    assert_true(stats.warm_index_bytes > budget);
    assert_int_equal(stats.warm_index_over_budget, 1);
    assert_in_range(stats.warm_stored_bytes, budget / 12, budget / 4);

    fixture_close(f);
    store_open(f);
    assert_true(keys_read(f, USED) > USED / 2);
    for (unsigned i = 0; i < 5; i++) {
        (void)keys_read(f, USED);
    }
    assert_true(fixture_stats(f).promoted_warm_keys > USED / 2);
    fixture_close(f);
    store_open(f);
    assert_in_range(keys_read(f, USED), 0, USED / 20);

    keys_delete(f, KEYS / 4, KEYS, 0);
    rest(f);
    stats = fixture_stats(f);
    assert_int_equal(stats.warm_index_over_budget, 0);
    assert_in_range(stats.warm_used_bytes, 0, budget);
}

/* The garbage that no merge is worth grows with the index. */
TEST_WITH(an_index_of_many_times_the_budget_leaves_the_same_room, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    const uint64_t budget = MIB / 4;
    fixture_model(f, 160000);
    store_open(f);
    f->tiers->budgets.warm_bytes = budget;
    keys_put(f, 0, f->model->n, VALUE_BYTES);
    for (unsigned round = 0; round < 8; round++) {
        overwrite(f, 300);
        rest(f);
        const struct tiers_stats stats = fixture_stats(f);
        assert_true(stats.warm_index_bytes > 8 * budget);
        assert_in_range(stats.warm_stored_bytes, budget / 16, budget / 4);
    }
}

/* ---- Disk space ---- */

static bool holes_are_possible(struct fixture *f)
{
    char path[TEMP_FOLDER_PATH_BYTES + 8];
    snprintf(path, sizeof(path), "%s/hole", f->folder);
    const int fd = open(path, O_CREAT | O_WRONLY | O_CLOEXEC, 0600);
    assert_true(fd >= 0);
    const int result = fallocate(fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, 0, 4096);
    close(fd);
    return result == 0;
}

static int defragment(struct fixture *f)
{
    const uint64_t ticket = tiers_defragment(f->tiers);
    for (unsigned i = 0; tiers_defragment_status(f->tiers, ticket) == TIERS_PENDING; i++) {
        assert_true(i < 20);
        rest(f);
    }
    return tiers_defragment_status(f->tiers, ticket);
}

TEST_WITH(space_returns_after_large_deletes_and_all_of_it_on_request, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    enum { KEYS = 40000 };
    if (!holes_are_possible(f)) {
        skip();
    }
    store_fill(f, KEYS, 900);
    const uint64_t full_bytes = disk_taken_bytes();
    keys_delete(f, 0, KEYS, 10);
    rest(f);
    const uint64_t rested_bytes = disk_taken_bytes();
    assert_in_range(rested_bytes, 0, full_bytes / 3);

    /* Too few for the mover to act by itself. */
    keys_delete(f, 0, KEYS / 20, 0);
    rest(f);
    assert_true(fixture_stats(f).warm_garbage_bytes > 0);
    assert_int_equal(defragment(f), 0);
    const struct tiers_stats stats = fixture_stats(f);
    print_message("%llu bytes, %llu after the deletes, %llu on request, of which %llu are used\n",
                  (unsigned long long)full_bytes, (unsigned long long)rested_bytes,
                  (unsigned long long)disk_taken_bytes(),
                  (unsigned long long)stats.warm_used_bytes);
    assert_int_equal(stats.warm_garbage_bytes, 0);
    assert_int_equal(stats.warm_runs, 1);
    assert_in_range(disk_taken_bytes(), 0, stats.warm_used_bytes + MIB / 4);
    fixture_reopen(f, false);
    model_expect_all(f->model, f->tiers);
}

TEST_WITH(a_full_disk_pauses_merges_and_they_resume, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    store_fill(f, 20000, VALUE_BYTES);
    keys_delete(f, 0, f->model->n, 2);
    const uint64_t garbage_bytes = fixture_stats(f).warm_garbage_bytes;
    disk.is_full = true;
    fixture_settle(f);
    const unsigned refusals = disk.refusals;
    assert_true(refusals > 0);
    fixture_settle(f);
    assert_int_equal(disk.refusals, refusals);
    assert_int_equal(defragment(f), TIERS_NO_SPACE);
    assert_int_equal(merge_pauses, 1);
    assert_int_equal(fixture_stats(f).warm_garbage_bytes, garbage_bytes);
    model_expect_all(f->model, f->tiers);

    disk.is_full = false;
    rest(f);
    assert_in_range(fixture_stats(f).warm_garbage_bytes, 0, garbage_bytes / 6);
    assert_int_equal(defragment(f), 0);
    assert_int_equal(f->failures, 0);
    model_expect_all(f->model, f->tiers);
}

/* The checkpoint keeps LMDB from using any page again, until the map is full. */
TEST_WITH(a_full_map_pauses_merges_and_they_resume, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    struct tiers_checkpoint *checkpoint = NULL;
    f->options.warm_map_bytes = 8 * MIB;
    store_fill(f, 10000, VALUE_BYTES);
    assert_int_equal(tiers_checkpoint_open(f->tiers, &checkpoint), 0);
    for (unsigned i = 0; !tiers_no_space(f->tiers); i++) {
        assert_true(i < 1000);
        overwrite(f, 250);
        fixture_settle(f);
    }
    rest(f);
    const uint64_t garbage_bytes = fixture_stats(f).warm_garbage_bytes;
    assert_true(tiers_no_space(f->tiers));
    tiers_checkpoint_close(checkpoint);
    rest(f);
    assert_false(tiers_no_space(f->tiers));
    assert_int_equal(f->durable_index, f->model->index);
    assert_in_range(fixture_stats(f).warm_garbage_bytes, 0, garbage_bytes / 4);
    assert_int_equal(f->failures, 0);
    model_expect_all(f->model, f->tiers);
}

int main(void)
{
    static const struct libc_faults hook = {.before = disk_write};
    disk.fd = -1;
    libc_faults_set(&hook);
    return test_run();
}
