/* Nodes pass on what they are asked to the leader, and lose nothing and do nothing twice. */
#include "state/command/codec.h"
#include "state/grants/change.h"
#include "state/machine/store.h"
#include "state/rules/change.h"
#include "unit/cluster/replica/messages/forward/stored_version.h"

#define KEY "counter"

static int ask(struct node *node, struct replica_operation *operation)
{
    assert_non_null(operation);
    operation->forward = true;
    return submit(node, operation);
}

static int put_anywhere(struct node *node, const char *key, const char *value)
{
    struct replica_put one = {key, strlen(key), value, strlen(value)};
    struct replica_operation *operation = replica_put_new(&one, 1);
    int status = ask(node, operation);
    replica_operation_free(operation);
    return status;
}

static int read_anywhere(struct node *node)
{
    struct replica_operation *operation = replica_read_index_new();
    int status = ask(node, operation);
    replica_operation_free(operation);
    return status;
}

/* Adds the node as an observer, so that it never leads. */
static void observe(struct fixture *fixture, struct node *node)
{
    node_start(node, false);
    struct replica_change change = {.join = join_request(node)};
    change.join.observer = true;
    WAIT_UNTIL(change_on_leader(fixture, REPLICA_JOIN, &change) == 0);
}

static uint64_t version_of(const struct node *node, const char *key)
{
    return stored_version(node, TIERS_SPACE_USER, key, strlen(key));
}

NODES_TEST(whoever_wrote_through_a_node_finds_the_write_there)
{
    struct fixture *fixture = *test_state;
    struct node *leader = three_nodes(fixture), *follower = a_follower(fixture, leader);

    WAIT_UNTIL(read_anywhere(follower) == 0);
    for (uint64_t i = 1; i <= 100; i++) {
        struct tiers_position applied;
        assert_int_equal(put_anywhere(follower, KEY, "x"), 0);
        tiers_position_applied(follower->tiers, &applied);
        assert_true(applied.revision >= i);
    }
    wait_for_agreement(fixture);
    assert_int_equal(version_of(follower, KEY), 100);
}

NODES_TEST(a_read_through_a_node_sees_all_earlier_writes)
{
    struct fixture *fixture = *test_state;
    struct node *leader = three_nodes(fixture), *follower = a_follower(fixture, leader);

    WAIT_UNTIL(read_anywhere(follower) == 0);
    for (int i = 0; i < 100; i++) {
        struct tiers_position written, read;
        assert_int_equal(put(leader, KEY, "x"), 0);
        tiers_position_applied(leader->tiers, &written);
        assert_int_equal(read_anywhere(follower), 0);
        tiers_position_applied(follower->tiers, &read);
        assert_true(read.index >= written.index);
    }
}

HASTY_TEST(a_removed_node_refuses_at_once_until_it_is_added_again)
{
    struct fixture *fixture = *test_state;
    struct node *leader = three_nodes(fixture), *removed = a_follower(fixture, leader);

    WAIT_UNTIL(read_anywhere(removed) == 0);
    assert_int_equal(remove_member(fixture, removed->name, false, NULL), 0);
    WAIT_UNTIL(replica_is_leaving(removed->replica));
    assert_int_equal(put_anywhere(removed, KEY, "x"), REPLICA_NO_LEADER);
    assert_int_equal(read_anywhere(removed), REPLICA_NO_LEADER);

    join_settled(fixture, removed);
    WAIT_UNTIL(read_anywhere(removed) == 0);
    assert_int_equal(put_anywhere(removed, KEY, "y"), 0);
    wait_for_agreement(fixture);
    assert_int_equal(version_of(removed, KEY), 1);
}

HASTY_TEST(without_a_leader_a_question_ends)
{
    struct fixture *fixture = *test_state;
    struct node *leader = three_nodes(fixture), *alone = a_follower(fixture, leader);

    WAIT_UNTIL(read_anywhere(alone) == 0);
    node_stop(leader);
    node_stop(other_voter(fixture, leader, alone));
    int status = put_anywhere(alone, KEY, "x");
    assert_true(status == REPLICA_NO_LEADER || status == REPLICA_UNKNOWN);
}

static int ask_allowed_by(struct node *node, struct replica_operation *operation, uint64_t version)
{
    operation->allowed_by = version + 1;
    int status = ask(node, operation);
    replica_operation_free(operation);
    return status;
}

NODES_TEST(outdated_rights_or_rules_neither_read_nor_write_through_the_leader)
{
    struct fixture *fixture = *test_state;
    struct node *leader = three_nodes(fixture), *follower = a_follower(fixture, leader);
    const struct replica_put one = {KEY, strlen(KEY), "x", 1};
    const struct grants_change change = {.verb = GRANTS_USER_SET, .name = "ann"};

    WAIT_UNTIL(ask_allowed_by(follower, replica_grant_new(&change), 0) == 0);
    WAIT_UNTIL(ask_allowed_by(follower, replica_read_index_new(), 0) == REPLICA_BUSY);
    assert_int_equal(ask_allowed_by(follower, replica_put_new(&one, 1), 0), REPLICA_BUSY);
    assert_int_equal(version_of(leader, KEY), 0);
    assert_int_equal(ask_allowed_by(follower, replica_put_new(&one, 1), 1), 0);

    struct rules_change rule = {.name = "all"};
    void *row = rule_row_encode(&(struct rule){.is_secret = true}, &rule.row_bytes);
    rule.row = row;
    WAIT_UNTIL(ask_allowed_by(follower, replica_rule_new(&rule), 1) == 0);
    free(row);
    WAIT_UNTIL(ask_allowed_by(follower, replica_put_new(&one, 1), 1) == REPLICA_BUSY);
    WAIT_UNTIL(ask_allowed_by(follower, replica_put_new(&one, 1), 2) == 0);
}

