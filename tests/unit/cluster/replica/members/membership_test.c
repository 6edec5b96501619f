/* Members leave, are replaced, move, and hand leadership over. */
#include "unit/cluster/replica/nodes_fixture.h"

#include "lib/relay.h"

static int replace_member(struct fixture *fixture, const char *name, const struct node *with)
{
    struct replica_change change = {.join = join_request(with)};

    snprintf(change.name, sizeof(change.name), "%s", name);
    return change_on_leader(fixture, REPLICA_REPLACE, &change);
}

/* Starts with an empty directory, as after the loss of its disk. */
static void restart_empty(struct node *node)
{
    node_stop(node);
    if (access(node->directory, F_OK) == 0) {
        temp_folder_remove(node->directory);
    }
    node_start(node, false);
}

NODES_TEST(a_removed_member_is_gone_and_the_others_go_on)
{
    struct fixture *fixture = *test_state;
    struct node *leader = three_nodes(fixture);
    struct node *leaving = a_follower(fixture, leader);

    assert_int_equal(remove_member(fixture, leaving->name, false, NULL), 0);
    assert_false(is_listed(leader, leaving->name));
    expect_voters(leader, 2);
    assert_int_equal(put(leader, "a", "1"), 0);
    node_stop(leaving);
    assert_int_equal(put(leader, "a", "2"), 0);
    assert_int_equal(read_index(leader), 0);
    assert_int_equal(remove_member(fixture, leaving->name, false, NULL), REPLICA_NO_MEMBER);
    wait_for_agreement(fixture);
}

NODES_TEST(a_member_that_does_not_answer_can_be_removed)
{
    struct fixture *fixture = *test_state;
    struct node *leader = three_nodes(fixture);
    struct node *leaving = a_follower(fixture, leader);

    node_stop(leaving);
    assert_int_equal(remove_member(fixture, leaving->name, false, NULL), 0);
    expect_voters(wait_for_leader(fixture), 2);
}

/* Whether the leader has noticed that a stopped peer no longer answers. */
static bool is_silent(const struct node *leader, const char *name)
{
    struct replica_status status = status_of(leader);

    for (size_t i = 0; i < status.n_members; i++) {
        if (strcmp(status.members[i].name, name) == 0) {
            return status.members[i].last_contact_ms > ELECTION_TIMEOUT_MS + 100;
        }
    }
    return false;
}

NODES_TEST(a_removal_that_would_lose_the_quorum_is_refused_unless_forced)
{
    struct fixture *fixture = *test_state;
    struct replica_change change;
    struct node *leader = three_nodes(fixture);
    struct node *dead = a_follower(fixture, leader);
    struct node *alive = other_voter(fixture, leader, dead);

    node_stop(dead);
    WAIT_UNTIL(is_silent(leader, dead->name));
    assert_int_equal(remove_member(fixture, alive->name, false, &change), REPLICA_CONFLICT);
    assert_non_null(strstr(change.detail, "force=true"));
    assert_non_null(strstr(change.detail, "2 voters, of which only 1 answer"));
    expect_voters(leader, 3);
    assert_int_equal(put(leader, "a", "1"), 0);
    assert_int_equal(remove_member(fixture, dead->name, false, NULL), 0);
    assert_int_equal(remove_member(fixture, alive->name, false, NULL), 0);
    expect_voters(wait_for_leader(fixture), 1);
    assert_int_equal(remove_member(fixture, wait_for_leader(fixture)->name, true, &change),
                     REPLICA_CONFLICT);
    assert_non_null(strstr(change.detail, "last voter"));
}

NODES_TEST(a_leader_that_is_removed_hands_over_first)
{
    struct fixture *fixture = *test_state;
    struct replica_change change = {0};
    struct node *leader = three_nodes(fixture);

    snprintf(change.name, sizeof(change.name), "%s", leader->name);
    assert_int_equal(change_as(leader, REPLICA_REMOVE, &change), REPLICA_NOT_LEADER);
    assert_int_equal(remove_member(fixture, leader->name, false, NULL), 0);
    struct node *next = wait_for_leader(fixture);
    assert_ptr_not_equal(next, leader);
    expect_voters(next, 2);
    assert_int_equal(put(next, "a", "1"), 0);
}

