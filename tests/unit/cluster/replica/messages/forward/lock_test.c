/* A write that waits for a lock, at a node that passes it on to the leader. */
#include "unit/cluster/replica/nodes_fixture.h"

#include "state/command/codec.h"

#include <unistd.h>

#define WAIT_FOR_LOCK_MS 30000

static int lease_set(struct node *leader, uint64_t id)
{
    unsigned char key[COMMAND_ID_BYTES];
    command_id_encode(id, key);
    const struct command_op op = {
        .type = COMMAND_OP_PUT, .key = key, .key_len = sizeof(key), .flags = 600000};
    struct replica_operation *operation = replica_command_new(COMMAND_LEASE_SET, &op, 1);
    int status = submit(leader, operation);
    replica_operation_free(operation);
    return status;
}

static int lock(struct node *node, enum command_op_type type, uint64_t lease, uint64_t wait_ms)
{
    const struct command_op op = {.type = type, .key = "l", .key_len = 1, .lease = lease};
    struct replica_operation *operation = replica_command_new(COMMAND_TXN, &op, 1);
    assert_non_null(operation);
    operation->wait_ms = wait_ms;
    operation->forward = true;
    int status = submit(node, operation);
    replica_operation_free(operation);
    return status;
}

struct waiter {
    struct node *node;
    int status;
};

static void *wait_for_lock(void *argument)
{
    struct waiter *waiter = argument;
    waiter->status = lock(waiter->node, COMMAND_OP_LOCK, 2, WAIT_FOR_LOCK_MS);
    return NULL;
}

NODES_TEST(who_waits_at_a_follower_gets_the_lock)
{
    struct fixture *fixture = *test_state;
    struct node *leader = three_nodes(fixture);
    struct waiter waiter = {.node = a_follower(fixture, leader)};
    pthread_t thread;

    WAIT_UNTIL(lease_set(leader, 1) == 0);
    assert_int_equal(lease_set(leader, 2), 0);
    assert_int_equal(lock(leader, COMMAND_OP_LOCK, 1, 0), 0);
    assert_int_equal(pthread_create(&thread, NULL, wait_for_lock, &waiter), 0);
    usleep(200000); /* It comes while the lock is held, or else it tests less */
    assert_int_equal(lock(leader, COMMAND_OP_UNLOCK, 1, 0), 0);
    pthread_join(thread, NULL);
    assert_int_equal(waiter.status, 0);
}

static struct replica_operation *wait_begin(struct node *node, struct inbox *reply, uint64_t lease,
                                            uint64_t waited_ms)
{
    const struct command_op op = {
        .type = COMMAND_OP_LOCK, .key = "l", .key_len = 1, .lease = lease};
    struct replica_operation *operation = replica_command_new(COMMAND_TXN, &op, 1);
    operation->wait_ms = WAIT_MS_MAX;
    operation->waited_ms = waited_ms;
    operation->forward = true;
    operation->reply = reply;
    assert_int_equal(replica_submit(node->replica, operation), 0);
    return operation;
}

NODES_TEST(who_has_waited_before_gets_its_place_back)
{
    struct fixture *fixture = *test_state;
    struct node *leader = three_nodes(fixture), *follower = a_follower(fixture, leader);
    WAIT_UNTIL(lease_set(leader, 1) == 0);
    for (uint64_t lease = 2; lease <= 4; lease++) {
        assert_int_equal(lease_set(leader, lease), 0);
    }
    assert_int_equal(lock(leader, COMMAND_OP_LOCK, 1, 0), 0);
    struct replica_operation *by_lease[5];
    by_lease[4] = wait_begin(follower, leader->reply, 4, 0);
    by_lease[2] = wait_begin(follower, leader->reply, 2, 7200000);
    by_lease[3] = wait_begin(follower, leader->reply, 3, 3600000);
    /* It follows them through the log, so that all three wait afterwards. */
    assert_int_equal(lock(follower, COMMAND_OP_LOCK, 1, 0), 0);
    for (uint64_t lease = 2; lease <= 4; lease++) {
        assert_int_equal(lock(follower, COMMAND_OP_UNLOCK, lease - 1, 0), 0);
        struct inbox_item *item;
        WAIT_UNTIL((item = inbox_take(leader->reply)) != NULL);
        assert_ptr_equal(item, by_lease[lease]);
        assert_int_equal(by_lease[lease]->status, 0);
        replica_operation_free(by_lease[lease]);
    }
}
