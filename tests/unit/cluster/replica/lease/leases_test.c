/* Leases, locks, and keys that end by themselves, on real replicas. tests/sim has them beside crashes,
 * pauses and changes of the leader. */
#include "unit/cluster/replica/nodes_fixture.h"

#include "base/clock.h"
#include "state/command/codec.h"

#include <time.h>

#define TTL_MS      3000
#define KEY_TTL_MS  600
#define LOCK_TTL_MS 4000
/* A lease ends that much later at most: a turn of the housekeeping, and a commit. */
#define LATE_MS 5000

/* A node that leads alone, and knows leases. */
static struct node *leader_start(struct fixture *fixture)
{
    return node_lead(fixture, &fixture->nodes[0]);
}

static int command(struct node *node, enum command_type type, const struct command_op *ops,
                   size_t n)
{
    struct replica_operation *operation = replica_command_new(type, ops, n);
    assert_non_null(operation);
    int status = submit(node, operation);
    replica_operation_free(operation);
    return status;
}

/* Until the cluster knows that its members know the command. */
static void lease_set(struct node *node, uint64_t lease, uint64_t ttl_ms)
{
    unsigned char id[COMMAND_ID_BYTES];
    command_id_encode(lease, id);
    struct command_op op = {
        .type = COMMAND_OP_PUT, .key = id, .key_len = sizeof(id), .flags = ttl_ms};
    assert_int_equal(command(node, COMMAND_LEASE_SET, &op, 1), 0);
}

static void put_leased(struct node *node, const char *key, uint64_t lease)
{
    struct command_op op = {
        .type = COMMAND_OP_PUT, .key = key, .key_len = strlen(key), .lease = lease};
    assert_int_equal(command(node, COMMAND_TXN, &op, 1), 0);
}

static int lease_renew(struct node *node, uint64_t lease)
{
    struct replica_operation *operation = replica_lease_new(REPLICA_LEASE_RENEW, lease);
    int status = submit(node, operation);
    replica_operation_free(operation);
    return status;
}

/* The store's revision, once the key is absent. */
static uint64_t revision_without(struct node *node, const char *key)
{
    struct tiers_reader *reader = NULL;
    const struct tiers_record *record = NULL;
    struct tiers_position position;
    assert_int_equal(tiers_reader_open(node->tiers, &reader), 0);
    while (tiers_reader_get_wait(reader, TIERS_SPACE_USER, key, strlen(key), &record) == 0) {
        tiers_record_release(record);
        poll(NULL, 0, 1);
    }
    tiers_reader_close(reader);
    assert_int_equal(read_index(node),
                     0); /* Readers see a change before its entry is applied whole */
    tiers_position_applied(node->tiers, &position);
    return position.revision;
}

static bool has_key(struct node *node, const char *key)
{
    struct tiers_reader *reader = NULL;
    const struct tiers_record *record = NULL;
    assert_int_equal(tiers_reader_open(node->tiers, &reader), 0);
    int status = tiers_reader_get_wait(reader, TIERS_SPACE_USER, key, strlen(key), &record);
    if (status == 0) {
        tiers_record_release(record);
    }
    tiers_reader_close(reader);
    return status == 0;
}

static uint64_t revision_of(struct node *node)
{
    struct tiers_position position;
    tiers_position_applied(node->tiers, &position);
    return position.revision;
}

NODES_TEST(a_lease_lasts_while_it_is_renewed_and_then_ends_with_its_keys)
{
    struct node *node = leader_start(*test_state);
    lease_set(node, 77, TTL_MS);
    put_leased(node, "a", 77);
    put_leased(node, "b", 77);
    put_leased(node, "c", 0);
    for (int i = 0; i < 25; i++) {
        poll(NULL, 0, TTL_MS / 20);
        assert_int_equal(lease_renew(node, 77), 0);
    }
    assert_true(has_key(node, "a") && has_key(node, "b"));
    uint64_t revision = revision_of(node);
    uint64_t renewed_ms = clock_now_ms();
    assert_int_equal(lease_renew(node, 77), 0);
    assert_int_equal(revision_without(node, "a"), revision + 1);
    assert_in_range(clock_now_ms() - renewed_ms, TTL_MS, wait_bound_ms(TTL_MS + LATE_MS));
    assert_false(has_key(node, "b"));
    assert_true(has_key(node, "c"));
    assert_int_equal(lease_renew(node, 77), REPLICA_NO_LEASE);
}

