/* The first stage of a write: a retry that may only fetch the result of an earlier try. */
#include "unit/cluster/replica/nodes_fixture.h"

static struct replica_operation *try_new(unsigned char number, bool only_repeats)
{
    const unsigned char id[COMMAND_REQUEST_BYTES] = {number};
    struct replica_operation *operation = replica_put_new(&(struct replica_put){"k", 1, "v", 1}, 1);

    assert_int_equal(replica_operation_id_add(operation, id, 0), 1);
    operation->only_repeats = only_repeats;
    return operation;
}

static int try_finish(struct node *node, unsigned char number, bool only_repeats)
{
    struct replica_operation *operation = try_new(number, only_repeats);
    const int status = submit(node, operation);

    replica_operation_free(operation);
    return status;
}

NODES_TEST(a_retry_gets_the_result_of_a_try_that_is_not_yet_committed)
{
    struct fixture *fixture = *test_state;
    struct node *follower = &fixture->nodes[1];
    struct replica_operation *tries[] = {try_new(1, false), try_new(1, true)};
    size_t n_returned = 0;

    fixture->nodes[0].election_timeout_ms = follower->election_timeout_ms = 60000;
    struct node *leader = node_lead(fixture, &fixture->nodes[0]);
    node_start(follower, false);
    assert_int_equal(join(leader, follower), 0);
    WAIT_UNTIL(try_finish(leader, 2, false) == 0);
    WAIT_UNTIL(try_finish(leader, 3, true) == REPLICA_DAMAGED);
    node_stop(follower);
    for (size_t i = 0; i < 2; i++) {
        tries[i]->reply = follower->reply;
        assert_int_equal(replica_submit(leader->replica, tries[i]), 0);
    }
    assert_int_equal(try_finish(leader, 3, true), REPLICA_DAMAGED);
    node_start(follower, false);
    while (n_returned < 2) {
        const struct inbox_item *item;
        WAIT_UNTIL((item = inbox_take(follower->reply)) != NULL);
        n_returned += item->next != NULL ? 2 : 1;
    }
    assert_int_equal(tries[0]->status, 0);
    assert_int_equal(tries[1]->status, 0);
    assert_int_equal(tries[1]->revision, tries[0]->revision);
    replica_operation_free(tries[0]);
    replica_operation_free(tries[1]);
}
