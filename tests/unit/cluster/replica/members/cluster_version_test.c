/* The cluster version follows the releases that the members run, and decides who may be one. */
#include "unit/cluster/replica/nodes_fixture.h"

#include "base/cluster_version_table.h"
#include "cluster/peer/identity.h"
#include "cluster/peer/preamble.h"
#include "cluster/peer/slices.h"
#include "lib/wire.h"

#include <stdatomic.h>
#include <sys/socket.h>

#define PREVIOUS cluster_version_first_release(CLUSTER_VERSION_OLDEST)
#define OLDER    cluster_version_first_release(CLUSTER_VERSION_OLDEST - 1)

static bool is_listed_with(struct fixture *fixture, const struct node *node, const char *version)
{
    const struct replica_status status = status_of(wait_for_leader(fixture));
    for (size_t i = 0; i < status.n_members; i++) {
        if (strcmp(status.members[i].name, node->name) == 0) {
            return strcmp(status.members[i].version, version) == 0;
        }
    }
    return false;
}

static void node_restart_with(struct node *node, const char *version)
{
    node_stop(node);
    node->version = version;
    node_start(node, false);
}

static void node_upgrade(struct fixture *fixture, struct node *node)
{
    node_restart_with(node, TIERKV_VERSION);
    WAIT_UNTIL(join(wait_for_leader(fixture), node) == 0);
}

/* The second write follows whatever the leader has proposed by the end of the first. */
static void expect_cluster_version(struct fixture *fixture, uint64_t version)
{
    put_settled(fixture, "a", "1");
    put_settled(fixture, "a", "2");
    struct node *leader = wait_for_leader(fixture);
    struct tiers_position position;
    tiers_position_applied(leader->tiers, &position);
    WAIT_UNTIL(status_of(leader).applied_index >= position.index);
    assert_int_equal(status_of(leader).cluster_version, version);
}

static uint64_t durable_index(const struct node *node)
{
    struct tiers_position position;
    tiers_position_durable(node->tiers, &position);
    return position.index;
}

/* Connects to `node` in the name of `caller`, as a release that tells `version`. Up to 0.8, that is 0. */
static bool admits(const struct node *node, const struct node *caller, unsigned char version)
{
    struct preamble preamble = {.kind = PREAMBLE_RAFT,
                                .cluster_id = status_of(node).cluster_id,
                                .source = identity_raft_id(caller->name),
                                .destination = identity_raft_id(node->name),
                                .is_probe =
                                    true}; /* It has no checksum, so a byte may be changed */
    unsigned char bytes[PREAMBLE_BYTES + MESSAGE_PREFIX_BYTES];
    char receipt[SLICE_RECEIPT_BYTES];
    memcpy(preamble.address, caller->raft_address, sizeof(caller->raft_address));
    preamble_encode(&preamble, bytes);
    bytes[PREAMBLE_BYTES - PREAMBLE_ADDRESS_BYTES + strlen(preamble.address)] = version;
    slice_prefix_write(0, bytes + PREAMBLE_BYTES);
    const int fd = wire_connect(node->raft_address);
    (void)wire_write(fd, bytes, sizeof(bytes));
    const bool is_admitted = recv(fd, receipt, sizeof(receipt), 0) > 0;
    close(fd);
    return is_admitted;
}

NODES_TEST(a_new_cluster_takes_its_first_write_in_the_newest_version)
{
    struct fixture *fixture = *test_state;
    struct node *leader = node_lead(fixture, &fixture->nodes[0]);
    const struct command_op put = {.type = COMMAND_OP_PUT, .key = "a", .key_len = 1};
    struct replica_operation *transaction = replica_command_new(COMMAND_TXN, &put, 1);
    assert_int_equal(submit(leader, transaction), 0);
    replica_operation_free(transaction);
    WAIT_UNTIL(status_of(leader).cluster_version == CLUSTER_VERSION_NOW);
}

/* ---- Beside the previous release ---- */

NODES_TEST(only_a_member_that_runs_the_release_counts_as_upgraded)
{
    struct fixture *fixture = *test_state;
    struct node *nodes = fixture->nodes, *back = &nodes[VOTERS];
    for (size_t i = 0; i <= VOTERS; i++) {
        nodes[i].version = PREVIOUS;
        nodes[i].election_timeout_ms = 500;
    }
    back->flush_interval_ms = 600000;
    three_nodes(fixture);
    node_start(back, false);
    struct replica_change observer = {.join = join_request(back)};
    observer.join.observer = true; /* It never leads, and so never corrects its row itself */
    WAIT_UNTIL(change_on_leader(fixture, REPLICA_JOIN, &observer) == 0);
    node_upgrade(fixture, back);
    node_stop(back);
    for (size_t i = 0; i < VOTERS; i++) {
        node_upgrade(fixture, &nodes[i]);
    }
    WAIT_UNTIL(is_listed_with(fixture, back, TIERKV_VERSION));
    expect_cluster_version(fixture, CLUSTER_VERSION_OLDEST);
    assert_true(admits(&nodes[0], back, CLUSTER_VERSION_OLDEST));
    assert_false(admits(&nodes[0], back, 0));

    node_restart_with(back, PREVIOUS);
    WAIT_UNTIL(is_listed_with(fixture, back, PREVIOUS));
    expect_cluster_version(fixture, CLUSTER_VERSION_OLDEST);

    node_restart_with(back, TIERKV_VERSION);
    const uint64_t before = status_of(wait_for_leader(fixture)).commit_index;
    WAIT_UNTIL(status_of(back).applied_index >= before);
    WAIT_UNTIL(join(wait_for_leader(fixture), back) == 0);
    WAIT_UNTIL(status_of(back).cluster_version == CLUSTER_VERSION_NOW);
    /* From now on, an earlier release must refuse its data. */
    WAIT_UNTIL(durable_index(back) > before);
    assert_false(admits(back, &nodes[0], CLUSTER_VERSION_OLDEST));
}

