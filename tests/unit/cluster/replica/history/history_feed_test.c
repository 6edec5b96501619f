/* Which entries of the log's files the history may read. The test takes the place of the Raft loop. */
#include "cluster/replica/parts.h"
#include "cluster/replica/replica_private.h"

#include "base/named_files.h"
#include "cluster/raft/backend.h"
#include "cluster/replica/history/history_feed.h"
#include "history/folder.h"
#include "history/history.h"
#include "history/versions/replaced.h"
#include "lib/temp_folder.h"
#include "lib/wait.h"
#include "tiers/backlog.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

struct fixture {
    struct replica replica;
    atomic_bool is_stopped;
    char folder[TEMP_FOLDER_PATH_BYTES];
    char paths[4][TEMP_FOLDER_PATH_BYTES + 16];
};

static const char *path_of(struct fixture *fixture, int number)
{
    snprintf(fixture->paths[number], sizeof(fixture->paths[number]), "%.*s/%d",
             TEMP_FOLDER_PATH_BYTES, fixture->folder, number);
    return fixture->paths[number];
}

/* The log's files have entry 1, and the state has applied an entry 1. */
static int setup(void **state)
{
    struct fixture *fixture = *state = calloc(1, sizeof(*fixture));
    struct replica *replica = &fixture->replica;
    struct raft_configuration configuration;
    struct tiers_options tiers;
    char error[512];

    assert_true(parts_allocate(replica));
    temp_folder_make(fixture->folder);
    tiers_options_init(&tiers);
    tiers.warm_dir = path_of(fixture, 0);
    tiers.cold_dir = path_of(fixture, 1);
    tiers.hot_bytes = 8 << 20;
    tiers.warm_bytes = 64 << 20;
    tiers.warm_map_bytes = 1ull << 30;
    replica->options = (struct replica_options){.directory = path_of(fixture, 2),
                                                .history_directory = path_of(fixture, 3),
                                                .history_bytes = 1 << 20,
                                                .history_age_ms = 3600000};
    assert_int_equal(mkdir(replica->options.directory, 0700), 0);
    assert_int_equal(tiers_open(&tiers, &replica->tiers, error, sizeof(error)), 0);
    assert_int_equal(state_open(replica->tiers, &replica->state), 0);
    assert_int_equal(uv_loop_init(&replica->loop.uv), 0);
    assert_int_equal(uv_async_init(&replica->loop.uv, &replica->loop.wake, NULL), 0);
    assert_int_equal(backend_open(replica->backend, &replica->loop.uv, replica->options.directory,
                                  replica->state, 0, 0, error, sizeof(error)),
                     0);
    raft_configuration_init(&configuration);
    assert_int_equal(raft_configuration_add(&configuration, 1, "a:1", RAFT_VOTER), 0);
    assert_int_equal(backend_configure(replica->backend, &configuration), 0);
    raft_configuration_close(&configuration);
    assert_int_equal(state_apply_empty(replica->state, 1), 0);
    replica->driver.log.first = replica->driver.applied = 1;
    assert_int_equal(history_feed_open(replica), 0);
    (void)history_feed_hurry(replica, UINT64_MAX); /* It gathers no entries */
    WAIT_UNTIL(history_asks(replica->history_feed->history) == 1);
    return 0;
}

static int teardown(void **state)
{
    struct fixture *fixture = *state;
    struct replica *replica = &fixture->replica;

    if (!fixture->is_stopped) {
        history_feed_stop(replica, 0);
    }
    history_feed_close(replica);
    backend_close(replica->backend);
    uv_close((uv_handle_t *)&replica->loop.wake, NULL);
    uv_run(&replica->loop.uv, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&replica->loop.uv), 0);
    state_close(replica->state);
    assert_int_equal(tiers_close(replica->tiers), 0);
    temp_folder_remove(fixture->folder);
    parts_free(replica);
    free(fixture);
    return 0;
}

/* The entry is read only once the driver has both stored it and seen it committed. */
static void expect_read_later(struct replica *replica)
{
    history_feed_turn(replica);
    assert_int_equal(history_asks(replica->history_feed->history), 1);
    replica->driver.committed_seen = replica->driver.raft.last_stored = 1;
    history_feed_turn(replica);
    WAIT_UNTIL(history_asks(replica->history_feed->history) == 2);
}

TEST_WITH(an_entry_that_was_replaced_in_memory_alone_is_not_read, setup, teardown)
{
    struct replica *replica = *test_state;

    replica->driver.committed_seen = 1;
    expect_read_later(replica);
}

TEST_WITH(after_a_start_an_entry_of_an_earlier_term_is_read_once_it_is_committed, setup, teardown)
{
    struct replica *replica = *test_state;

    replica->driver.raft.last_stored = 1;
    replica->driver.raft.current_term = 2;
    expect_read_later(replica);
}

/* The cache has another entry 1 than the files, and its bytes cannot be decoded. The cache then drops it. */
TEST_WITH(an_entry_in_memory_is_neither_read_back_nor_decoded_again, setup, teardown)
{
    struct replica *replica = *test_state;
    struct history *history = replica->history_feed->history;
    struct log_cache *cache = &replica->driver.log;
    const struct raft_entry entry = {.type = RAFT_COMMAND, .buf = {raft_calloc(1, 8192), 8192}};
    const struct outline outline = {.bytes = sizeof(outline)};
    const struct state_effects effects = {.outcome = "x", .outcome_bytes = 1, .outline = &outline};
    struct log_batch *batch = log_batch_new(entry.buf.base);
    struct history_status status;

    assert_int_equal(log_cache_reserve(cache, 1), 0);
    log_cache_push(cache, &entry, batch);
    replica->driver.committed_seen = replica->driver.raft.last_stored = 1;
    history_feed_applied(replica, 1, entry.buf.len, &effects);
    history_feed_turn(replica);
    log_cache_close(cache);
    log_cache_open(cache, 2);
    assert_int_equal(batch->references, 2);
    WAIT_UNTIL(history_asks(history) == 2);
    history_status(history, &status);
    assert_true(status.bytes > entry.buf.len);
    history_feed_turn(replica);
    assert_int_equal(batch->references, 1);
    log_batch_release(batch);
}

