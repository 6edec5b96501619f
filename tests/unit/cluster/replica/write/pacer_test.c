/* Large deletes wait for the flush of earlier ones, and other writes do not. The tests hold an engine's
 * flushes back, and count the deletes that are applied meanwhile. */
#include "unit/cluster/replica/nodes_fixture.h"

#include "base/clock.h"
#include "base/cluster_version_table.h"
#include "cluster/replica/write/deletion.h"
#include "state/command/codec.h"
#include "tiers/backlog.h"

/* The fixture's engine has room for 4 MiB of unflushed writes. The tombstones of two folders reach the
 * debt limit, and those of all folders would fill that room twice. */
#define FOLDERS      12
#define FOLDER_KEYS  4000
#define DEBT_FOLDERS 2
#define MANY_KEYS    (DELETION_FEW_KEYS + 50)
#define FEW_KEYS     5
#define KEY_BYTES    16
#define PUTS         40
#define NEVER_MS     600000
#define LEASE        7
#define OTHER_LEASE  8
#define SHORT_TTL_MS ELECTION_TIMEOUT_MS

static void options_patient(struct replica_options *options)
{
    options->delete_wait_ms_max = NEVER_MS;
}

static void options_impatient(struct replica_options *options)
{
    options->delete_wait_ms_max = 50;
}

static void nodes_prepare(struct fixture *fixture, void (*adjust)(struct replica_options *options))
{
    for (size_t i = 0; i < NODES; i++) {
        fixture->nodes[i].options_adjust = adjust;
        fixture->nodes[i].election_timeout_ms = fixture->nodes[0].election_timeout_ms;
    }
}

static struct node *one_node(struct fixture *fixture,
                             void (*adjust)(struct replica_options *options))
{
    nodes_prepare(fixture, adjust);
    struct node *leader = node_lead(fixture, &fixture->nodes[0]);
    WAIT_UNTIL(status_of(leader).cluster_version == CLUSTER_VERSION_NOW);
    return leader;
}

static int finish(struct node *node, struct replica_operation *operation)
{
    assert_non_null(operation);
    const int status = submit(node, operation);
    replica_operation_free(operation);
    return status;
}

/* Writes the keys FOLDER/0 and so on, with the lease and the expiry of `like`. */
static void folder_put(struct node *node, char folder, size_t n, struct command_op like)
{
    static struct command_op ops[FOLDER_KEYS];
    static char keys[FOLDER_KEYS][KEY_BYTES];
    for (size_t i = 0; i < n; i++) {
        ops[i] = like;
        ops[i].type = COMMAND_OP_PUT;
        ops[i].key = keys[i];
        ops[i].key_len = (size_t)snprintf(keys[i], KEY_BYTES, "%c/%zu", folder, i);
    }
    assert_int_equal(finish(node, replica_command_new(COMMAND_TXN, ops, n)), 0);
}

static bool folder_exists(struct node *node, char folder)
{
    /* A guard on the key itself would have an expired key deleted. */
    const char key[] = {folder, '/', '0', '\0'};
    const struct command_op is_empty = {.type = COMMAND_OP_GUARD_RANGE,
                                        .key = key,
                                        .key_len = sizeof(key) - 1,
                                        .value = key,
                                        .value_len = sizeof(key)};
    return finish(node, replica_command_new(COMMAND_TXN, &is_empty, 1)) == REPLICA_REFUSED;
}

static struct replica_operation *folder_delete_new(char folder)
{
    const char end[] = {folder, '0'};
    const struct command_op op = {.type = COMMAND_OP_DELETE_RANGE,
                                  .key = &folder,
                                  .key_len = 1,
                                  .value = end,
                                  .value_len = sizeof(end)};
    return replica_command_new(COMMAND_TXN, &op, 1);
}

static void folders_put(struct node *leader)
{
    for (int i = 0; i < FOLDERS; i++) {
        folder_put(leader, (char)('A' + i), FOLDER_KEYS, (struct command_op){0});
    }
}

static void lease_grant(struct node *node, uint64_t id, uint64_t ttl_ms)
{
    unsigned char key[COMMAND_ID_BYTES];
    command_id_encode(id, key);
    const struct command_op op = {
        .type = COMMAND_OP_PUT, .key = key, .key_len = sizeof(key), .flags = ttl_ms};
    assert_int_equal(finish(node, replica_command_new(COMMAND_LEASE_SET, &op, 1)), 0);
}

static void flushes_hold(const struct node *node)
{
    assert_int_equal(tiers_flush(node->tiers), 0);
    tiers_flush_limit(node->tiers, 1);
}

static void flushes_resume(const struct node *node)
{
    tiers_flush_limit(node->tiers, UINT64_MAX);
}

/* The results of writes that may wait come to the inbox of a node that does not run. */
static void begin(struct fixture *fixture, struct node *node, struct replica_operation *operation)
{
    assert_non_null(operation);
    operation->reply = fixture->nodes[NODES - 1].reply;
    assert_int_equal(replica_submit(node->replica, operation), 0);
}