NODES_TEST(a_lease_tells_its_time_and_its_keys)
{
    struct node *node = leader_start(*test_state);
    lease_set(node, 5, 60000);
    put_leased(node, "a", 5);
    put_leased(node, "bc", 5);
    struct replica_operation *operation = replica_lease_new(REPLICA_LEASE_GET, 5);
    assert_int_equal(submit(node, operation), 0);
    const struct replica_lease *lease = operation->lease;
    assert_int_equal(lease->ttl_ms, 60000);
    assert_in_range(lease->left_ms, 1, 60000);
    assert_int_equal(lease->n_keys, 2);
    assert_int_equal(lease->keys[0].len + lease->keys[1].len, 3);
    assert_false(lease->more_keys);
    replica_operation_free(operation);
    operation = replica_lease_new(REPLICA_LEASE_GET, 6);
    assert_int_equal(submit(node, operation), REPLICA_NO_LEASE);
    replica_operation_free(operation);
}

/* More than one command may end. */
NODES_TEST(a_lease_with_very_many_keys_ends_all_of_them)
{
    struct node *node = leader_start(*test_state);
    static char keys[COMMAND_OPS_MAX][16];
    static struct command_op ops[COMMAND_OPS_MAX];
    size_t n = 0;
    lease_set(node, 9, 60000);
    while (n <= COMMAND_RANGE_KEYS_MAX) {
        for (size_t i = 0; i < COMMAND_OPS_MAX; i++) {
            int len = snprintf(keys[i], sizeof(keys[i]), "%zu", n++);
            ops[i] = (struct command_op){
                .type = COMMAND_OP_PUT, .key = keys[i], .key_len = (size_t)len, .lease = 9};
        }
        assert_int_equal(command(node, COMMAND_TXN, ops, COMMAND_OPS_MAX), 0);
    }
    unsigned char id[COMMAND_ID_BYTES];
    command_id_encode(9, id);
    struct command_op end = {.type = COMMAND_OP_DELETE, .key = id, .key_len = sizeof(id)};
    assert_int_equal(command(node, COMMAND_LEASE_END, &end, 1), 0);
    assert_int_equal(lease_renew(node, 9), REPLICA_NO_LEASE);
    WAIT_UNTIL(command(node, COMMAND_LEASE_END, &end, 1) == REPLICA_NO_LEASE);
    for (size_t i = 0; i < n; i += 1000) {
        int len = snprintf(keys[0], sizeof(keys[0]), "%zu", i);
        assert_true(len > 0 && !has_key(node, keys[0]));
    }
}

/* An entry takes only some of them: see state/machine/store.h. */
NODES_TEST(many_transactions_with_ranges_at_once_are_all_carried_out)
{
    enum { N = 1000 };
    static struct replica_operation *operations[N];
    struct node *node = leader_start(*test_state);
    lease_set(node, 1, 60000);
    for (size_t i = 0; i < N; i++) {
        /* Each has a range of its own, because the writes that wait for one key are limited. */
        char first[8], last[8];
        snprintf(first, sizeof(first), "%04zu/a", i);
        snprintf(last, sizeof(last), "%04zu/z", i);
        const struct command_op ops[] = {{.type = COMMAND_OP_DELETE_RANGE,
                                          .key = first,
                                          .key_len = 6,
                                          .value = last,
                                          .value_len = 6},
                                         {.type = COMMAND_OP_PUT, .key = last, .key_len = 6}};
        operations[i] = replica_command_new(COMMAND_TXN, ops, 2);
        operations[i]->reply = node->reply;
    }
    const uint64_t before = revision_without(node, "b");
    for (size_t i = 0; i < N; i++) {
        assert_int_equal(replica_submit(node->replica, operations[i]), 0);
    }
    for (size_t n = 0; n < N;) {
        assert_int_equal(
            poll(&(struct pollfd){.fd = inbox_fd(node->reply), .events = POLLIN}, 1, WAIT_MS_MAX),
            1);
        for (struct inbox_item *item = inbox_take(node->reply); item != NULL; item = item->next) {
            n++;
        }
    }
    assert_int_equal(revision_without(node, "a"), before + N);
    for (size_t i = 0; i < N; i++) {
        size_t in_same_entry = 0;
        for (size_t k = 0; k < N; k++) {
            in_same_entry += operations[k]->index == operations[i]->index;
        }
        assert_in_range(in_same_entry, 1, 128);
        assert_int_equal(operations[i]->status, 0);
    }
    for (size_t i = 0; i < N; i++) {
        replica_operation_free(operations[i]);
    }
}