/* The loop's clock stands still, so that only their size ends the wait. */
TEST_WITH(entries_are_not_gathered_until_they_slow_writes, setup, teardown)
{
    struct replica *replica = *test_state;
    struct history_feed *feed = replica->history_feed;
    struct tiers_backlog backlog;

    tiers_backlog(replica->tiers, &backlog);
    replica->driver.committed_seen = replica->driver.raft.last_stored = 1;
    feed->urgent = 0;
    feed->waiting_bytes = backlog.bytes_max / 64;
    history_feed_turn(replica);
    assert_int_not_equal(feed->waits_ms, 0);
    feed->looked_ms = 0;
    feed->waiting_bytes = backlog.bytes_max / 4;
    history_feed_turn(replica);
    assert_int_equal(feed->waits_ms, 0);
    WAIT_UNTIL(history_asks(feed->history) == 2);
}

TEST_WITH(a_log_disk_that_hangs_lets_no_flush_overtake_the_history, setup, teardown)
{
    struct replica *replica = *test_state;
    const struct state_effects effects = {
        .outcome = "x", .outcome_bytes = 1, .outcome_needed = true};

    replica->driver.committed_seen = 1;
    history_feed_applied(replica, 1, 1, &effects);
    assert_false(history_feed_hurry(replica, 1));
    replica->history_feed->limited_ms -= 60000;
    assert_false(history_feed_hurry(replica, 1));
}

TEST_WITH(only_a_pile_of_large_outcomes_makes_the_next_entry_wait, setup, teardown)
{
    static const unsigned char outcome[HISTORY_FEED_LARGE_BYTES + 1];
    struct replica *replica = *test_state;
    struct state_effects effects = {
        .outcome = outcome, .outcome_bytes = sizeof(outcome) - 1, .outcome_needed = true};
    raft_index index = 1;

    history_feed_applied(replica, index++, 0, &effects);
    assert_false(history_feed_lags(replica));
    effects.outcome_bytes++;
    for (size_t bytes = 0; bytes <= HISTORY_FEED_PILE_BYTES; bytes += sizeof(outcome)) {
        assert_false(history_feed_is_busy(replica));
        history_feed_applied(replica, index++, 0, &effects);
        assert_true(history_feed_lags(replica));
    }
    assert_true(history_feed_is_busy(replica));
    replica->history_feed->large_ms -= 60000; /* The history never gets there */
    assert_false(history_feed_is_busy(replica));
    assert_false(history_feed_lags(replica));
}

static void *stop_run(void *context)
{
    struct fixture *fixture = context;

    history_feed_stop(&fixture->replica, WAIT_MS_MAX);
    fixture->is_stopped = true;
    return NULL;
}

static bool has_stopped_after_a_turn(struct fixture *fixture)
{
    history_feed_turn(&fixture->replica);
    return fixture->is_stopped;
}

/* The loop's time stands still, so the history is told the entry only because it stops. */
TEST_WITH(a_stop_stores_the_outcomes_that_hold_the_last_flush_back, setup, teardown)
{
    struct fixture *fixture = *test_state;
    struct replica *replica = &fixture->replica;
    const struct state_effects effects = {
        .outcome = "x", .outcome_bytes = 1, .outcome_needed = true};
    pthread_t thread;

    replica->history_feed->urgent = 0;
    replica->driver.committed_seen = replica->driver.raft.last_stored = 1;
    history_feed_begin(replica, 1);
    history_feed_applied(replica, 1, 1, &effects);
    assert_int_equal(pthread_create(&thread, NULL, stop_run, fixture), 0);
    WAIT_UNTIL(has_stopped_after_a_turn(fixture));
    assert_int_equal(pthread_join(thread, NULL), 0);
    assert_true(history_needs(replica->history_feed->history) == UINT64_MAX);
}

/* An entry that writes so many keys of 256 bytes. */
static void keys_write(struct replica *replica, raft_index index, size_t n)
{
    const struct state_effects effects = {.outcome = "x", .outcome_bytes = 1};

    history_feed_begin(replica, index);
    tiers_apply_begin(replica->tiers, index);
    for (size_t i = 0; i < n; i++) {
        const size_t key[32] = {i};
        assert_int_equal(tiers_put(replica->tiers, TIERS_SPACE_USER, key, sizeof(key), "", 0, 0, 0,
                                   tiers_revision_next(replica->tiers)),
                         0);
    }
    tiers_apply_end(replica->tiers);
    history_feed_applied(replica, index, 0, &effects);
}

TEST_WITH(many_replaced_versions_make_entries_wait_once, setup, teardown)
{
    enum { MANY = REPLACED_BYTES_MANY / 256 };
    struct replica *replica = *test_state;

    history_begin(replica->history_feed->history,
                  &(struct history_place){.index = 1, .revision = UINT32_MAX});
    keys_write(replica, 2, MANY);
    keys_write(replica, 3, 100);
    assert_false(history_feed_is_busy(replica));
    keys_write(replica, 4, MANY);
    assert_true(history_feed_is_busy(replica));
    replica->history_feed->large_ms -= 60000;
    keys_write(replica, 5, 100);
    assert_false(history_feed_is_busy(replica));
}
