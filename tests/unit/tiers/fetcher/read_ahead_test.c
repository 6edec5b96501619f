/* Reading ahead in cold folders. The tests count the reads of the cold disk. */
#include "fetcher_fixture.h"

#include "fetcher/ahead_budget.h"
#include "fetcher/ahead_shelf.h"
#include "fetcher/read_ahead.h"
#include "tiers/cold_disk.h"
#include "tiers/testing.h"
#include "uring/uring.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#define FOLDER_KEYS 200
#define ROUNDS      10 /* Each folder is written in this many parts, so it lies in several places */
#define SEEKS_MAX   40
#define SEEK_MS     7
#define AT_ONCE     32
#define SEED        1

static size_t folder_keys;

static size_t key_in_folder(size_t number, char *ret_key)
{
    return (size_t)sprintf(ret_key, "app/%05zu/%05zu", number / folder_keys, number % folder_keys);
}

static size_t key_without_folder(size_t number, char *ret_key)
{
    return (size_t)sprintf(ret_key, "%07zu", number);
}

/* Starts again with an empty memory. */
static void restart(struct fixture *f, bool reads_ahead)
{
    fixture_reopen(f, false);
    if (reads_ahead) {
        assert_int_equal(read_ahead_open(f->tiers, &f->tiers->read_ahead), 0);
    }
}

/* Returns a store whose values are nearly all cold. With `keys_each` 0, its keys have no slash. */
static struct fixture *folders_new(size_t n_keys, size_t keys_each, size_t value_bytes)
{
    struct fixture *f = fixture_new();
    f->options.now_ms = fixture_clock;
    f->options.cold_segment_bytes = 8u << 20;
    folder_keys = keys_each;
    fixture_model(f, n_keys)->key_make = keys_each > 0 ? key_in_folder : key_without_folder;
    fixture_open(f, false);
    warm_sync_skip(f->tiers->warm);
    for (size_t round = 0; round < ROUNDS; round++) {
        tiers_apply_begin(f->tiers, ++f->model->index);
        for (size_t i = round; i < n_keys; i += ROUNDS) {
            assert_int_equal(model_put(f->tiers, f->model, i, value_bytes), 0);
        }
        tiers_apply_end(f->tiers);
        assert_int_equal(tiers_flush(f->tiers), 0);
        f->clock_ms += 1000;
        fixture_settle(f);
    }
    restart(f, true);
    return f;
}

static uint64_t disk_reads(struct fixture *f)
{
    return atomic_load(&cold_health_of(f->tiers->cold)->reads);
}

/* Reads and checks `n` keys of a folder, each `stride` after the last. Returns the disk's reads. */
static uint64_t folder_read(struct fixture *f, size_t folder, size_t n, size_t stride)
{
    const uint64_t before = disk_reads(f);
    struct tiers_reader *reader = NULL;
    assert_int_equal(tiers_reader_open(f->tiers, &reader), 0);
    for (size_t i = 0; i < n; i++) {
        model_expect(f->model, reader, folder * folder_keys + i * stride % folder_keys);
    }
    tiers_reader_close(reader);
    return disk_reads(f) - before;
}

static struct cold_location location_of(struct fixture *f, size_t number)
{
    char key[MODEL_KEY_BYTES];
    struct warm_read *read = NULL;
    struct warm_item item;
    assert_int_equal(warm_read_open(f->tiers->warm, &read), 0);
    assert_int_equal(warm_read_begin(read), 0);
    assert_int_equal(warm_get(read, TIERS_SPACE_USER, key, key_in_folder(number, key), &item), 0);
    warm_read_end(read);
    warm_read_close(read);
    assert_true(item.cold);
    return item.location;
}

/* ---- Reads that do not block ---- */

struct client {
    struct tiers_read read;
    struct fixture *f;
    size_t number;
    bool is_waiting;
};

static void client_done(struct tiers_read *read, int status, const struct tiers_record *record)
{
    struct client *client = read->owner;
    assert_int_equal(status, 0);
    assert_true(model_value_check(client->number, record, client->f->model->value));
    tiers_record_release(record);
    client->is_waiting = false;
}

