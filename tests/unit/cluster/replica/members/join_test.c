/* Joins that do not get on, and what waits for them. */
#include "unit/cluster/replica/nodes_fixture.h"

/* A join whose answer is not waited for. */
struct pending_join {
    struct replica_change change;
    struct replica_operation *operation;
    struct inbox *reply;
};

static void join_begin(struct node *leader, enum replica_operation_type type,
                       struct pending_join *join)
{
    join->operation = replica_change_new(type, &join->change);
    join->reply = inbox_new();
    assert_non_null(join->operation);
    assert_non_null(join->reply);
    join->operation->reply = join->reply;
    assert_int_equal(replica_submit(leader->replica, join->operation), 0);
}

static int join_end(struct pending_join *join)
{
    struct pollfd readable = {.fd = inbox_fd(join->reply), .events = POLLIN};

    assert_int_equal(poll(&readable, 1, WAIT_MS_MAX), 1);
    assert_ptr_equal(inbox_take(join->reply), join->operation);
    int status = join->operation->status;
    replica_operation_free(join->operation);
    inbox_free(join->reply);
    return status;
}

/* Whoever waited for it would be behind it. */
static void expect_pending(const struct pending_join *join)
{
    assert_null(inbox_take(join->reply));
}

NODES_TEST(a_joiner_that_cannot_be_reached_holds_up_nobody)
{
    struct fixture *fixture = *test_state;
    struct pending_join join = {.change.join = {.name = "nowhere", .incarnation = 1}};
    struct node *leader = three_nodes(fixture);
    struct replica_join *request = &join.change.join;

    address_choose(request->http_address);
    address_choose(request->raft_address);
    join_begin(leader, REPLICA_JOIN, &join);
    WAIT_UNTIL(is_listed(leader, "nowhere"));
    assert_int_equal(remove_member(fixture, a_follower(fixture, leader)->name, false, NULL), 0);
    expect_pending(&join);
    assert_int_equal(remove_member(fixture, "nowhere", false, NULL), 0);
    assert_int_equal(join_end(&join), REPLICA_CONFLICT);
    assert_string_equal(join.change.detail, "the member nowhere is being removed");
    assert_false(is_listed(leader, "nowhere"));
    expect_voters(leader, 2);
}

/* The second voter is part of every majority. Its log in memory, which is full at 2 MiB, would
 * slow all writes until it is flushed. */
NODES_TEST(a_joiner_gets_no_vote_while_it_would_slow_writes)
{
    static char value[65536];
    struct fixture *fixture = *test_state;
    struct node *leader = &fixture->nodes[0], *fresh = &fixture->nodes[1];

    leader->log_cache_bytes = 64 << 20;
    leader->election_timeout_ms = HASTY_TIMEOUT_MS;
    node_lead(fixture, leader);
    for (uint64_t i = 0; i < 48; i++) {
        random_text(i, value, sizeof(value));
        put_settled(fixture, "key", value);
    }
    node_start(fresh, false);
    tiers_flush_limit(fresh->tiers, 1);
    struct pending_join join = {.change.join = join_request(fresh)};
    join_begin(leader, REPLICA_JOIN, &join);
    /* Each of these writes ends a catch-up, after which the joiner could get its vote. */
    for (int i = 0; i < 3; i++) {
        put_settled(fixture, "small", "1");
        WAIT_UNTIL(status_of(fresh).last_log_index == status_of(leader).last_log_index);
    }
    expect_pending(&join);
    const struct replica_status status = status_of(leader);
    assert_int_equal(status.n_members, 2);
    assert_int_not_equal(status.members[0].role, status.members[1].role);

    tiers_flush_limit(fresh->tiers, UINT64_MAX);
    assert_int_equal(join_end(&join), 0);
    expect_voters(leader, 2);
}

/* The log no longer reaches back to the beginning. */
static void outgrow_the_log(struct fixture *fixture)
{
    static char value[65536];

    random_text(1, value, sizeof(value));
    for (int i = 0; i < 64; i++) {
        char key[16];
        snprintf(key, sizeof(key), "k%d", i);
        put_settled(fixture, key, value);
    }
    WAIT_UNTIL(status_of(wait_for_leader(fixture)).first_log_index > 1);
}

/* Begins a join for which the state is transferred, which takes more than a minute. */
static void slow_join_begin(struct fixture *fixture, struct node *leader, struct node *fresh,
                            struct pending_join *join)
{
    outgrow_the_log(fixture);
    node_start(fresh, false);
    join->change.join = join_request(fresh);
    join_begin(leader, REPLICA_JOIN, join);
    WAIT_UNTIL(fresh->begun == 1);
}