NODES_TEST(a_dead_member_is_replaced_in_one_request_that_may_be_repeated)
{
    struct fixture *fixture = *test_state;
    struct node *leader = three_nodes(fixture);
    struct node *dead = a_follower(fixture, leader), *fresh = &fixture->nodes[3];

    assert_int_equal(put(leader, "a", "1"), 0);
    node_stop(dead);
    node_start(fresh, false);
    assert_int_equal(replace_member(fixture, dead->name, fresh), 0);
    expect_voters(wait_for_leader(fixture), 3);
    assert_true(is_listed(leader, fresh->name));
    assert_false(is_listed(leader, dead->name));
    assert_int_equal(replace_member(fixture, dead->name, fresh), 0);
    expect_voters(wait_for_leader(fixture), 3);
    wait_for_agreement(fixture);
    /* And the new one counts: without any other it is half of what is left. */
    assert_int_equal(put(leader, "a", "2"), 0);
}

NODES_TEST(nothing_is_replaced_by_a_stranger_if_there_is_no_such_member)
{
    struct fixture *fixture = *test_state;
    three_nodes(fixture);
    struct node *fresh = &fixture->nodes[3];

    node_start(fresh, false);
    assert_int_equal(replace_member(fixture, "nobody", fresh), REPLICA_NO_MEMBER);
    expect_voters(wait_for_leader(fixture), 3);
}

NODES_TEST(a_node_that_lost_its_disk_replaces_itself)
{
    struct fixture *fixture = *test_state;
    struct node *leader = three_nodes(fixture);
    struct node *lost = a_follower(fixture, leader);

    assert_int_equal(put(leader, "a", "1"), 0);
    restart_empty(lost);
    assert_int_equal(join(leader, lost), REPLICA_CONFLICT);
    assert_int_equal(replace_member(fixture, lost->name, lost), 0);
    expect_voters(wait_for_leader(fixture), 3);
    wait_for_agreement(fixture);
    assert_int_equal(replace_member(fixture, lost->name, lost), 0);
    expect_voters(wait_for_leader(fixture), 3);
}

static char address_behind_relay[64];
static _Atomic bool writes_go_on;

static void listen_behind_relay(struct replica_options *options)
{
    options->raft_listen = address_behind_relay;
}

static void bytes_delay(void)
{
    poll(NULL, 0, 30);
}

static void *writes_run(void *leader)
{
    struct node writer = {.replica = ((struct node *)leader)->replica, .reply = inbox_new()};
    while (writes_go_on) {
        (void)put(&writer, "a", "1");
        poll(NULL, 0, 20);
    }
    inbox_free(writer.reply);
    return NULL;
}

/* While entries flow, commits and reads do without the distant voter. */
NODES_TEST(a_distant_member_counts_as_alive_under_steady_writes)
{
    struct fixture *fixture = *test_state;
    struct node *distant = &fixture->nodes[2], *second = &fixture->nodes[3];
    struct relay *relay = relay_start(distant->raft_address);
    memcpy(address_behind_relay, distant->raft_address, sizeof(address_behind_relay));
    snprintf(distant->raft_address, sizeof(distant->raft_address), "%s", relay_address(relay));
    distant->options_adjust = listen_behind_relay;
    struct node *leader = three_nodes(fixture);
    node_start(second, false);
    relay_precede(relay, bytes_delay);

    pthread_t writer;
    put_settled(fixture, "a", "0");
    writes_go_on = true;
    assert_int_equal(pthread_create(&writer, NULL, writes_run, leader), 0);
    const int result = replace_member(fixture, distant->name, second);
    writes_go_on = false;
    pthread_join(writer, NULL);
    nodes_stop(fixture);
    relay_stop(relay);
    assert_int_equal(result, REPLICA_CONFLICT);
}