static void deletes_begin(struct fixture *fixture, struct node *leader, int first, int end)
{
    for (int i = first; i < end; i++) {
        begin(fixture, leader, folder_delete_new((char)('A' + i)));
    }
}

/* Returns how many writes of begin() have ended since the last call. */
static size_t ended_take(struct fixture *fixture, int status)
{
    size_t n = 0;
    for (struct inbox_item *item = inbox_take(fixture->nodes[NODES - 1].reply), *next; item != NULL;
         item = next, n++) {
        struct replica_operation *operation = (struct replica_operation *)item;
        next = item->next;
        assert_int_equal(operation->status, status);
        assert_true(operation->counts == NULL || operation->counts[0] == FOLDER_KEYS);
        replica_operation_free(operation);
    }
    return n;
}

static void expect_ended(struct fixture *fixture, size_t wanted)
{
    size_t n = 0;
    WAIT_UNTIL((n += ended_take(fixture, 0)) >= wanted);
    assert_int_equal(n, wanted);
}

/* Puts go on. None of the waiting writes ends, and the engine of `held` does not slow writes. */
static void expect_waiting(struct fixture *fixture, struct node *leader, const struct node *held)
{
    for (int i = 0; i < PUTS; i++) {
        struct tiers_backlog backlog;
        assert_int_equal(put(leader, "other", ""), 0);
        assert_int_equal(ended_take(fixture, 0), 0);
        tiers_backlog(held->tiers, &backlog);
        assert_true(backlog.bytes < backlog.bytes_max / 2);
    }
}

static void debt_fill(struct fixture *fixture, struct node *leader)
{
    flushes_hold(leader);
    deletes_begin(fixture, leader, 0, DEBT_FOLDERS);
    expect_ended(fixture, DEBT_FOLDERS);
}

/* Returns when a new lease with one key has expired. So the leader has looked at all earlier deadlines. */
static void one_key_expire(struct node *leader)
{
    lease_grant(leader, OTHER_LEASE, SHORT_TTL_MS);
    folder_put(leader, 'z', 1, (struct command_op){.lease = OTHER_LEASE});
    WAIT_UNTIL(!folder_exists(leader, 'z'));
}

NODES_TEST(large_deletes_wait_for_the_flush_and_puts_do_not)
{
    struct fixture *fixture = *test_state;
    struct node *leader = one_node(fixture, options_patient);
    folders_put(leader);
    flushes_hold(leader);
    deletes_begin(fixture, leader, 0, FOLDERS);
    expect_ended(fixture, DEBT_FOLDERS);
    expect_waiting(fixture, leader, leader);
    flushes_resume(leader);
    expect_ended(fixture, FOLDERS - DEBT_FOLDERS);
}

NODES_TEST(small_ranges_and_leases_pass_the_large_ones)
{
    struct fixture *fixture = *test_state;
    struct node *leader = one_node(fixture, options_patient);
    folders_put(leader);
    lease_grant(leader, LEASE, NEVER_MS);
    lease_grant(leader, OTHER_LEASE, NEVER_MS);
    folder_put(leader, 'a', FEW_KEYS, (struct command_op){0});
    folder_put(leader, 'b', FEW_KEYS, (struct command_op){.lease = LEASE});
    folder_put(leader, 'c', MANY_KEYS, (struct command_op){.lease = OTHER_LEASE});
    debt_fill(fixture, leader);

    begin(fixture, leader, replica_lease_end_new(OTHER_LEASE));
    assert_int_equal(finish(leader, folder_delete_new('a')), 0);
    assert_int_equal(finish(leader, replica_lease_end_new(LEASE)), 0);
    assert_false(folder_exists(leader, 'a') || folder_exists(leader, 'b'));
    expect_waiting(fixture, leader, leader);
    flushes_resume(leader);
    expect_ended(fixture, 1);
    assert_false(folder_exists(leader, 'c'));
}

static struct replica_operation *two_puts_new(const char *one, const char *other)
{
    const struct replica_put puts[] = {{one, strlen(one), "", 0}, {other, strlen(other), "", 0}};
    return replica_put_new(puts, 2);
}

NODES_TEST(no_write_passes_a_waiting_write_of_its_key)
{
    struct fixture *fixture = *test_state;
    struct node *leader = one_node(fixture, options_patient);
    for (int folder = 'A'; folder <= 'C'; folder++) {
        folder_put(leader, folder, FOLDER_KEYS, (struct command_op){0});
    }
    debt_fill(fixture, leader);
    begin(fixture, leader, folder_delete_new('C'));
    begin(fixture, leader, two_puts_new("C/0", "y/0"));
    begin(fixture, leader, replica_delete_new("y/0", 3));
    /* These keys lie around and between the waiting ones. */
    assert_int_equal(finish(leader, two_puts_new("A/0", "z/0")), 0);
    expect_waiting(fixture, leader, leader);
    flushes_resume(leader);
    expect_ended(fixture, 3);
    assert_true(folder_exists(leader, 'C'));
    assert_false(folder_exists(leader, 'y'));
}

