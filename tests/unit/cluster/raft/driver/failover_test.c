/* Who replaces a lost leader, and when. On a simulated network, disk and clock. A test tells the drivers what the wire
 * would: that the leader's port is closed. */
#include "unit/cluster/raft/simulation.h"

#include "cluster/raft/driver/leader_trust.h"

/* One election and its first commit take less, and so does one step. */
#define ELECTION_MS 14
#define STEP_MS     19
#define ROUNDS      10

#define STORIES         60
#define LONG_TIMEOUT_MS 60000 /* Longer than the simulation waits for a leader */

static struct sim *sim;
static struct sim_node *leader;
static struct sim_node *ranks[SIM_NODES_MAX]; /* The others; NULL ends them */
static raft_term term;

/* Messages take a millisecond, and all nodes have the same log. */
static void cluster_open(void **state, size_t n)
{
    sim_close(state);
    sim = sim_open(state, n, n);
    sim->network.delay_ms_max = 1;
    sim_wait_for_leader(sim);
    sim_run(sim, SIM_ELECTION_MS);
    leader = sim_wait_for_leader(sim);
    sim_write_everywhere(sim, leader);
    sim_run(sim, SIM_HEARTBEAT_MS);
    term = leader->driver.raft.current_term;
    struct sim_node **next = ranks;
    for (size_t i = 0; i < n; i++) {
        driver_set_round_trip(&sim->nodes[i].driver, 2);
        if (&sim->nodes[i] != leader) {
            *next++ = &sim->nodes[i];
        }
    }
    *next = NULL;
}

static void leader_crash(void)
{
    sim_crash(leader);
    sim_run(sim, sim->network.delay_ms_max + 1); /* Its last messages arrive */
}

static void all_find_port_closed(void)
{
    for (struct sim_node **node = ranks; *node != NULL; node++) {
        driver_peer_refused(&(*node)->driver, leader->id);
    }
}

static void expect_leader(const struct sim_node *node, uint64_t within_ms, raft_term elections)
{
    const uint64_t end_ms = sim->now_ms + within_ms;
    while (!driver_is_leader(&node->driver) && sim->now_ms < end_ms) {
        sim_turn(sim);
    }
    assert_true(driver_is_leader(&node->driver));
    sim_run(sim, 3 * SIM_ELECTION_MS);
    assert_ptr_equal(sim_leader(sim), node);
    assert_int_equal(node->driver.raft.current_term, term + elections);
}

static raft_id leader_of(struct sim_node *node)
{
    raft_id id;
    const char *address;
    raft_leader(&node->driver.raft, &id, &address);
    return id;
}

SIM_TEST(the_first_in_rank_replaces_a_dead_leader_at_once)
{
    for (size_t n = 3; n <= 5; n++) {
        cluster_open(test_state, n);
        leader_crash();
        all_find_port_closed();
        assert_int_equal(leader_of(ranks[1]), 0);
        expect_leader(ranks[0], ELECTION_MS, 1);
    }
}

static unsigned priority_by_id(void *context, raft_id id)
{
    (void)context;
    return (unsigned)id;
}

SIM_TEST(the_highest_priority_is_the_first_in_rank)
{
    static struct driver_callbacks callbacks;
    callbacks = sim_callbacks;
    callbacks.priority = priority_by_id;
    for (size_t n = 3; n <= 5; n++) {
        cluster_open(test_state, n);
        for (size_t i = 0; i < n; i++) {
            sim->nodes[i].driver.callbacks = &callbacks;
        }
        leader_crash();
        all_find_port_closed();
        expect_leader(ranks[n - 2], ELECTION_MS, 1);
    }
}

SIM_TEST(a_pre_vote_that_comes_too_early_is_answered_again)
{
    cluster_open(test_state, 3);
    leader_crash();
    driver_peer_refused(&ranks[0]->driver, leader->id);
    sim_run(sim, 5);
    driver_peer_refused(&ranks[1]->driver, leader->id);
    expect_leader(ranks[0], ELECTION_MS, 1);
}

SIM_TEST(the_next_follows_if_the_first_lacks_entries)
{
    cluster_open(test_state, 3);
    sim_cut_off(sim, ranks[0], true);
    sim_wait_until_applied(sim, ranks[1], sim_write_many(leader, 1, 8, 0));
    leader_crash();
    sim_cut_off(sim, ranks[0], false);
    all_find_port_closed();
    expect_leader(ranks[1], STEP_MS + ELECTION_MS, 1);
}

SIM_TEST(the_next_follows_if_the_first_is_unhealthy_or_may_not_stand)
{
    for (int i = 0; i < 2; i++) {
        cluster_open(test_state, 3);
        driver_set_health(&ranks[0]->driver, i == 0 ? DRIVER_SHORT_OF_SPACE : DRIVER_HEALTHY);
        ranks[0]->may_not_stand = i == 1;
        leader_crash();
        all_find_port_closed();
        expect_leader(ranks[1], STEP_MS + ELECTION_MS, 1);
    }
}

