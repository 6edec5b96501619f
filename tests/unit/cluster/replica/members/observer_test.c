/* Observers join, come back, lose their disk, get a vote and lose it. */
#include "unit/cluster/replica/nodes_fixture.h"

static int observe(struct fixture *fixture, struct node *node, struct replica_change *ret_change)
{
    struct replica_change change = {.join = join_request(node)};

    change.join.observer = true;
    int rv = change_on_leader(fixture, REPLICA_JOIN, &change);
    if (ret_change != NULL) {
        *ret_change = change;
    }
    return rv;
}

static int role_set(struct fixture *fixture, enum replica_operation_type type, const char *name,
                    struct replica_change *ret_change)
{
    struct replica_change change = {0};

    snprintf(change.name, sizeof(change.name), "%s", name);
    int rv = change_on_leader(fixture, type, &change);
    if (ret_change != NULL) {
        *ret_change = change;
    }
    return rv;
}

static void expect_members(const struct node *at, size_t voters, size_t observers)
{
    struct replica_status status = status_of(at);

    for (size_t i = 0; i < status.n_members; i++) {
        voters -= status.members[i].role == REPLICA_MEMBER_VOTER;
        observers -= status.members[i].role == REPLICA_MEMBER_OBSERVER;
    }
    assert_int_equal(voters, 0);
    assert_int_equal(observers, 0);
}

static bool is_ready(const struct node *node)
{
    struct replica_status status = status_of(node);

    for (enum replica_obstacle obstacle = 0; obstacle < REPLICA_OBSTACLES_N; obstacle++) {
        if (replica_is_held_up(&status, obstacle)) {
            return false;
        }
    }
    return true;
}

static void expect_observer(const struct node *node)
{
    WAIT_UNTIL(is_ready(node));
    assert_int_equal(status_of(node).role, REPLICA_OBSERVER);
    WAIT_UNTIL(status_of(node).registered);
}

NODES_TEST(an_observer_has_all_data_and_no_vote)
{
    struct fixture *fixture = *test_state;
    struct node *leader = three_nodes(fixture), *observer = &fixture->nodes[3];

    assert_int_equal(put(leader, "a", "1"), 0);
    node_start(observer, false);
    assert_int_equal(observe(fixture, observer, NULL), 0);
    expect_observer(observer);
    expect_members(leader, 3, 1);
    wait_for_agreement(fixture);
    assert_int_equal(put(observer, "a", "2"), REPLICA_NOT_LEADER);
    /* Two of four nodes are a majority: the observer does not count. */
    node_stop(observer);
    node_stop(a_follower(fixture, leader));
    put_settled(fixture, "a", "3");
}

NODES_TEST(an_observer_stays_one_over_restarts_leaders_and_new_addresses)
{
    struct fixture *fixture = *test_state;
    struct node *leader = three_nodes(fixture), *observer = &fixture->nodes[3];
    struct replica_change change = {0};

    node_start(observer, false);
    assert_int_equal(observe(fixture, observer, NULL), 0);
    node_stop(observer);
    put_settled(fixture, "a", "1");
    address_choose(observer->raft_address);
    node_start(observer, false);
    /* Tells its address without the wish to be an observer, as if the setting was gone. */
    change.join = join_request(observer);
    assert_int_equal(change_on_leader(fixture, REPLICA_JOIN, &change), 0);
    expect_observer(observer);
    assert_int_equal(role_set(fixture, REPLICA_TRANSFER, a_follower(fixture, leader)->name, NULL),
                     0);
    put_settled(fixture, "a", "2");
    wait_for_agreement(fixture);
    expect_observer(observer);
    expect_members(wait_for_leader(fixture), 3, 1);
}

NODES_TEST(an_observer_gets_the_state_when_the_log_is_too_short)
{
    struct fixture *fixture = *test_state;
    static char value[65536];
    struct node *leader = three_nodes(fixture), *observer = &fixture->nodes[3];

    random_text(1, value, sizeof(value));
    for (int i = 0; i < 64; i++) {
        char key[16];
        snprintf(key, sizeof(key), "k%d", i);
        put_settled(fixture, key, value);
    }
    WAIT_UNTIL(status_of(wait_for_leader(fixture)).first_log_index > 1);
    node_start(observer, false);
    assert_int_equal(observe(fixture, observer, NULL), 0);
    WAIT_UNTIL(observer->state_received);
    node_stop(observer);
    node_start(observer, false);
    expect_observer(observer);
    wait_for_agreement(fixture);
    expect_members(leader, 3, 1);
}