NODES_TEST(a_waiting_write_is_dropped_if_its_client_has_gone)
{
    struct fixture *fixture = *test_state;
    struct node *leader = one_node(fixture, options_patient);
    for (int folder = 'A'; folder <= 'C'; folder++) {
        folder_put(leader, folder, FOLDER_KEYS, (struct command_op){0});
    }
    debt_fill(fixture, leader);
    struct replica_operation *write = folder_delete_new('C');
    begin(fixture, leader, write);
    expect_waiting(fixture, leader, leader);
    write->is_abandoned = true;
    flushes_resume(leader);
    WAIT_UNTIL(ended_take(fixture, REPLICA_UNKNOWN) == 1);
    assert_true(folder_exists(leader, 'C'));
}

NODES_TEST(many_expired_keys_wait_for_the_flush)
{
    struct fixture *fixture = *test_state;
    struct node *leader = one_node(fixture, options_patient);
    folders_put(leader);
    debt_fill(fixture, leader);
    folder_put(leader, 'a', MANY_KEYS, (struct command_op){.expires_ms = clock_wall_ms()});
    one_key_expire(leader);
    assert_true(folder_exists(leader, 'a'));
    flushes_resume(leader);
    WAIT_UNTIL(!folder_exists(leader, 'a'));
}

NODES_TEST(an_expiry_that_has_waited_spares_a_new_lease_with_its_id)
{
    struct fixture *fixture = *test_state;
    struct node *leader = one_node(fixture, options_patient);
    folders_put(leader);
    debt_fill(fixture, leader);
    lease_grant(leader, LEASE, SHORT_TTL_MS);
    folder_put(leader, 'a', MANY_KEYS, (struct command_op){.lease = LEASE});
    one_key_expire(leader);
    assert_true(folder_exists(leader, 'a'));

    /* Without its keys the lease is small, so a client can revoke it first. */
    folder_put(leader, 'a', MANY_KEYS, (struct command_op){0});
    assert_int_equal(finish(leader, replica_lease_end_new(LEASE)), 0);
    lease_grant(leader, LEASE, NEVER_MS);
    folder_put(leader, 'b', 1, (struct command_op){.lease = LEASE});
    /* These keys expire in the same list, behind the old lease. */
    folder_put(leader, 'c', MANY_KEYS, (struct command_op){.expires_ms = clock_wall_ms()});
    flushes_resume(leader);
    WAIT_UNTIL(!folder_exists(leader, 'c'));
    assert_true(folder_exists(leader, 'b'));
}

NODES_TEST(no_delete_waits_for_ever)
{
    struct fixture *fixture = *test_state;
    struct node *leader = one_node(fixture, options_impatient);
    folders_put(leader);
    debt_fill(fixture, leader);
    deletes_begin(fixture, leader, DEBT_FOLDERS, DEBT_FOLDERS + 1);
    expect_ended(fixture, 1);
    folder_put(leader, 'a', MANY_KEYS, (struct command_op){.expires_ms = clock_wall_ms()});
    WAIT_UNTIL(!folder_exists(leader, 'a'));
    flushes_resume(leader);
}

NODES_TEST(a_stop_returns_the_deletes_that_wait)
{
    struct fixture *fixture = *test_state;
    struct node *leader = one_node(fixture, options_patient);
    folders_put(leader);
    debt_fill(fixture, leader);
    deletes_begin(fixture, leader, DEBT_FOLDERS, FOLDERS);
    expect_waiting(fixture, leader, leader);
    node_stop(leader);
    assert_int_equal(ended_take(fixture, REPLICA_SHUTDOWN), FOLDERS - DEBT_FOLDERS);
}

NODES_TEST(large_deletes_wait_for_a_follower_that_the_majority_does_not_need)
{
    struct fixture *fixture = *test_state;
    fixture->nodes[0].election_timeout_ms = 10 * ELECTION_TIMEOUT_MS;
    nodes_prepare(fixture, options_patient);
    struct node *leader = three_nodes(fixture), *slow = a_follower(fixture, leader);
    WAIT_UNTIL(status_of(slow).cluster_version == CLUSTER_VERSION_NOW);
    folders_put(leader);
    wait_for_agreement(fixture);
    flushes_hold(slow);
    deletes_begin(fixture, leader, 0, FOLDERS);
    expect_ended(fixture, DEBT_FOLDERS);
    assert_int_equal(tiers_flush(leader->tiers), 0);
    expect_waiting(fixture, leader, slow);
    flushes_resume(slow);
    expect_ended(fixture, FOLDERS - DEBT_FOLDERS);
}