/* A second machine that was given no --node-id, say. */
NODES_TEST(a_living_member_keeps_its_name_and_its_place)
{
    struct fixture *fixture = *test_state;
    struct node *second = &fixture->nodes[3];
    struct node *leader = three_nodes(fixture);
    struct node *living[] = {leader, a_follower(fixture, leader)};

    for (int i = 0; i < 2; i++) {
        struct replica_change change = {0};
        snprintf(second->name, sizeof(second->name), "%s", living[i]->name);
        restart_empty(second);
        change.join = join_request(second);
        assert_int_equal(change_as(leader, REPLICA_JOIN, &change), REPLICA_CONFLICT);
        assert_non_null(strstr(change.detail, "is alive at 127.0.0.1:"));
        assert_non_null(strstr(change.detail, "--node-id"));
        snprintf(change.name, sizeof(change.name), "%s", second->name);
        assert_int_equal(change_as(leader, REPLICA_REPLACE, &change), REPLICA_CONFLICT);
        assert_non_null(strstr(change.detail, "is alive at 127.0.0.1:"));
        snprintf(second->name, sizeof(second->name), "node4");
        restart_empty(second);
        change.join = join_request(second);
        assert_int_equal(change_as(leader, REPLICA_REPLACE, &change), REPLICA_CONFLICT);
        assert_non_null(strstr(change.detail, "force=true"));
    }
    expect_voters(leader, 3);
    assert_int_equal(put(leader, "a", "1"), 0);
    struct replica_change forced = {.force = true, .join = join_request(second)};
    snprintf(forced.name, sizeof(forced.name), "%s", living[1]->name);
    assert_int_equal(change_on_leader(fixture, REPLICA_REPLACE, &forced), 0);
    assert_false(is_listed(wait_for_leader(fixture), living[1]->name));
    expect_voters(wait_for_leader(fixture), 3);
}

/* Each of its joins lasts an election timeout, and the next one may have come by then. */
NODES_TEST(the_join_of_an_emptied_node_does_not_block_its_leaving)
{
    struct fixture *fixture = *test_state;
    struct node *leader = three_nodes(fixture);
    struct node *emptied = a_follower(fixture, leader);
    restart_empty(emptied);
    struct replica_change joining = {.join = join_request(emptied)};
    struct replica_change leaving = {.join = joining.join, .is_own = true};
    struct replica_operation *refused = replica_change_new(REPLICA_JOIN, &joining);

    refused->reply = emptied->reply;
    assert_int_equal(replica_submit(leader->replica, refused), 0);
    leaving.join.incarnation = 0;
    snprintf(leaving.name, sizeof(leaving.name), "%s", emptied->name);
    const int result = change_on_leader(fixture, REPLICA_REMOVE, &leaving);
    WAIT_UNTIL(inbox_take(emptied->reply) != NULL);
    assert_int_equal(refused->status, REPLICA_CONFLICT);
    replica_operation_free(refused);
    assert_int_equal(result, 0);
    expect_voters(wait_for_leader(fixture), 2);
}

NODES_TEST(a_change_that_was_begun_and_lost_has_an_unknown_outcome)
{
    struct fixture *fixture = *test_state;
    struct replica_change change = {.force = true};
    struct node *leader = three_nodes(fixture);
    struct node *leaving = a_follower(fixture, leader);

    for (int i = 0; i < VOTERS; i++) {
        if (&fixture->nodes[i] != leader) {
            node_stop(&fixture->nodes[i]);
        }
    }
    snprintf(change.name, sizeof(change.name), "%s", leaving->name);
    assert_int_equal(change_as(leader, REPLICA_REMOVE, &change), REPLICA_UNKNOWN);
    assert_int_equal(change_as(leader, REPLICA_REMOVE, &change), REPLICA_NO_LEADER);
}

NODES_TEST(leadership_is_handed_to_the_voter_that_is_named)
{
    struct fixture *fixture = *test_state;
    three_nodes(fixture);
    for (int round = 0; round < 4; round++) {
        struct replica_change change = {0};
        struct node *leader = wait_for_leader(fixture);
        struct node *next = a_follower(fixture, leader);

        snprintf(change.name, sizeof(change.name), "%s", next->name);
        assert_int_equal(change_as(leader, REPLICA_TRANSFER, &change), 0);
        assert_ptr_equal(wait_for_leader(fixture), next);
        assert_int_equal(put(next, "a", "1"), 0);
    }
    struct replica_change nobody = {.name = "nobody"};
    assert_int_equal(change_as(wait_for_leader(fixture), REPLICA_TRANSFER, &nobody),
                     REPLICA_NO_MEMBER);
}

