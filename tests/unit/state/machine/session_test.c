/* What the end of a session leaves in the state, and that it goes again. */
#include "state/machine/session.h"

#include "lib/temp_folder.h"
#include "lib/test.h"

#include "state/machine/lease.h"
#include "state/machine/txn.h"

#include <stdio.h>

#define NOW_MS 1000000

static struct store store;

static int set_up(void **state)
{
    static char cold[TEMP_FOLDER_PATH_BYTES + 8];
    char error_text[256];
    struct tiers_options options;
    temp_folder_set_up(state);
    snprintf(cold, sizeof(cold), "%s/cold", temp_folder);
    tiers_options_init(&options);
    options.warm_dir = temp_folder;
    options.cold_dir = cold;
    options.warm_map_bytes = 256 << 20;
    store = (struct store){.time_ms = NOW_MS};
    assert_int_equal(tiers_open(&options, &store.tiers, error_text, sizeof(error_text)), 0);
    tiers_apply_begin(store.tiers, 1);
    return 0;
}

static int tear_down(void **state)
{
    tiers_apply_end(store.tiers);
    assert_int_equal(tiers_close(store.tiers), 0);
    return temp_folder_tear_down(state);
}

static void key_write(enum command_op_type type, uint64_t lease)
{
    const struct command_op op = {
        .type = type, .key = "k", .key_len = 1, .value = "", .lease = lease};
    store_command(&store);
    assert_int_equal(txn_put(&store, &op), 0);
}

static int session_end(uint64_t id)
{
    struct state_lease lease;
    int status;
    store_command(&store);
    assert_int_equal(lease_end(&store, id, &lease, &status), 0);
    return status;
}

/* A session holds the key and ends. */
static void session_live(uint64_t id, uint64_t kind, uint64_t delay_ms)
{
    unsigned char key[COMMAND_ID_BYTES];
    struct state_lease lease;
    int status;
    command_id_encode(id, key);
    const struct command_op op = {.key = key,
                                  .flags = 1000,
                                  .expires_ms = COMMAND_LEASE_SESSION | kind |
                                                delay_ms << COMMAND_LEASE_DELAY_SHIFT};
    assert_int_equal(lease_set(&store, &op, &lease, &status), 0);
    key_write(COMMAND_OP_LOCK, id);
    assert_int_equal(session_end(id), 0);
}

static int row_count(void *context, const struct tiers_row *row)
{
    ++*(size_t *)context;
    return 0;
}

static size_t rows_left(void)
{
    size_t n = 0;
    assert_int_equal(tiers_scan(store.tiers, TIERS_SPACE_SYSTEM, "A", 1, "Z", 1, row_count, &n), 0);
    return n;
}

static bool is_delayed_at(uint64_t time_ms)
{
    bool delayed;
    store.time_ms = time_ms;
    assert_int_equal(session_is_delayed(&store, "k", 1, &delayed), 0);
    return delayed;
}

TEST_WITH(a_key_is_an_orphan_until_it_is_locked_written_or_deleted, set_up, tear_down)
{
    bool existed;
    session_live(1, COMMAND_LEASE_RELEASES, 0);
    assert_int_equal(session_end(1), STATE_MORE);
    session_live(2, COMMAND_LEASE_RELEASES, 0);
    assert_int_equal(session_end(1), STATE_NO_LEASE);
    key_write(COMMAND_OP_PUT, 0);
    assert_int_equal(rows_left(), 0);
    session_live(3, COMMAND_LEASE_RELEASES, 0);
    assert_int_equal(store_delete(&store, "k", 1, &existed), 0);
    assert_int_equal(rows_left(), 0);
}

TEST_WITH(a_delay_is_exact_and_goes_with_a_later_session, set_up, tear_down)
{
    session_live(1, COMMAND_LEASE_DELETES, 1500);
    assert_false(is_delayed_at(1)); /* One of the clocks is far off */
    assert_true(is_delayed_at(NOW_MS + 1499));
    assert_int_equal(session_delays_sweep(&store), 0);
    assert_true(is_delayed_at(NOW_MS + 1499));
    assert_false(is_delayed_at(NOW_MS + 1500));
    session_live(2, COMMAND_LEASE_DELETES, 0);
    assert_int_equal(rows_left(), 0);
}