static void slow_transfers(struct fixture *fixture)
{
    for (int i = 0; i < VOTERS; i++) {
        fixture->nodes[i].transfer_bytes_per_second_max = 50000;
    }
}

NODES_TEST(a_removal_does_not_wait_for_a_joiner_that_catches_up)
{
    struct fixture *fixture = *test_state;
    struct pending_join join = {0};
    slow_transfers(fixture);
    struct node *leader = three_nodes(fixture), *fresh = &fixture->nodes[3];

    slow_join_begin(fixture, leader, fresh, &join);
    assert_int_equal(remove_member(fixture, a_follower(fixture, leader)->name, false, NULL), 0);
    expect_pending(&join);
    assert_true(is_listed(leader, fresh->name));
    assert_int_equal(remove_member(fixture, fresh->name, false, NULL), 0);
    assert_int_equal(join_end(&join), REPLICA_CONFLICT);
    expect_voters(leader, 2);
}

NODES_TEST(a_join_does_not_wait_for_another_that_does_not_get_on)
{
    struct fixture *fixture = *test_state;
    struct pending_join join = {0};
    slow_transfers(fixture);
    struct node *leader = three_nodes(fixture), *fresh = &fixture->nodes[3];
    struct replica_join changed = join_request(a_follower(fixture, leader));

    slow_join_begin(fixture, leader, fresh, &join);
    snprintf(changed.version, sizeof(changed.version), "99.0.0");
    assert_int_equal(join_as(leader, &changed), 0);
    expect_pending(&join);
    assert_int_equal(remove_member(fixture, fresh->name, false, NULL), 0);
    assert_int_equal(join_end(&join), REPLICA_CONFLICT);
}

/* As one does who gives a new machine the old one's addresses, and the node another name. */
NODES_TEST(a_member_is_replaced_at_its_own_addresses_once_it_is_silent)
{
    struct fixture *fixture = *test_state;
    struct pending_join replacement = {0};
    struct node *leader = three_nodes(fixture), *fresh = &fixture->nodes[3];
    struct node *old = a_follower(fixture, leader);
    struct replica_join *request = &replacement.change.join;

    memcpy(fresh->raft_address, old->raft_address, sizeof(fresh->raft_address));
    memcpy(fresh->http_address, old->http_address, sizeof(fresh->http_address));
    snprintf(request->name, sizeof(request->name), "%s", fresh->name);
    snprintf(request->http_address, sizeof(request->http_address), "%s", fresh->http_address);
    snprintf(request->raft_address, sizeof(request->raft_address), "%s", fresh->raft_address);
    snprintf(replacement.change.name, sizeof(replacement.change.name), "%s", old->name);
    assert_int_equal(put(leader, "a", "1"), 0);
    join_begin(leader, REPLICA_REPLACE, &replacement);
    for (int i = 0; i < 20; i++) {
        assert_int_equal(put(leader, "a", "2"), 0);
    }
    assert_int_equal(status_of(leader).n_members, 3);
    assert_true(is_listed(leader, old->name));
    node_stop(old);
    node_start(fresh, false);
    assert_int_equal(join_end(&replacement), 0);
    assert_true(is_listed(leader, fresh->name));
    assert_false(is_listed(leader, old->name));
    expect_voters(leader, 3);
    wait_for_agreement(fixture);
}

NODES_TEST(a_member_that_answers_keeps_its_addresses)
{
    struct fixture *fixture = *test_state;
    struct pending_join joins[3] = {0};
    struct node *leader = three_nodes(fixture), *follower = a_follower(fixture, leader);
    struct node *other = other_voter(fixture, leader, follower);

    joins[0].change.join = join_request(other);
    memcpy(joins[0].change.join.http_address, leader->http_address, sizeof(leader->http_address));
    for (size_t i = 1; i < 3; i++) {
        struct replica_join *request = &joins[i].change.join;
        snprintf(request->name, sizeof(request->name), "typo%zu", i);
        address_choose(request->http_address);
        address_choose(request->raft_address);
    }
    memcpy(joins[1].change.join.http_address, follower->http_address,
           sizeof(follower->http_address));
    memcpy(joins[2].change.join.raft_address, follower->raft_address,
           sizeof(follower->raft_address));
    for (size_t i = 0; i < 3; i++) {
        join_begin(leader, REPLICA_JOIN, &joins[i]);
    }
    for (size_t i = 0; i < 3; i++) {
        assert_int_equal(join_end(&joins[i]), REPLICA_CONFLICT);
        assert_non_null(strstr(joins[i].change.detail, i == 0 ? leader->name : follower->name));
    }
    expect_voters(leader, 3);
}