static void client_ask(struct client *client, struct tiers_reader *reader, bool peeks)
{
    char key[MODEL_KEY_BYTES];
    const size_t key_len = key_in_folder(client->number, key);
    const struct tiers_record *record = NULL;
    client->read = (struct tiers_read){.done = client_done, .owner = client};
    client->is_waiting = true;
    const int status = (peeks ? tiers_reader_peek : tiers_reader_get)(
        reader, TIERS_SPACE_USER, key, key_len, &client->read, &record);
    if (status != TIERS_PENDING) {
        client_done(&client->read, status, record);
    }
}

/* Reads the first folder, AT_ONCE keys at a time, through two readers. It goes round by round, so
 * that reads under way want the same place. Returns the disk's reads. */
static uint64_t folder_read_at_once(struct fixture *f, bool peeks)
{
    const uint64_t before = disk_reads(f);
    struct tiers_reader *readers[2];
    struct pollfd events[2];
    for (size_t i = 0; i < 2; i++) {
        assert_int_equal(tiers_reader_open(f->tiers, &readers[i]), 0);
        events[i] = (struct pollfd){.fd = tiers_reader_fd(readers[i]), .events = POLLIN};
    }
    for (size_t first = 0; first < FOLDER_KEYS; first += AT_ONCE) {
        struct client clients[AT_ONCE] = {0};
        for (size_t i = 0; i < AT_ONCE && first + i < FOLDER_KEYS; i++) {
            const size_t step = (first + i) * ROUNDS;
            clients[i] = (struct client){.f = f, .number = step % FOLDER_KEYS + step / FOLDER_KEYS};
            client_ask(&clients[i], readers[i % 2], peeks);
        }
        for (size_t i = 0; i < AT_ONCE; i++) {
            while (clients[i].is_waiting) {
                assert_true(poll(events, 2, FIXTURE_TURNS_MAX * FIXTURE_TURN_MS) > 0);
                tiers_reader_complete(readers[0]);
                tiers_reader_complete(readers[1]);
            }
        }
    }
    tiers_reader_close(readers[0]);
    tiers_reader_close(readers[1]);
    return disk_reads(f) - before;
}

/* ---- What it saves ---- */

static int tear_down(void **state)
{
    uring_faults_set(NULL);
    if (*state != NULL) {
        fixture_free(*state);
    }
    tiers_cold_model_set(NULL);
    return 0;
}

TEST_WITH(a_folder_takes_few_reads_in_any_order, NULL, tear_down)
{
    struct fixture *f = *test_state = folders_new(KEYS, FOLDER_KEYS, VALUE_BYTES);
    assert_in_range(folder_read(f, 0, FOLDER_KEYS, 1), 1, SEEKS_MAX / 2);
    assert_in_range(folder_read(f, 1, FOLDER_KEYS, FOLDER_KEYS - 1), 1, SEEKS_MAX / 2);
    assert_in_range(folder_read(f, 2, FOLDER_KEYS, 77), 1, SEEKS_MAX / 2);
    restart(f, false);
    assert_in_range(folder_read(f, 3, FOLDER_KEYS, 1), 3 * SEEKS_MAX, FOLDER_KEYS);
}

TEST_WITH(many_reads_at_a_time_share_their_disk_reads, NULL, tear_down)
{
    struct fixture *f = *test_state = folders_new(KEYS, FOLDER_KEYS, VALUE_BYTES);
    const uint64_t one_by_one = folder_read(f, 0, FOLDER_KEYS, 1);
    fixture_close(f);
    tiers_cold_model_set(&(struct tiers_disk_model){.seek_us = (uint64_t)SEEK_MS * 1000});
    fixture_open(f, false);
    assert_int_equal(read_ahead_open(f->tiers, &f->tiers->read_ahead), 0);
    const uint64_t at_once = folder_read_at_once(f, false);
    print_message("%d disk reads one by one, %d at once\n", (int)one_by_one, (int)at_once);
    assert_in_range(at_once, 1, one_by_one * 3 / 2);
}

TEST_WITH(a_folder_beyond_the_shelf_gains_in_key_order, NULL, tear_down)
{
    struct fixture *f = *test_state = folders_new(KEYS, KEYS, VALUE_BYTES);
    assert_in_range(folder_read(f, 0, KEYS, 1), 1, KEYS / 10);
}