NODES_TEST(an_earlier_release_gets_no_vote_if_the_request_names_none)
{
    struct fixture *fixture = *test_state;
    struct node *old = &fixture->nodes[1];
    struct node *leader = node_lead(fixture, &fixture->nodes[0]);
    node_restart_with(old, PREVIOUS);
    struct replica_change change = {.join = join_request(old)};
    change.join.version[0] = '\0';
    assert_int_equal(change_as(leader, REPLICA_JOIN, &change), REPLICA_CONFLICT);
    assert_non_null(strstr(change.detail, cluster_version_first_release(CLUSTER_VERSION_NOW)));
    assert_int_equal(status_of(leader).n_voters, 1);

    node_restart_with(old, TIERKV_VERSION);
    WAIT_UNTIL(change_as(leader, REPLICA_JOIN, &change) == 0);
}

NODES_TEST(an_earlier_release_does_not_clear_a_members_place)
{
    struct fixture *fixture = *test_state;
    struct node *leader = three_nodes(fixture), *gone = a_follower(fixture, leader);
    struct replica_change change = {.join = join_request(gone)};
    node_stop(gone);
    snprintf(change.name, sizeof(change.name), "%s", gone->name);
    snprintf(change.join.version, sizeof(change.join.version), "%s", PREVIOUS);
    change.join.incarnation++;
    assert_int_equal(change_on_leader(fixture, REPLICA_REPLACE, &change), REPLICA_CONFLICT);
    change.is_own = true;
    change.join.incarnation = 0;
    assert_int_equal(change_on_leader(fixture, REPLICA_REMOVE, &change), REPLICA_CONFLICT);
    expect_voters(wait_for_leader(fixture), 3);
}

/* ---- From an older release ---- */

static void directory_is_old(struct replica_options *options)
{
    options->excludes_previous_release = true;
}

/* Leaves three stopped voters, whose cluster version is too low for clients. */
static void old_cluster_make(struct fixture *fixture)
{
    struct node *nodes = fixture->nodes;
    for (size_t i = 0; i < VOTERS; i++) {
        nodes[i].version = OLDER;
        nodes[i].options_adjust = directory_is_old;
        node_start(&nodes[i], i == 0);
    }
    WAIT_UNTIL(status_of(&nodes[0]).registered && status_of(&nodes[0]).cluster_id != 0);
    for (size_t i = 1; i < VOTERS; i++) {
        assert_int_equal(join(&nodes[0], &nodes[i]), 0);
    }
    for (size_t i = 0; i < VOTERS; i++) {
        WAIT_UNTIL(status_of(&nodes[i]).n_voters == VOTERS);
        assert_int_equal(status_of(&nodes[i]).cluster_version, CLUSTER_VERSION_OLDEST - 1);
        assert_false(status_of(&nodes[i]).caught_up);
    }
    assert_int_equal(put(&nodes[0], "a", "1"), REPLICA_NO_LEADER);
    nodes_stop(fixture);
}

HASTY_TEST(a_majority_of_an_old_cluster_serves_without_the_dead_member)
{
    struct fixture *fixture = *test_state;
    struct node *nodes = fixture->nodes;
    old_cluster_make(fixture);
    node_restart_with(&nodes[1], TIERKV_VERSION);
    assert_false(admits(&nodes[1], &nodes[0], CLUSTER_VERSION_OLDEST));
    node_restart_with(&nodes[2], TIERKV_VERSION);
    expect_cluster_version(fixture, CLUSTER_VERSION_NOW);
    assert_false(admits(&nodes[1], &nodes[0], CLUSTER_VERSION_OLDEST));

    node_restart_with(&nodes[0], TIERKV_VERSION);
    WAIT_UNTIL(status_of(&nodes[0]).caught_up);
    wait_for_agreement(fixture);
}

static atomic_bool has_given_up;

static void failure_note(void *context, const char *reason)
{
    has_given_up = strstr(reason, "too old") != NULL;
}

static void directory_is_new(struct replica_options *options)
{
    options->on_failed = failure_note;
}

HASTY_TEST(a_node_that_talks_to_old_members_never_raises_their_version)
{
    struct fixture *fixture = *test_state;
    struct node *nodes = fixture->nodes;
    old_cluster_make(fixture);
    nodes[0].options_adjust = directory_is_new;
    nodes[1].election_timeout_ms = 600000; /* So nodes[0] is elected */
    /* It must not step down on a busy machine: nodes[1] would grant no second vote. */
    nodes[0].election_timeout_ms = 2000;
    node_restart_with(&nodes[1], OLDER);
    node_restart_with(&nodes[0], TIERKV_VERSION);
    WAIT_UNTIL(has_given_up);
    assert_int_equal(status_of(&nodes[0]).cluster_version, CLUSTER_VERSION_OLDEST - 1);
}
