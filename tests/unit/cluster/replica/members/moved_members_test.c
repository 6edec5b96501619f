/* Members have other addresses than the member table says. */
#include "unit/cluster/replica/nodes_fixture.h"

HASTY_TEST(members_that_all_moved_elect_a_leader_once_they_have_met)
{
    struct fixture *fixture = *test_state;
    three_nodes(fixture);
    put_settled(fixture, "a", "1");
    wait_for_agreement(fixture);
    nodes_stop(fixture);
    for (int i = 0; i < VOTERS; i++) {
        struct node *node = &fixture->nodes[i];
        address_choose(node->raft_address);
        node_start(node, false);
    }
    usleep(5 * HASTY_TIMEOUT_MS * 1000); /* Nothing is to happen */
    for (int i = 0; i < VOTERS; i++) {
        assert_false(replica_is_leader(fixture->nodes[i].replica));
    }
    /* One that has met another is enough for both. */
    replica_member_met(fixture->nodes[0].replica, "node2", fixture->nodes[1].raft_address);
    wait_for_leader(fixture);
    for (int i = 0; i < VOTERS; i++) {
        join_settled(fixture, &fixture->nodes[i]);
    }
    put_settled(fixture, "a", "2");
    wait_for_agreement(fixture);
}

/* As after a swap, before the leader has told its new address. */
NODES_TEST(a_node_sends_no_client_to_its_own_address)
{
    struct fixture *fixture = *test_state;
    struct node *leader = &fixture->nodes[0], *node = &fixture->nodes[1];
    node_lead(fixture, leader);
    node_start(node, false);
    struct replica_join request = join_request(node);
    request.observer = true;
    WAIT_UNTIL(join_as(leader, &request) == 0);
    WAIT_UNTIL(strcmp(status_of(node).leader_http_address, leader->http_address) == 0);

    node_stop(node);
    node_stop(leader);
    memcpy(node->http_address, leader->http_address, sizeof(node->http_address));
    node_start(node, false);
    node_start(leader, false);
    struct replica_status status;
    WAIT_UNTIL((status = status_of(node)).leader_id != 0 && status.caught_up);
    assert_string_equal(status.leader_http_address, "");
}

NODES_TEST(a_leader_gets_an_address_that_another_member_gives_up_later)
{
    struct fixture *fixture = *test_state;
    struct node *leader = &fixture->nodes[0], *node = &fixture->nodes[1];
    node_lead(fixture, leader);
    node_start(node, false);
    struct replica_join request = join_request(node);
    request.observer = true;
    WAIT_UNTIL(join_as(leader, &request) == 0);

    node_stop(leader);
    memcpy(leader->http_address, node->http_address, sizeof(leader->http_address));
    node_start(leader, false);
    struct replica_join own = join_request(leader);
    int result;
    /* On a slow machine the other member may count as gone, and the leader has the address at once. */
    WAIT_UNTIL((result = join_as(leader, &own)) == REPLICA_CONFLICT || result == 0);
    address_choose(request.http_address);
    WAIT_UNTIL(join_as(leader, &request) == 0);
    WAIT_UNTIL(strcmp(status_of(leader).leader_http_address, leader->http_address) == 0);
}
