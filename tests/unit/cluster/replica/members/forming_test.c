/* A new cluster takes writes once its quorum is a majority of the voters that it is meant to have. */
#include "unit/cluster/replica/nodes_fixture.h"

static struct node *found(struct fixture *fixture, unsigned initial_voters)
{
    fixture->nodes[0].initial_voters = initial_voters;
    struct node *founder = node_lead(fixture, &fixture->nodes[0]);
    return founder;
}

static void voter_add(struct fixture *fixture, struct node *node)
{
    node_start(node, false);
    struct replica_change change = {.join = join_request(node)};
    assert_int_equal(change_on_leader(fixture, REPLICA_JOIN, &change), 0);
}

static void expect_refusal(struct fixture *fixture, size_t n_voters)
{
    struct node *leader = wait_for_leader(fixture);
    expect_voters(leader, n_voters);
    assert_int_equal(put(leader, "a", "1"), REPLICA_FORMING);
}

NODES_TEST(a_list_of_one_waits_for_nobody)
{
    assert_int_equal(put(found(*test_state, 1), "a", "1"), 0);
}

NODES_TEST(a_list_of_five_needs_four_voters_whoever_leads)
{
    struct fixture *fixture = *test_state;
    struct replica_change transfer = {.name = "node2"};

    found(fixture, 5);
    for (size_t n = 1; n < 3; n++) {
        expect_refusal(fixture, n);
        voter_add(fixture, &fixture->nodes[n]);
    }
    assert_int_equal(change_on_leader(fixture, REPLICA_TRANSFER, &transfer), 0);
    expect_refusal(fixture, 3);
    voter_add(fixture, &fixture->nodes[3]);
    put_settled(fixture, "a", "1");
}

NODES_TEST(a_cluster_that_has_formed_may_shrink)
{
    struct fixture *fixture = *test_state;
    struct node *founder = found(fixture, 2);

    expect_refusal(fixture, 1);
    voter_add(fixture, &fixture->nodes[1]);
    assert_int_equal(remove_member(fixture, "node2", false, NULL), 0);
    nodes_stop(fixture);
    assert_int_equal(put(node_lead(fixture, founder), "a", "1"), 0);
}

NODES_TEST(a_restart_keeps_the_wait_and_force_new_cluster_ends_it)
{
    struct fixture *fixture = *test_state;
    struct node *founder = found(fixture, 3);

    node_stop(founder);
    node_start(founder, false);
    expect_refusal(fixture, 1);
    node_stop(founder);
    founder->force_new_cluster = true;
    node_start(founder, false);
    put_settled(fixture, "a", "1");
}

NODES_TEST(a_cluster_that_began_without_a_list_ignores_one)
{
    node_stop(found(*test_state, 0));
    assert_int_equal(put(found(*test_state, 3), "a", "1"), 0);
}