static int send_to_somebody(void *context, const struct raft_message *message, driver_sent done,
                            void *owner)
{
    assert_true(message->server_id != 0);
    return sim_send(context, message, done, owner);
}

SIM_TEST(a_turn_waits_until_the_entries_are_stored)
{
    cluster_open(test_state, 3);
    ranks[0]->disk_stalled = ranks[1]->disk_stalled = true;
    sim_write_many(leader, 1, 8, 10);
    leader_crash();
    all_find_port_closed();
    ranks[0]->send = send_to_somebody;
    sim_run(sim, 3);
    sim_settle(ranks[0]);
    ranks[0]->disk_stalled = false;
    sim_settle(ranks[1]);
    ranks[1]->disk_stalled = false;
    expect_leader(ranks[0], ELECTION_MS, 1);
}

/* The second finds the port closed a step earlier, so both stand at the same moment. */
SIM_TEST(a_split_vote_is_repeated_by_rank)
{
    cluster_open(test_state, 3);
    leader_crash();
    driver_peer_refused(&ranks[1]->driver, leader->id);
    sim_run(sim, STEP_MS - 1);
    driver_peer_refused(&ranks[0]->driver, leader->id);
    expect_leader(ranks[0], STEP_MS + 2 * ELECTION_MS, 2);
}

SIM_TEST(a_candidate_that_is_cut_off_after_a_split_vote_begins_no_term)
{
    cluster_open(test_state, 3);
    leader_crash();
    driver_peer_refused(&ranks[1]->driver, leader->id);
    sim_run(sim, STEP_MS - 1);
    driver_peer_refused(&ranks[0]->driver, leader->id);
    sim_run(sim, ELECTION_MS);
    sim_cut_off(sim, ranks[0], true);
    sim_run(sim, 3 * SIM_ELECTION_MS);
    assert_int_equal(ranks[0]->driver.raft.current_term, term + 1);
}

static void tell(struct sim_node *node, const struct sim_node *sender, struct raft_message message)
{
    message.server_id = sender->id;
    message.server_address = sender->address;
    driver_receive(&node->driver, &message);
}

/* A rival that took the vote for split has begun the next term. The followers know nothing of that. */
SIM_TEST(a_winner_that_is_deposed_stands_again)
{
    cluster_open(test_state, 5);
    leader_crash();
    all_find_port_closed();
    sim_run(sim, 2 * ELECTION_MS);
    assert_int_equal(leader_of(ranks[2]), ranks[0]->id);
    tell(ranks[0], ranks[1],
         (struct raft_message){.type = RAFT_APPEND_ENTRIES_RESULT,
                               .append_entries_result.term = term + 2});
    assert_false(driver_is_leader(&ranks[0]->driver));
    expect_leader(ranks[0], 5 * 2 * STEP_MS + ELECTION_MS, 3);
}

/* The leader's last message reaches a voter between the pre-vote and the vote. */
SIM_TEST(a_vote_that_is_refused_for_the_former_leader_is_repeated)
{
    cluster_open(test_state, 3);
    ranks[1]->may_not_stand = true;
    leader_crash();
    all_find_port_closed();
    for (int i = 0; i < ELECTION_MS && ranks[0]->driver.raft.current_term == term; i++) {
        sim_turn(sim);
    }
    tell(ranks[1], leader,
         (struct raft_message){.type = RAFT_APPEND_ENTRIES, .append_entries.term = term});
    sim_run(sim, ELECTION_MS);
    assert_int_equal(leader_of(ranks[1]), leader->id);
    all_find_port_closed();
    expect_leader(ranks[0], 3 * STEP_MS + ELECTION_MS, 2);
}

/* For two seconds, nodes stand still at random, as on a busy machine or while a slow disk stores a vote. */
static void run_with_stalls(uint64_t stall_ms_max)
{
    uint64_t until_ms[SIM_NODES_MAX] = {0};
    for (int left_ms = 2000; left_ms >= 0; left_ms--) {
        for (size_t i = 0; i < sim->n; i++) {
            struct sim_node *node = &sim->nodes[i];
            if (sim->now_ms > until_ms[i] && random_below(&sim->random, 4) == 0) {
                until_ms[i] = sim->now_ms + random_below(&sim->random, stall_ms_max);
            }
            node->running = node->endpoint.up && (sim->now_ms >= until_ms[i] || left_ms == 0);
            if (node->running && random_below(&sim->random, 4) == 0) {
                driver_peer_refused(&node->driver, leader->id);
            }
        }
        sim_turn(sim);
    }
}

