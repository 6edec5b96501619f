/* A leader whose Raft thread hangs, as in a write to a frozen disk: from when on it is not believed
 * any more, and when it is again. */
#include "unit/cluster/replica/nodes_fixture.h"

#include "cluster/replica/replica_private.h"

#include <signal.h>

static int hangs[2], goes_on[2]; /* Pipes: a signal handler may use them */
static bool stopped;

/* Only the thread that gets the signal waits. */
static void hang(int signal)
{
    char byte = 0;
    (void)!write(hangs[1], &byte, 1);
    while (read(goes_on[0], &byte, 1) != 1) {
    }
}

static void raft_thread_stop(struct node *node)
{
    struct replica *replica = node->replica;

    char byte;

    assert_int_equal(pipe(hangs), 0);
    assert_int_equal(pipe(goes_on), 0);
    signal(SIGUSR1, hang);
    assert_int_equal(pthread_kill(replica->thread.id, SIGUSR1), 0);
    stopped = true;
    while (read(hangs[0], &byte, 1) != 1) {
    }
}

static void raft_thread_continue(void)
{
    assert_int_equal(write(goes_on[1], "", 1), 1);
    stopped = false;
}

static int go_on_and_teardown(void **state)
{
    if (stopped) {
        raft_thread_continue();
    }
    return teardown(state);
}

static struct node *wait_for_other_leader(struct fixture *fixture, const struct node *old)
{
    struct node *one = a_follower(fixture, old), *other = other_voter(fixture, old, one);
    WAIT_UNTIL(replica_is_leader(one->replica) || replica_is_leader(other->replica));
    return replica_is_leader(one->replica) ? one : other;
}

static uint64_t version_and_view(const struct node *node, struct replica_status *ret_status)
{
    uint64_t version = replica_status_version(node->replica);

    replica_status(node->replica, ret_status);
    return version;
}

TEST_WITH(a_leader_that_hangs_is_not_believed_once_another_may_lead, setup, go_on_and_teardown)
{
    struct fixture *fixture = *test_state;
    struct replica_status status;

    three_nodes(fixture);
    put_settled(fixture, "a", "1");
    struct node *old = wait_for_leader(fixture);
    uint64_t version = version_and_view(old, &status);
    assert_true(status.leads && status.role == REPLICA_LEADER);
    raft_thread_stop(old);
    assert_int_equal(put(wait_for_other_leader(fixture, old), "a", "2"), 0);
    assert_false(replica_is_leader(old->replica));
    assert_false(replica_has_read_lease(old->replica));
    assert_true(version_and_view(old, &status) != version);
    assert_true(!status.leads && status.role != REPLICA_LEADER && status.leader_id == 0);
    assert_true(status.last_contact_ms > 0);
    raft_thread_continue();
    wait_for_agreement(fixture);
}

/* What had been waiting for it must not make it believe that it still leads. */
TEST_WITH(a_leader_that_was_deposed_while_it_hung_never_leads_when_it_goes_on, setup,
          go_on_and_teardown)
{
    struct fixture *fixture = *test_state;
    struct replica_status status;
    uint64_t term, end = clock_now_ms() + WAIT_MS_MAX;

    three_nodes(fixture);
    struct node *old = wait_for_leader(fixture);
    replica_status(old->replica, &status);
    term = status.term;
    raft_thread_stop(old);
    assert_int_equal(put(wait_for_other_leader(fixture, old), "a", "2"), 0);
    raft_thread_continue();
    while (status.term == term && clock_now_ms() < end) {
        bool leads = replica_is_leader(old->replica);
        replica_status(old->replica, &status);
        assert_false(leads && status.term == term);
    }
    assert_true(status.term > term);
    wait_for_agreement(fixture);
}

static bool has_all_entries(const struct node *leader, const struct node *node)
{
    const struct replica_status status = status_of(leader);
    for (size_t i = 0; i < status.n_members; i++) {
        if (strcmp(status.members[i].name, node->name) == 0) {
            return status.members[i].match_index == status.last_log_index;
        }
    }
    return false;
}

/* The successor still has TimeoutNow in its socket. Only a longer log makes that void. */
TEST_WITH(after_a_failed_handover_the_trust_returns_only_with_a_new_entry, setup,
          go_on_and_teardown)
{
    struct fixture *fixture = *test_state;
    struct replica_change change = {0};

    for (int i = 0; i < VOTERS; i++) {
        fixture->nodes[i].election_timeout_ms = 500;
    }
    struct node *leader = three_nodes(fixture), *successor = a_follower(fixture, leader);
    WAIT_UNTIL(!replica_is_leader(leader->replica) || has_all_entries(leader, successor));
    const uint64_t last = status_of(leader).last_log_index;
    raft_thread_stop(successor);
    snprintf(change.name, sizeof(change.name), "%s", successor->name);
    (void)change_as(leader, REPLICA_TRANSFER, &change);
    struct tiers_position applied;
    tiers_position_applied(wait_for_leader(fixture)->tiers, &applied);
    assert_true(applied.index > last);
    raft_thread_continue();
    wait_for_agreement(fixture);
}

static bool is_silent(const struct node *node)
{
    struct replica_status status = status_of(node);
    return replica_is_held_up(&status, REPLICA_OBSTACLE_RAFT_SILENT);
}

TEST_WITH(the_only_voter_is_read_while_it_hangs_but_is_not_ready, setup_hasty, go_on_and_teardown)
{
    struct fixture *fixture = *test_state;
    struct node *node = &fixture->nodes[0];

    node_lead(fixture, node);
    WAIT_UNTIL(replica_has_read_lease(node->replica));
    raft_thread_stop(node);
    while (!is_silent(node)) {
        assert_true(replica_is_leader(node->replica) && replica_has_read_lease(node->replica));
    }
    raft_thread_continue();
    WAIT_UNTIL(!is_silent(node));
}