/* Writes with a client's id, or without one. Whether the node then has a row of that table for the entry. */
static bool write_leaves_row(struct node *node, const char *id, enum store_row table)
{
    const struct command_op ops[] = {
        {.type = COMMAND_OP_REQUEST, .key = id, .key_len = COMMAND_REQUEST_BYTES},
        {.type = COMMAND_OP_PUT, .key = KEY, .key_len = strlen(KEY), .value = "x", .value_len = 1}};
    struct replica_operation *operation =
        replica_command_new(COMMAND_TXN, ops + (id == NULL), 1 + (id != NULL));
    unsigned char key[1 + COMMAND_ID_BYTES] = {(unsigned char)table};
    const int status = ask(node, operation);
    command_id_encode(operation->index, key + 1);
    replica_operation_free(operation);
    return status == 0 && stored_version(node, TIERS_SPACE_SYSTEM, key, sizeof(key)) != 0;
}

NODES_TEST(a_node_has_ids_of_its_own_kind_and_the_leader_lets_ids_age)
{
    static const char id[] = "0123456789abcdef";
    struct fixture *fixture = *test_state;
    struct node *leader = three_nodes(fixture), *follower = a_follower(fixture, leader);

    REPEAT_UNTIL(write_leaves_row(follower, NULL, STORE_ROW_FORWARDED));
    assert_true(write_leaves_row(follower, id, STORE_ROW_REQUESTS));
    const uint64_t version = version_of(follower, KEY);
    /* A repetition saves no result, so its row is there for the time. */
    REPEAT_UNTIL(write_leaves_row(follower, id, STORE_ROW_REQUESTS));
    assert_int_equal(version_of(follower, KEY), version);
}

/* ---- Counting while leaders go ---- */

struct counter {
    struct node *node;
    pthread_t thread;
    _Atomic bool *stopping;
    uint64_t added, unknown;
};

/* Writes the key if it has that revision. Returns the status; *revision is then that of the key. */
static int add_one(struct node *node, uint64_t *revision)
{
    const struct command_op ops[] = {
        {.type = COMMAND_OP_GUARD,
         .options = COMMAND_GUARD(COMMAND_MOD_REVISION, COMMAND_EQUAL),
         .key = KEY,
         .key_len = strlen(KEY),
         .flags = *revision},
        {.type = COMMAND_OP_PUT, .key = KEY, .key_len = strlen(KEY), .value = "x", .value_len = 1}};
    struct replica_operation *operation = replica_command_new(COMMAND_TXN, ops, 2);
    int status = ask(node, operation);
    if (status == REPLICA_REFUSED) {
        assert_int_equal(operation->refused_at, 0);
        *revision = operation->present;
    } else if (status == 0) {
        *revision = operation->revision;
    }
    replica_operation_free(operation);
    return status;
}

static void *count(void *argument)
{
    struct counter *counter = argument;
    uint64_t revision = 0;
    while (!*counter->stopping) {
        int status = add_one(counter->node, &revision);
        counter->added += status == 0;
        counter->unknown += status == REPLICA_UNKNOWN;
    }
    return NULL;
}

NODES_TEST(each_write_is_done_once_however_often_the_leader_goes)
{
    struct fixture *fixture = *test_state;
    _Atomic bool stopping = false;
    struct counter counters[2] = {{.node = &fixture->nodes[3], .stopping = &stopping},
                                  {.node = &fixture->nodes[4], .stopping = &stopping}};
    for (int i = 0; i < VOTERS; i++) {
        fixture->nodes[i].election_timeout_ms = 500;
    }
    three_nodes(fixture);
    for (int i = 0; i < 2; i++) {
        observe(fixture, counters[i].node);
        WAIT_UNTIL(read_anywhere(counters[i].node) == 0);
        assert_int_equal(pthread_create(&counters[i].thread, NULL, count, &counters[i]), 0);
    }
    for (int i = 0; i < 8; i++) {
        struct node *leader = wait_for_leader(fixture);
        uint64_t seen = version_of(leader, KEY);
        WAIT_UNTIL(version_of(leader, KEY) > seen + 20);
        node_stop(leader);
        wait_for_leader(fixture);
        node_start(leader, false);
    }
    stopping = true;
    for (int i = 0; i < 2; i++) {
        pthread_join(counters[i].thread, NULL);
    }
    wait_for_agreement(fixture);
    uint64_t added = counters[0].added + counters[1].added;
    uint64_t unknown = counters[0].unknown + counters[1].unknown;
    uint64_t version = version_of(counters[0].node, KEY);
    print_message("%llu added, %llu unknown\n", (unsigned long long)added,
                  (unsigned long long)unknown);
    assert_in_range(version, added, added + unknown);
    assert_true(added > 160);
}