SIM_TEST(no_order_of_events_makes_the_voters_wait_for_a_timeout)
{
    for (int story = 0; story < STORIES; story++) {
        cluster_open(test_state, 3 + (size_t)story % 3);
        random_init(&sim->random, random_next(&sim->random) + (uint64_t)story);
        for (size_t i = 0; i < sim->n; i++) {
            raft_set_election_timeout(&sim->nodes[i].driver.raft, LONG_TIMEOUT_MS);
        }
        sim->network.delay_ms_max = 1 + random_below(&sim->random, 10 * STEP_MS);
        for (size_t n_alive = sim->n - 1; n_alive > sim->n / 2; n_alive--) {
            sim_write_many(leader, 2, 8, random_below(&sim->random, 4));
            sim_crash(leader);
            run_with_stalls(1 + random_below(&sim->random, 5 * STEP_MS));
            leader = sim_wait_for_leader(sim);
        }
    }
}

SIM_TEST(steps_grow_with_the_round_trip)
{
    cluster_open(test_state, 3);
    for (int i = 0; i < 20; i++) {
        driver_set_round_trip(&ranks[1]->driver, 50);
    }
    ranks[0]->may_not_stand = true;
    leader_crash();
    all_find_port_closed();
    sim_run(sim, 100);
    assert_int_equal(ranks[1]->driver.raft.state, RAFT_FOLLOWER);
    expect_leader(ranks[1], STEP_MS + ELECTION_MS, 1);
}

SIM_TEST(a_minority_that_finds_the_port_closed_causes_no_election)
{
    for (size_t n = 3; n <= 5; n += 2) {
        cluster_open(test_state, n);
        for (int i = 0; i < 100; i++) {
            for (size_t rank = 0; rank < n / 2; rank++) {
                driver_peer_refused(&ranks[rank]->driver, leader->id);
            }
            sim_run(sim, 1 + random_below(&sim->random, 2 * SIM_HEARTBEAT_MS));
        }
        sim_write_everywhere(sim, leader);
        assert_int_equal(leader_of(ranks[0]), leader->id);
        expect_leader(leader, 0, 0);
    }
}

SIM_TEST(an_ended_connection_or_another_closed_port_loses_no_leader)
{
    cluster_open(test_state, 3);
    driver_peer_disconnected(&ranks[0]->driver, leader->id);
    driver_peer_refused(&ranks[0]->driver, ranks[1]->id);
    assert_int_equal(leader_of(ranks[0]), leader->id);
}

SIM_TEST(a_silent_leader_is_replaced_after_one_timeout)
{
    for (int i = 0; i < ROUNDS; i++) {
        cluster_open(test_state, i % 2 == 0 ? 3 : 5);
        sim_write_many(leader, 1, 8, random_below(&sim->random, SIM_HEARTBEAT_MS));
        sim_wait_for_agreement(sim);
        leader_crash();
        uint64_t heard_ms = UINT64_MAX;
        for (struct sim_node **node = ranks; *node != NULL; node++) {
            const uint64_t own_ms = (*node)->driver.leader_heard_ms;
            heard_ms = own_ms < heard_ms ? own_ms : heard_ms;
        }
        const uint64_t crashed_ms = sim->now_ms;
        const struct sim_node *next = sim_wait_for_leader(sim);
        assert_in_range(next->driver.elected_ms, heard_ms + SIM_ELECTION_MS,
                        crashed_ms + SIM_ELECTION_MS + 3 * STEP_MS + 2 * ELECTION_MS);
    }
}

SIM_TEST(a_leader_loses_trust_with_the_connections_of_a_majority)
{
    const struct leader_trust trust = {0};
    cluster_open(test_state, 5);
    for (size_t rank = 0; rank < 3; rank++) {
        assert_true(leader_trust_until_ms(&trust, &leader->driver) > sim->now_ms);
        driver_peer_disconnected(&leader->driver, ranks[rank]->id);
    }
    assert_int_equal(leader_trust_until_ms(&trust, &leader->driver), 0);
    sim_run(sim, 3 * SIM_HEARTBEAT_MS);
    assert_true(leader_trust_until_ms(&trust, &leader->driver) > sim->now_ms);
}

SIM_TEST(the_trust_is_shorter_than_the_timeout_whatever_the_heartbeat)
{
    const struct leader_trust trust = {0};
    cluster_open(test_state, 3);
    const uint64_t followed_ms = driver_majority_followed_ms(&leader->driver);
    assert_true(leader_trust_until_ms(&trust, &leader->driver) <
                followed_ms + SIM_ELECTION_MS * 9 / 10);
    raft_set_heartbeat_timeout(&leader->driver.raft, SIM_ELECTION_MS / 2);
    assert_true(leader_trust_until_ms(&trust, &leader->driver) < followed_ms + SIM_ELECTION_MS);
}

SIM_TEST(followers_keep_their_connections_to_each_other)
{
    cluster_open(test_state, 3);
    sim_run(sim, 3 * SIM_ELECTION_MS);
    const uint64_t since_ms = sim->now_ms;
    sim_run(sim, 2 * SIM_ELECTION_MS);
    assert_true(driver_peer(&ranks[0]->driver, ranks[1]->id)->heard_ms > since_ms);
    assert_true(driver_peer(&ranks[1]->driver, ranks[0]->id)->heard_ms > since_ms);
}