NODES_TEST(a_single_voter_has_nobody_to_hand_over_to)
{
    struct fixture *fixture = *test_state;
    struct replica_change change = {0};
    struct node *leader = node_lead(fixture, &fixture->nodes[0]);

    assert_int_equal(change_as(leader, REPLICA_TRANSFER, &change), REPLICA_CONFLICT);
    assert_false(replica_hand_over(leader->replica));
    assert_int_equal(put(leader, "a", "1"), 0);
}

/* Writes that were under way while leadership went to another are done or sent there: none is left
 * with an unknown outcome, and none waits for an election timeout. */
NODES_TEST(writes_that_wait_during_a_handover_are_sent_to_the_new_leader)
{
    enum { WRITES = 64 };
    struct fixture *fixture = *test_state;
    struct replica_operation *operations[WRITES];
    size_t done = 0, redirected = 0;
    struct node *leader = three_nodes(fixture);
    struct replica_change change = {0};
    struct replica_operation *transfer = replica_change_new(REPLICA_TRANSFER, &change);
    size_t returned = 0;

    for (int i = 0; i < WRITES; i++) {
        struct replica_put one = {"k", 1, "v", 1};
        operations[i] = replica_put_new(&one, 1);
        assert_non_null(operations[i]);
        operations[i]->reply = leader->reply;
        if (i == WRITES / 2) {
            transfer->reply = leader->reply;
            assert_int_equal(replica_submit(leader->replica, transfer), 0);
        }
        assert_int_equal(replica_submit(leader->replica, operations[i]), 0);
    }
    while (returned < WRITES + 1) {
        struct pollfd readable = {.fd = inbox_fd(leader->reply), .events = POLLIN};
        assert_int_equal(poll(&readable, 1, WAIT_MS_MAX), 1);
        for (struct inbox_item *item = inbox_take(leader->reply); item != NULL; item = item->next) {
            returned++;
        }
    }
    assert_int_equal(transfer->status, 0);
    replica_operation_free(transfer);
    for (int i = 0; i < WRITES; i++) {
        done += operations[i]->status == 0;
        redirected += operations[i]->status == REPLICA_NOT_LEADER;
        replica_operation_free(operations[i]);
    }
    assert_int_equal(done + redirected, WRITES);
    assert_ptr_not_equal(wait_for_leader(fixture), leader);
}

NODES_TEST(a_member_that_moved_is_found_at_its_new_address)
{
    struct fixture *fixture = *test_state;
    struct node *leader = three_nodes(fixture);
    struct node *moved = a_follower(fixture, leader);

    node_stop(moved);
    assert_int_equal(put(leader, "a", "1"), 0);
    address_choose(moved->raft_address);
    node_start(moved, false);
    assert_false(status_of(moved).registered);
    assert_int_equal(join(wait_for_leader(fixture), moved), 0);
    wait_for_agreement(fixture);
    WAIT_UNTIL(status_of(moved).registered);
    /* It counts again. */
    node_stop(a_follower(fixture, moved) == wait_for_leader(fixture) ? &fixture->nodes[0]
                                                                     : a_follower(fixture, moved));
    assert_int_equal(put(wait_for_leader(fixture), "a", "2"), 0);
}

NODES_TEST(a_leader_that_moved_says_so_itself)
{
    struct fixture *fixture = *test_state;
    struct node *node = &fixture->nodes[0];
    node_lead(fixture, node);
    node_stop(node);
    address_choose(node->raft_address);
    address_choose(node->http_address);
    node_lead(fixture, node);
    WAIT_UNTIL(status_of(node).registered);
    struct replica_status status = status_of(node);
    assert_string_equal(status.members[0].raft_address, node->raft_address);
    assert_string_equal(status.members[0].version, TIERKV_VERSION);
    node_start(&fixture->nodes[1], false);
    assert_int_equal(join(node, &fixture->nodes[1]), 0);
    wait_for_agreement(fixture);
}
