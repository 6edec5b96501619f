/* How long followers wait for a silent leader, with the server's default times. On a simulated network and clock. */
#include "unit/cluster/raft/simulation.h"

#define TIMEOUT_MS   1000
#define HEARTBEAT_MS 100
#define QUICK_MS     250
#define MINUTE_MS    60000
/* The turns, one election and its first commit take less. */
#define ELECTION_MS 60

static struct sim *sim;
static struct sim_node *leader;
static raft_term term;

static void leader_note(void)
{
    leader = sim_wait_for_leader(sim);
    term = leader->driver.raft.current_term;
}

static void cluster_open(void **state, bool adapts)
{
    sim_close(state);
    sim = sim_open(state, 3, 3);
    sim->network.delay_ms_max = 1;
    for (size_t i = 0; i < sim->n; i++) {
        raft_set_election_timeout(&sim->nodes[i].driver.raft, TIMEOUT_MS);
        raft_set_heartbeat_timeout(&sim->nodes[i].driver.raft, HEARTBEAT_MS);
        sim->nodes[i].driver.patience.adapts = adapts;
    }
    sim_wait_for_leader(sim);
    sim_run(sim, 3 * TIMEOUT_MS);
    leader_note();
}

/* The pause begins with a message to all, so it is as long as the followers' silence. */
static void pause_for(struct sim_node *node, uint64_t ms)
{
    sim_write_many(leader, 1, 8, 10);
    node->running = false;
    sim_run(sim, ms);
    node->running = true;
    sim_run(sim, 3 * TIMEOUT_MS);
}

static bool is_in_first_term(void)
{
    return sim_wait_for_leader(sim)->driver.raft.current_term == term;
}

static void expect_failover_after(uint64_t ms_min, uint64_t ms_max)
{
    leader_note();
    sim_write_many(leader, 1, 8, 10);
    sim_crash(leader);
    const uint64_t crashed_ms = sim->now_ms;
    const uint64_t took_ms = sim_wait_for_leader(sim)->driver.elected_ms - crashed_ms;
    assert_in_range(took_ms, ms_min - 10, ms_max + ELECTION_MS);
}

SIM_TEST(a_silent_leader_is_replaced_after_a_quarter_of_a_second)
{
    cluster_open(test_state, true);
    expect_failover_after(QUICK_MS, QUICK_MS);
}

SIM_TEST(a_fixed_timeout_is_waited_out)
{
    cluster_open(test_state, false);
    expect_failover_after(TIMEOUT_MS, TIMEOUT_MS);
}

SIM_TEST(a_new_leader_gets_the_whole_timeout)
{
    cluster_open(test_state, true);
    assert_int_equal(driver_transfer(&leader->driver, sim_other_than(sim, leader)->id), 0);
    sim_run(sim, 3 * HEARTBEAT_MS);
    expect_failover_after(TIMEOUT_MS, TIMEOUT_MS);
}

SIM_TEST(growing_delays_cause_no_election)
{
    cluster_open(test_state, true);
    for (uint64_t ms = 200; ms < TIMEOUT_MS; ms += ms / 2) {
        pause_for(leader, ms);
    }
    assert_true(is_in_first_term());
}

SIM_TEST(a_delay_is_forgotten_within_minutes)
{
    cluster_open(test_state, true);
    pause_for(leader, 220);
    sim_run(sim, 3 * MINUTE_MS);
    expect_failover_after(QUICK_MS, QUICK_MS);
}

SIM_TEST(long_round_trips_make_followers_wait_longer)
{
    cluster_open(test_state, true);
    for (size_t i = 0; i < sim->n; i++) {
        driver_set_round_trip(&sim->nodes[i].driver, 120);
    }
    pause_for(leader, 400);
    assert_true(is_in_first_term());
}

SIM_TEST(a_leader_that_was_alive_makes_followers_patient_for_a_long_time)
{
    cluster_open(test_state, true);
    pause_for(leader, 600);
    assert_false(is_in_first_term());
    sim_run(sim, 15 * MINUTE_MS);
    leader_note();
    pause_for(leader, 900);
    assert_true(is_in_first_term());

    sim_run(sim, 21 * MINUTE_MS);
    expect_failover_after(QUICK_MS, QUICK_MS);
}

SIM_TEST(a_silence_beyond_the_timeout_teaches_nothing)
{
    cluster_open(test_state, true);
    pause_for(leader, 2 * TIMEOUT_MS);
    leader_note();
    pause_for(sim_other_than(sim, leader), 2 * TIMEOUT_MS);
    expect_failover_after(QUICK_MS, QUICK_MS);
}

SIM_TEST(a_follower_that_catches_up_delays_no_heartbeat_of_the_other)
{
    for (uint64_t phase_ms = 0; phase_ms < HEARTBEAT_MS; phase_ms += 20) {
        cluster_open(test_state, true);
        struct sim_node *absent = sim_other_than(sim, leader);
        sim_cut_off(sim, absent, true);
        sim_write_many(leader, 1, 8, 10);
        absent->running = false;
        sim_cut_off(sim, absent, false);
        sim_write_many(leader, 1, 8, phase_ms);
        absent->running = true;
        sim_run(sim, 3 * TIMEOUT_MS);
        expect_failover_after(QUICK_MS, QUICK_MS);
    }
}

/* As in a virtual machine that is paused. The followers wake first. */
SIM_TEST(followers_do_not_count_their_own_pause)
{
    for (uint64_t awake_ms = 0; awake_ms < QUICK_MS - 20; awake_ms += 10) {
        cluster_open(test_state, true);
        sim_write_many(leader, 1, 8, 10);
        leader->running = false;
        sim_run(sim, awake_ms);
        sim->now_ms += 500;
        sim_run(sim, 10);
        leader->running = true;
        sim_run(sim, TIMEOUT_MS);
        assert_true(is_in_first_term());
    }
}

SIM_TEST(a_follower_that_may_not_stand_still_gives_its_vote)
{
    cluster_open(test_state, true);
    sim_other_than(sim, leader)->may_not_stand = true;
    expect_failover_after(QUICK_MS, QUICK_MS);
}
