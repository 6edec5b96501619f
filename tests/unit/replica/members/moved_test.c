/* All members have new addresses at once. */
#include "unit/replica/nodes_fixture.h"

static void members_that_all_moved_elect_a_leader_once_they_have_met(void **state)
{
    struct fixture *fixture = *state;
    three_nodes(fixture);
    put_settled(fixture, "a", "1");
    wait_for_agreement(fixture);
    nodes_stop(fixture);
    for (int i = 0; i < VOTERS; i++) {
        struct node *node = &fixture->nodes[i];
        address_choose(node->raft_address);
        node_start(node, false);
    }
    usleep(5 * ELECTION_TIMEOUT_MS * 1000); /* Nothing is to happen */
    for (int i = 0; i < VOTERS; i++) {
        assert_false(replica_is_leader(fixture->nodes[i].replica));
    }
    /* One that has met another is enough for both. */
    replica_member_met(fixture->nodes[0].replica, "node2", fixture->nodes[1].raft_address);
    wait_for_leader(fixture);
    for (int i = 0; i < VOTERS; i++) {
        struct replica_change change = {.join = join_request(&fixture->nodes[i])};
        assert_int_equal(change_on_leader(fixture, REPLICA_JOIN, &change), 0);
    }
    put_settled(fixture, "a", "2");
    wait_for_agreement(fixture);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(members_that_all_moved_elect_a_leader_once_they_have_met),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
