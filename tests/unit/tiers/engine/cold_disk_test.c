/* An engine whose program watches the cold disk: what a check finds, and what goes on without the disk. */
#include "unit/tiers/engine_fixture.h"

#include "base/file.h"
#include "tiers/cold_disk.h"
#include "unit/tiers/disk_delay.h"
#include "uring/uring.h"

#include <errno.h>
#include <unistd.h>

#define KEYS        300
#define VALUE_BYTES 20000

/* The state of the disk under test. */
static atomic_bool reads_fail, syncs_fail, writes_hang;
static atomic_uint writes_hung, file_operations_here;
static _Atomic int file_write_error;
static pthread_t test_thread;

static bool uring_before(void *context, const struct uring_op *op, uint32_t *length, int *result)
{
    for (bool first = true; op->kind == URING_WRITE && writes_hang; first = false) {
        writes_hung += first;
        poll(NULL, 0, FIXTURE_TURN_MS);
    }
    *result = -EIO;
    return (op->kind == URING_READ && reads_fail) || (op->kind == URING_FSYNC && syncs_fail);
}

static int file_before(void *context, const struct file_op *op)
{
    file_operations_here += pthread_equal(pthread_self(), test_thread) != 0;
    return op->kind == FILE_WRITE                ? file_write_error
           : op->kind == FILE_READ && reads_fail ? EIO
                                                 : 0;
}

static int set_up(void **state)
{
    static const struct uring_faults uring_faults = {.before = uring_before};
    static const struct file_faults file_faults = {.before = file_before};
    struct fixture *f = fixture_new();
    fixture_model(f, KEYS);
    test_thread = pthread_self();
    uring_faults_set(&uring_faults);
    file_faults_set(&file_faults);
    *state = f;
    return 0;
}

static int tear_down(void **state)
{
    reads_fail = syncs_fail = writes_hang = false;
    file_write_error = 0;
    return fixture_tear_down(state);
}

/* Without a mover thread: most values are cold, and none is in memory. */
static struct tiers_reader *store_fill(struct fixture *f)
{
    struct tiers_reader *reader = NULL;
    fixture_open(f, false);
    fixture_fill(f, f->model, 0, KEYS, VALUE_BYTES);
    fixture_settle(f);
    fixture_reopen(f, false);
    tiers_cold_watch(f->tiers);
    assert_int_equal(tiers_reader_open(f->tiers, &reader), 0);
    return reader;
}

static int check(struct fixture *f, bool writes)
{
    return tiers_cold_check(f->tiers, writes, f->text, sizeof(f->text));
}

static int key_read(struct tiers_reader *reader, size_t number)
{
    char key[32];
    const struct tiers_record *record = NULL;
    int error =
        tiers_reader_get_wait(reader, TIERS_SPACE_USER, key, model_key_text(number, key), &record);
    if (error == 0) {
        tiers_record_release(record);
    }
    return error;
}

TEST_WITH(one_unreadable_record_is_no_failure_of_the_disk_but_many_are, set_up, tear_down)
{
    struct fixture *f = *test_state;
    struct tiers_reader *reader = store_fill(f);
    size_t number = 0;
    reads_fail = true;
    while (key_read(reader, number) != TIERS_IO) {
        assert_true(++number < KEYS);
    }
    for (int i = 0; i < 20; i++) {
        assert_int_equal(key_read(reader, number), TIERS_IO);
    }
    assert_int_equal(check(f, false), 0);
    for (number = 0; number < KEYS; number++) {
        (void)key_read(reader, number);
    }
    assert_int_equal(check(f, false), TIERS_IO);
    reads_fail = false;
    assert_int_equal(check(f, false), 0);
    tiers_reader_close(reader);
}

TEST_WITH(a_check_finds_an_idle_disk_that_fails_and_passes_a_full_one, set_up, tear_down)
{
    struct fixture *f = *test_state;
    fixture_open(f, false);
    assert_int_equal(check(f, true), 0);
    file_write_error = EROFS;
    assert_int_equal(check(f, true), TIERS_IO);
    assert_non_null(strstr(f->text, "cannot write"));
    file_write_error = ENOSPC;
    assert_int_equal(check(f, true), 0);
    file_write_error = 0;
    reads_fail = true;
    assert_int_equal(check(f, true), TIERS_IO);
    assert_non_null(strstr(f->text, "cannot read"));
}

TEST_WITH(a_missing_segment_is_reported_until_it_is_back, set_up, tear_down)
{
    struct fixture *f = *test_state;
    char path[sizeof(f->cold_dir) + 32], away[sizeof(path)];
    tiers_reader_close(store_fill(f));
    snprintf(path, sizeof(path), "%s/0000000000000003.seg", f->cold_dir);
    snprintf(away, sizeof(away), "%s/away", f->cold_dir);
    assert_int_equal(rename(path, away), 0);
    for (int i = 0; check(f, false) == 0; i++) {
        assert_true(i < KEYS);
    }
    assert_int_equal(check(f, false), TIERS_NOT_FOUND);
    assert_int_equal(rename(away, path), 0);
    assert_int_equal(check(f, false), 0);
}

