/* A contender's keys wait for it at the leader. The tests play the contender, one command at a time. */
#include "unit/cluster/replica/nodes_fixture.h"

#define KEY(text) .key = (text), .key_len = sizeof(text) - 1

static const struct command_op put_k = {.type = COMMAND_OP_PUT, KEY("k")};

static struct replica_operation *operation_of(const struct command_op *ops, size_t n,
                                              uint64_t contender)
{
    struct replica_operation *operation = replica_command_new(COMMAND_TXN, ops, n);

    assert_non_null(operation);
    operation->contender = contender;
    operation->forward = true;
    return operation;
}

/* Puts k if it has that version. */
static struct replica_operation *attempt_new(uint64_t contender, uint64_t version)
{
    const struct command_op ops[] = {{.type = COMMAND_OP_GUARD,
                                      .options = COMMAND_GUARD(COMMAND_VERSION, COMMAND_EQUAL),
                                      KEY("k"),
                                      .flags = version},
                                     put_k};

    return operation_of(ops, 2, contender);
}

static int finish(struct node *node, struct replica_operation *operation)
{
    const int status = submit(node, operation);

    replica_operation_free(operation);
    return status;
}

/* Its result comes to the inbox of a node that does not run. A write of another key overtakes it, if it waits. */
static struct replica_operation *begin(struct fixture *fixture, struct node *node,
                                       struct replica_operation *operation)
{
    operation->reply = fixture->nodes[NODES - 1].reply;
    assert_int_equal(replica_submit(node->replica, operation), 0);
    assert_int_equal(put(node, "other", ""), 0);
    return operation;
}

static void expect_end(struct fixture *fixture, struct replica_operation *operation, int status)
{
    struct inbox_item *item;

    WAIT_UNTIL((item = inbox_take(fixture->nodes[NODES - 1].reply)) != NULL);
    assert_ptr_equal(item, operation);
    assert_null(item->next);
    assert_int_equal(operation->status, status);
    replica_operation_free(operation);
}

/* Returns the leader. The version of k is 1. */
static struct node *nodes_start(struct fixture *fixture, size_t n, uint32_t election_timeout_ms)
{
    fixture->nodes[0].election_timeout_ms = fixture->nodes[1].election_timeout_ms =
        election_timeout_ms;
    struct node *leader = node_lead(fixture, &fixture->nodes[0]);
    if (n > 1) {
        node_start(&fixture->nodes[1], false);
        assert_int_equal(join(leader, &fixture->nodes[1]), 0);
    }
    WAIT_UNTIL(finish(&fixture->nodes[n - 1], attempt_new(0, 0)) == 0);
    return leader;
}

NODES_TEST(writes_of_its_keys_wait_for_a_contender_at_a_follower)
{
    struct fixture *fixture = *test_state;
    struct node *leader = nodes_start(fixture, 2, 60000), *follower = &fixture->nodes[1];
    const struct command_op changes[] = {
        put_k, {.type = COMMAND_OP_DELETE_RANGE, KEY("j"), .value = "l", .value_len = 1}};

    for (uint64_t i = 0; i < 2; i++) {
        assert_int_equal(finish(follower, attempt_new(7 + i, 0)), REPLICA_REFUSED);
        struct replica_operation *rival = begin(fixture, leader, operation_of(&changes[i], 1, 0));
        assert_int_equal(finish(follower, attempt_new(7 + i, 0)), REPLICA_REFUSED);
        assert_int_equal(finish(follower, attempt_new(7 + i, 1 + 2 * i)), 0);
        expect_end(fixture, rival, 0);
    }
}

NODES_TEST(contenders_and_other_writes_keep_their_order)
{
    struct fixture *fixture = *test_state;
    struct node *leader = nodes_start(fixture, 1, 60000);
    const struct command_op only_guard = {.type = COMMAND_OP_GUARD, KEY("k")};

    assert_int_equal(finish(leader, attempt_new(7, 0)), REPLICA_REFUSED);
    struct replica_operation *plain = begin(fixture, leader, operation_of(&put_k, 1, 0));
    assert_int_equal(finish(leader, operation_of(&only_guard, 1, 8)), REPLICA_REFUSED);
    assert_int_equal(finish(leader, attempt_new(7, 1)), 0);
    expect_end(fixture, plain, 0); /* It came before contender 8 */

    assert_int_equal(finish(leader, operation_of(&only_guard, 1, 9)), REPLICA_REFUSED);
    struct replica_operation *last = begin(fixture, leader, attempt_new(9, 4));
    assert_int_equal(finish(leader, attempt_new(8, 3)), 0);
    expect_end(fixture, last, 0);
}

NODES_TEST(a_contender_that_never_returns_loses_its_keys)
{
    struct node *leader = nodes_start(*test_state, 1, 300);

    assert_int_equal(finish(leader, attempt_new(7, 0)), REPLICA_REFUSED);
    assert_int_equal(put(leader, "k", ""), 0);
}

NODES_TEST(a_stop_returns_the_writes_that_wait)
{
    struct fixture *fixture = *test_state;
    struct node *leader = nodes_start(fixture, 1, 60000);

    assert_int_equal(finish(leader, attempt_new(7, 0)), REPLICA_REFUSED);
    struct replica_operation *rival = operation_of(&put_k, 1, 0);
    rival->forward = false;
    (void)begin(fixture, leader, rival);
    node_stop(leader);
    expect_end(fixture, rival, REPLICA_SHUTDOWN);
}