TEST_WITH(large_values_gain_too, NULL, tear_down)
{
    struct fixture *f = *test_state = folders_new(FOLDER_KEYS, FOLDER_KEYS, 30000);
    assert_in_range(folder_read(f, 0, FOLDER_KEYS, 1), 1, FOLDER_KEYS / 2);
}

/* ---- What it leaves alone ---- */

TEST_WITH(placement_sees_the_same_reads_as_without_it, NULL, tear_down)
{
    struct tiers_stats stats[2];
    uint64_t reads[2] = {0};
    for (size_t reads_ahead = 0; reads_ahead < 2; reads_ahead++) {
        struct fixture *f = *test_state = folders_new(KEYS, FOLDER_KEYS, VALUE_BYTES);
        restart(f, reads_ahead);
        for (size_t turn = 0; turn < 30; turn++) {
            reads[reads_ahead] += folder_read(f, turn * turn % 19, FOLDER_KEYS / 2, 1);
            f->clock_ms += 1000;
            fixture_settle(f);
        }
        stats[reads_ahead] = fixture_stats(f);
        fixture_free(f);
        *test_state = NULL;
    }
    assert_true(reads[1] < reads[0] / 2);
    assert_int_equal(stats[1].hits_hot, stats[0].hits_hot);
    assert_int_equal(stats[1].hits_warm, stats[0].hits_warm);
    assert_int_equal(stats[1].hits_cold, stats[0].hits_cold);
    assert_int_equal(stats[1].promoted_hot_keys, stats[0].promoted_hot_keys);
    assert_int_equal(stats[1].promoted_warm_bytes, stats[0].promoted_warm_bytes);
}

TEST_WITH(keys_without_a_slash_are_read_alone, NULL, tear_down)
{
    struct fixture *f = *test_state = folders_new(KEYS, 0, VALUE_BYTES);
    folder_keys = FOLDER_KEYS;
    const uint64_t reads = folder_read(f, 0, FOLDER_KEYS, 1);
    assert_true(reads > SEEKS_MAX);
    assert_int_equal(reads, fixture_stats(f).hits_cold);
}

TEST_WITH(peeks_read_nothing_ahead, NULL, tear_down)
{
    struct fixture *f = *test_state = folders_new(KEYS, FOLDER_KEYS, VALUE_BYTES);
    (void)folder_read_at_once(f, true);
    assert_int_equal(folder_read(f, 0, 2, 1), 2);
}

TEST_WITH(unused_values_expire, NULL, tear_down)
{
    struct fixture *f = *test_state = folders_new(KEYS, FOLDER_KEYS, VALUE_BYTES);
    assert_int_equal(folder_read(f, 0, 4, ROUNDS), 3);
    f->clock_ms += AHEAD_SHELF_KEPT_MS;
    (void)fetcher_step(f->tiers->fetcher);
    assert_int_equal(folder_read(f, 0, 5, ROUNDS), 1);
}

/* ---- Changes and failures ---- */

TEST_WITH(a_value_that_changes_on_the_shelf_is_not_returned, NULL, tear_down)
{
    struct fixture *f = *test_state = folders_new(KEYS, FOLDER_KEYS, VALUE_BYTES);
    (void)folder_read(f, 0, 2 * ROUNDS, 1);
    for (size_t i = FOLDER_KEYS / 2; i < FOLDER_KEYS; i += 2) {
        model_put_group(f->tiers, f->model, i, VALUE_BYTES);
        model_delete_group(f->tiers, f->model, i + 1);
    }
    /* Other writes push the new versions out of memory, and to the cold tier. */
    for (size_t i = FOLDER_KEYS; i < KEYS; i += FOLDER_KEYS) {
        model_put_range(f->tiers, f->model, i, i + FOLDER_KEYS, VALUE_BYTES);
        assert_int_equal(tiers_flush(f->tiers), 0);
        f->clock_ms += 400;
        fixture_settle(f);
    }
    (void)folder_read(f, 0, FOLDER_KEYS, 1);
}