static uint64_t wall_clock_ms(void)
{
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

static void put_expiring(struct node *node, const char *key, uint64_t expires_ms)
{
    struct command_op op = {
        .type = COMMAND_OP_PUT, .key = key, .key_len = strlen(key), .expires_ms = expires_ms};
    assert_int_equal(command(node, COMMAND_TXN, &op, 1), 0);
}

NODES_TEST(keys_end_at_their_time_unless_they_are_written_again)
{
    struct node *node = leader_start(*test_state);
    lease_set(node, 1, 60000);
    uint64_t end_ms = wall_clock_ms() + KEY_TTL_MS;
    put_expiring(node, "late", end_ms + 60000);
    put_expiring(node, "a", end_ms);
    put_expiring(node, "b", end_ms);
    put_expiring(node, "again", end_ms);
    put_expiring(node, "again", 0);
    (void)revision_without(node, "a");
    assert_true(wall_clock_ms() >= end_ms);
    (void)revision_without(node, "b");
    assert_true(has_key(node, "late") && has_key(node, "again"));
}

/* ---- Locks ---- */

static struct replica_operation *lock_new(struct node *node, uint64_t lease, uint64_t wait_ms)
{
    struct command_op op = {.type = COMMAND_OP_LOCK,
                            .options = COMMAND_LOCK_ENDS,
                            .key = "lock",
                            .key_len = 4,
                            .lease = lease};
    struct replica_operation *operation = replica_command_new(COMMAND_TXN, &op, 1);
    assert_non_null(operation);
    operation->wait_ms = wait_ms;
    operation->reply = node->reply;
    operation->owner = (void *)(uintptr_t)lease;
    return operation;
}

/* Operations that have returned together with an earlier one. */
static struct inbox_item *returned_later;

/* The next operation that returns. */
static struct replica_operation *returned(struct node *node)
{
    struct pollfd readable = {.fd = inbox_fd(node->reply), .events = POLLIN};
    struct inbox_item *item = returned_later;
    while (item == NULL && (item = inbox_take(node->reply)) == NULL) {
        assert_int_equal(poll(&readable, 1, WAIT_MS_MAX), 1);
    }
    returned_later = item->next;
    return (struct replica_operation *)item;
}

static void assert_returned(struct node *node, uint64_t lease, int status)
{
    struct replica_operation *operation = returned(node);
    assert_int_equal((uintptr_t)operation->owner, lease);
    assert_int_equal(operation->status, status);
    replica_operation_free(operation);
}

static void lease_end(struct node *node, uint64_t lease)
{
    struct replica_operation *operation = replica_lease_end_new(lease);
    operation->reply = node->reply;
    operation->owner = (void *)(uintptr_t)(1000 + lease);
    assert_int_equal(replica_submit(node->replica, operation), 0);
}

NODES_TEST(those_who_wait_for_a_lock_get_it_in_order)
{
    struct node *node = leader_start(*test_state);
    for (uint64_t lease = 1; lease <= 6; lease++) {
        lease_set(node, lease, LOCK_TTL_MS);
    }
    struct replica_operation *first = lock_new(node, 1, 0);
    assert_int_equal(submit(node, first), 0);
    replica_operation_free(first);
    struct replica_operation *refused = lock_new(node, 2, 0);
    assert_int_equal(submit(node, refused), REPLICA_REFUSED);
    replica_operation_free(refused);
    for (uint64_t lease = 2; lease <= 5; lease++) {
        assert_int_equal(replica_submit(node->replica, lock_new(node, lease, WAIT_MS_MAX)), 0);
    }
    struct replica_operation *brief = lock_new(node, 6, 50);
    assert_int_equal(replica_submit(node->replica, brief), 0);
    assert_returned(node, 6, REPLICA_REFUSED);
    assert_null(returned_later);
    /* Who waits does not lose its lease. The holder must renew its own. */
    for (uint64_t end_ms = clock_now_ms() + LOCK_TTL_MS + 500; clock_now_ms() < end_ms;) {
        poll(NULL, 0, LOCK_TTL_MS / 10);
        struct replica_operation *renewal = replica_lease_new(REPLICA_LEASE_RENEW, 1);
        assert_int_equal(submit(node, renewal), 0);
        replica_operation_free(renewal);
    }
    assert_int_equal(put(node, "another", "1"), 0); /* Nobody waits for this key */
    /* The third gives up. */
    lease_end(node, 3);
    assert_returned(node, 1003, 0);
    assert_returned(node, 3, REPLICA_NO_LEASE);
    lease_end(node, 1);
    assert_returned(node, 1001, 0);
    assert_returned(node, 2, 0);
    /* Nobody renews the lease of the second. */
    assert_returned(node, 4, 0);
    lease_end(node, 4);
    assert_returned(node, 1004, 0);
    assert_returned(node, 5, 0);
    assert_null(returned_later);
}