NODES_TEST(an_observer_that_lost_its_disk_joins_again)
{
    struct fixture *fixture = *test_state;
    struct node *leader = three_nodes(fixture), *observer = &fixture->nodes[3];

    node_start(observer, false);
    assert_int_equal(observe(fixture, observer, NULL), 0);
    put_settled(fixture, "a", "1");
    wait_for_agreement(fixture);
    node_stop(observer);
    temp_folder_remove(observer->directory);
    node_start(observer, false);
    WAIT_UNTIL(observe(fixture, observer, NULL) == 0);
    expect_observer(observer);
    put_settled(fixture, "a", "2");
    wait_for_agreement(fixture);
    expect_members(leader, 3, 1);
}

NODES_TEST(an_observer_gets_a_vote_and_loses_it)
{
    struct fixture *fixture = *test_state;
    struct node *leader = three_nodes(fixture), *observer = &fixture->nodes[3];
    struct replica_change change;

    assert_int_equal(role_set(fixture, REPLICA_PROMOTE, "nobody", &change), REPLICA_NO_MEMBER);
    assert_int_equal(role_set(fixture, REPLICA_DEMOTE, "nobody", &change), REPLICA_NO_MEMBER);
    node_start(observer, false);
    assert_int_equal(observe(fixture, observer, NULL), 0);
    for (int i = 0; i < 2; i++) {
        assert_int_equal(role_set(fixture, REPLICA_PROMOTE, observer->name, &change), 0);
        expect_voters(wait_for_leader(fixture), 4);
    }
    assert_int_equal(role_set(fixture, REPLICA_TRANSFER, observer->name, NULL), 0);
    /* It leads, and hands over first. */
    for (int i = 0; i < 2; i++) {
        assert_int_equal(role_set(fixture, REPLICA_DEMOTE, observer->name, &change), 0);
        expect_members(wait_for_leader(fixture), 3, 1);
    }
    WAIT_UNTIL(status_of(observer).role == REPLICA_OBSERVER); /* The leader knows it first */
    expect_observer(observer);
    assert_int_equal(remove_member(fixture, observer->name, false, NULL), 0);
    expect_voters(wait_for_leader(fixture), 3);
    put_settled(fixture, "a", "1");
    (void)leader;
}

NODES_TEST(an_observer_forgets_a_silent_leader)
{
    struct fixture *fixture = *test_state;
    struct node *observer = &fixture->nodes[3];

    three_nodes(fixture);
    node_start(observer, false);
    assert_int_equal(observe(fixture, observer, NULL), 0);
    expect_observer(observer);
    for (int i = 0; i < VOTERS; i++) {
        node_stop(&fixture->nodes[i]);
    }
    WAIT_UNTIL(status_of(observer).leader_id == 0);
    assert_false(is_ready(observer));
    assert_int_equal(put(observer, "a", "1"), REPLICA_NO_LEADER);
    for (int i = 0; i < VOTERS; i++) {
        node_start(&fixture->nodes[i], false);
    }
    expect_observer(observer);
}

NODES_TEST(no_vote_is_taken_that_the_majority_needs)
{
    struct fixture *fixture = *test_state;
    struct node *leader = node_lead(fixture, &fixture->nodes[0]);
    struct replica_change change;

    WAIT_UNTIL(status_of(leader).registered);
    assert_int_equal(role_set(fixture, REPLICA_DEMOTE, leader->name, &change), REPLICA_CONFLICT);
    assert_non_null(strstr(change.detail, "last voter"));
    expect_voters(leader, 1);
}

NODES_TEST(a_replaced_observer_is_followed_by_an_observer)
{
    struct fixture *fixture = *test_state;
    struct node *leader = three_nodes(fixture), *old = &fixture->nodes[3];
    struct node *fresh = &fixture->nodes[4];
    struct replica_change change = {0};

    node_start(old, false);
    assert_int_equal(observe(fixture, old, NULL), 0);
    node_start(fresh, false);
    change.join = join_request(fresh);
    change.force = true;
    snprintf(change.name, sizeof(change.name), "%s", old->name);
    assert_int_equal(change_on_leader(fixture, REPLICA_REPLACE, &change), 0);
    expect_members(leader, 3, 1);
    assert_false(is_listed(leader, old->name));
    expect_observer(fresh);
}