TEST_WITH(a_damaged_pack_fails_only_its_own_reads, NULL, tear_down)
{
    struct fixture *f = *test_state = folders_new(KEYS, FOLDER_KEYS, VALUE_BYTES);
    const struct cold_location location = location_of(f, FOLDER_KEYS - ROUNDS);
    size_t damaged = 0; /* The pack's first member in this folder */
    while (location_of(f, damaged).segment != location.segment ||
           location_of(f, damaged).offset != location.offset) {
        damaged++;
    }
    char text[MODEL_KEY_BYTES];
    snprintf(text, sizeof(text), "%s/%016llx.seg", f->cold_dir,
             (unsigned long long)location.segment);
    const int fd = open(text, O_WRONLY);
    assert_int_equal(pwrite(fd, "damage", 6, (off_t)(location.offset + location.bytes / 2)), 6);
    close(fd);

    assert_in_range(folder_read(f, 0, damaged, 1), 1, SEEKS_MAX / 2);
    assert_int_equal(fixture_stats(f).checksum_errors, 0);
    struct tiers_reader *reader = NULL;
    const struct tiers_record *record = NULL;
    assert_int_equal(tiers_reader_open(f->tiers, &reader), 0);
    assert_int_equal(tiers_reader_get_wait(reader, TIERS_SPACE_USER, text,
                                           key_in_folder(damaged, text), &record),
                     TIERS_CORRUPT);
    tiers_reader_close(reader);
    assert_int_equal(fixture_stats(f).checksum_errors, 1);
}

/* Counts the reads that cover more than one pack, and fails them. */
static bool wide_read_fail(void *context, const struct uring_op *op, uint32_t *length, int *result)
{
    if (op->kind != URING_READ || *length <= 16384) {
        return false;
    }
    ++*(unsigned *)context;
    *result = -EIO;
    return true;
}

TEST_WITH(a_failing_disk_gets_only_the_reads_of_clients, NULL, tear_down)
{
    struct fixture *f = *test_state = folders_new(KEYS, FOLDER_KEYS, VALUE_BYTES);
    unsigned failures = 0;
    const struct uring_faults faults = {.context = &failures, .before = wide_read_fail};
    uring_faults_set(&faults);
    (void)folder_read(f, 0, FOLDER_KEYS, 1);
    tiers_cold_suspend(f->tiers, true);
    (void)folder_read(f, 1, FOLDER_KEYS, 1);
    uring_faults_set(NULL);
    assert_int_equal(failures, 1);
}

/* ---- The budget ---- */

/* Plays cold reads of random folders, none of which uses a value that was read ahead. Returns the
 * number of attempts, each of which visits `n_keys` and reads `n_bytes`. */
static unsigned waste(struct ahead_budget *budget, uint64_t n_folders, size_t n_keys,
                      uint64_t n_bytes, unsigned n_reads)
{
    uint64_t random = SEED;
    unsigned attempts = 0;
    for (unsigned i = 0; i < n_reads; i++) {
        const uint64_t folder = 1 + random_mix(&random) % n_folders;
        ahead_budget_read(budget, folder, (uint64_t)i * SEEK_MS);
        if (ahead_budget_allows(budget, folder)) {
            ahead_budget_charge(budget, folder, n_keys, n_bytes);
            attempts++;
        }
    }
    return attempts;
}

/* Returns how many cold reads a new folder needs until it may read ahead, at most FOLDER_KEYS. */
static unsigned reads_until_allowed(struct ahead_budget *budget)
{
    unsigned reads = 0;
    while (reads < FOLDER_KEYS && !ahead_budget_allows(budget, UINT64_MAX)) {
        ahead_budget_read(budget, UINT64_MAX, budget->refilled_ms);
        reads++;
    }
    return reads;
}

TEST_WITH(waste_stops_by_itself_and_leaves_room_for_a_real_load, NULL, tear_down)
{
    enum { READS = 100000, MEGABYTE = 1 << 20 }; /* A megabyte takes as long as a seek */
    static struct ahead_budget huge, many, few;
    print_message("seed %d\n", SEED);
    assert_in_range(waste(&huge, 1, AHEAD_BUDGET_KEYS_MAX, MEGABYTE, READS), 1, READS / 500);
    assert_int_equal(reads_until_allowed(&huge), 3);
    assert_in_range(waste(&many, 3000, 20, MEGABYTE, READS), 1, READS / 45);
    assert_in_range(reads_until_allowed(&many), 3, 8);
    assert_in_range(waste(&few, 100, 20, MEGABYTE, READS), 1, READS / 45);
}