TEST_WITH(a_failed_sync_of_the_cold_tier_loses_nothing_and_stops_nothing, set_up, tear_down)
{
    struct fixture *f = *test_state;
    f->options.now_ms = fixture_clock;
    fixture_open(f, false);
    tiers_cold_watch(f->tiers);
    syncs_fail = true;
    fixture_fill(f, f->model, 0, KEYS, VALUE_BYTES);
    fixture_settle(f);
    assert_int_equal(f->failures, 0);
    assert_int_equal(fixture_stats(f).cold_keys, 0);
    assert_int_equal(check(f, true), TIERS_IO);
    syncs_fail = false;
    f->clock_ms += 60000;
    fixture_settle(f);
    assert_true(fixture_stats(f).cold_keys > KEYS / 2);
    assert_int_equal(check(f, true), 0);
    fixture_reopen(f, false);
    model_expect_all(f->model, f->tiers);
}

TEST_WITH(writes_are_flushed_while_the_mover_hangs_at_a_suspended_disk, set_up, tear_down)
{
    struct fixture *f = *test_state;
    fixture_open(f, true);
    tiers_cold_watch(f->tiers);
    writes_hang = true;
    for (size_t i = 0; i < KEYS; i += 2) {
        model_put_group(f->tiers, f->model, i, VALUE_BYTES);
    }
    for (int turns = 0; writes_hung == 0; turns++) {
        assert_true(turns < FIXTURE_TURNS_MAX);
        poll(NULL, 0, FIXTURE_TURN_MS);
    }
    tiers_cold_suspend(f->tiers, true);
    for (size_t i = 0; i < KEYS; i++) {
        fixture_apply_ready_await(f->tiers);
        model_put_group(f->tiers, f->model, i, VALUE_BYTES);
    }
    assert_int_equal(tiers_flush(f->tiers), 0);
    writes_hang = false;
    tiers_cold_suspend(f->tiers, false);
    for (int turns = 0; fixture_stats(f).cold_keys < KEYS / 2; turns++) {
        assert_true(turns < FIXTURE_TURNS_MAX);
        poll(NULL, 0, FIXTURE_TURN_MS);
    }
    fixture_reopen(f, false);
    model_expect_all(f->model, f->tiers);
}

static void read_done(struct tiers_read *read, int status, const struct tiers_record *record)
{
    *(int *)read->owner = status;
    if (record != NULL) {
        tiers_record_release(record);
    }
}

/* As an event loop reads. Gives up after `turns_max` pauses, and then returns TIERS_PENDING. */
static int key_read_soon(struct tiers_reader *reader, size_t number, int turns_max)
{
    char key[32];
    const struct tiers_record *record = NULL;
    int status = TIERS_PENDING;
    struct tiers_read read = {.done = read_done, .owner = &status};
    int error = tiers_reader_get(reader, TIERS_SPACE_USER, key, model_key_text(number, key), &read,
                                 &record);
    if (error != TIERS_PENDING) {
        read_done(&read, error, record);
    }
    for (int turns = 0; status == TIERS_PENDING && turns < turns_max; turns++) {
        poll(&(struct pollfd){.fd = tiers_reader_fd(reader), .events = POLLIN}, 1, FIXTURE_TURN_MS);
        tiers_reader_complete(reader);
    }
    if (status == TIERS_PENDING) {
        tiers_reader_cancel(reader, &read);
    }
    return status;
}

TEST_WITH(the_thread_of_a_reader_opens_no_segment, set_up, tear_down)
{
    struct tiers_reader *reader = store_fill(*test_state);
    file_operations_here = 0;
    for (size_t number = 0; number < KEYS; number++) {
        assert_int_equal(key_read_soon(reader, number, FIXTURE_TURNS_MAX), 0);
    }
    assert_int_equal(file_operations_here, 0);
    tiers_reader_close(reader);
}

TEST_WITH(reads_do_not_pile_up_at_a_suspended_disk_that_answers_none, set_up, tear_down)
{
    struct fixture *f = *test_state;
    struct disk_delay *delay = disk_delay_new(1, 1);
    struct tiers_reader *reader = store_fill(f);
    disk_delay_hold(delay, DISK_DELAY_ALL);
    tiers_cold_suspend(f->tiers, true);
    for (size_t i = 0; key_read_soon(reader, i % KEYS, 100 / FIXTURE_TURN_MS) != TIERS_IO; i++) {
        assert_true(i < KEYS);
    }
    disk_delay_release_all(delay);
    tiers_reader_close(reader);
    fixture_close(f);
    disk_delay_free(delay);
}
