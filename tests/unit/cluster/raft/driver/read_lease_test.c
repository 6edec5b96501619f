/* No node is elected while another has the read lease. On a simulated network, disk and clock. */
#include "unit/cluster/raft/simulation.h"

#define STORIES      8
#define FAR_DELAY_MS 40

static struct sim *sim;
static struct sim_node *leader;

static void confirmed(void *owner, int status, raft_index index)
{
}

static bool has_lease(void)
{
    return driver_read_lease_until_ms(&leader->driver) > sim->now_ms;
}

/* Messages take `delay_ms`. */
static void cluster_open(void **state, size_t n, size_t n_voters, uint64_t delay_ms)
{
    sim_close(state);
    sim = sim_open(state, n, n_voters);
    sim->network.delay_ms_max = 1;
    sim_wait_for_leader(sim);
    sim_run(sim, SIM_ELECTION_MS);
    leader = sim_wait_for_leader(sim);
    sim_write_many(leader, 1, 8, SIM_ELECTION_MS);
    sim->network.delay_ms_min = delay_ms - 1;
}

static void round_run(void)
{
    assert_int_equal(driver_confirm(&leader->driver, confirmed, NULL), 0);
    sim_run(sim, 2 * (sim->network.delay_ms_min + 2));
}

/* The second round asks for a promise that fits the first one's round trip. */
static void lease_take(void)
{
    round_run();
    round_run();
    assert_true(has_lease());
}

static void port_close(const struct sim_node *spared)
{
    for (struct sim_node *node = sim->nodes; node < sim->nodes + sim->n; node++) {
        if (node != leader && node != spared) {
            driver_peer_refused(&node->driver, leader->id);
        }
    }
}

/* Returns how long the election took. */
static uint64_t successor_await(void)
{
    const uint64_t began_ms = sim->now_ms;
    for (;;) {
        sim_turn(sim);
        assert_true(sim->now_ms < began_ms + 20 * SIM_ELECTION_MS);
        for (const struct sim_node *node = sim->nodes; node < sim->nodes + sim->n; node++) {
            if (node != leader && node->running && driver_is_leader(&node->driver)) {
                assert_false(has_lease());
                return sim->now_ms - began_ms;
            }
        }
    }
}

SIM_TEST(voters_that_find_the_port_closed_wait_for_the_lease_and_hardly_longer)
{
    for (int i = 0; i < STORIES; i++) {
        cluster_open(test_state, i % 2 == 0 ? 3 : 5, i % 2 == 0 ? 3 : 5, 1);
        lease_take();
        sim_cut_off(sim, leader, true);
        port_close(NULL);
        assert_true(successor_await() < 80);
    }
}

/* The leader's majority is itself and `voter`. The third node has promised nothing. */
static struct sim_node *lease_take_from_one(void)
{
    struct sim_node *voter = sim_other_than(sim, leader);
    for (size_t i = 0; i < sim->n; i++) {
        sim->network.cut[leader->id - 1][i] = &sim->nodes[i] != voter;
    }
    lease_take();
    sim_cut_off(sim, leader, true);
    return voter;
}

SIM_TEST(a_voter_keeps_its_promise_after_a_restart)
{
    for (int i = 0; i < STORIES; i++) {
        cluster_open(test_state, 3, 3, 1);
        struct sim_node *voter = lease_take_from_one();
        sim_crash(voter);
        sim_start(voter);
        port_close(voter);
        successor_await();
    }
}

SIM_TEST(a_voter_keeps_a_promise_that_is_longer_than_its_own_timeout)
{
    for (int i = 0; i < STORIES; i++) {
        cluster_open(test_state, 3, 3, FAR_DELAY_MS);
        struct sim_node *voter = lease_take_from_one();
        sim->network.delay_ms_min = 0;
        raft_set_election_timeout(&voter->driver.raft, 10);
        voter->driver.raft.follower_state.randomized_election_timeout = 10;
        driver_timer_arm(&voter->driver);
        port_close(voter);
        successor_await();
    }
}

SIM_TEST(a_late_answer_brings_no_lease)
{
    cluster_open(test_state, 3, 3, 1);
    assert_int_equal(driver_confirm(&leader->driver, confirmed, NULL), 0);
    sim->network.delay_ms_min = 60;
    for (int i = 0; i < 70; i++) {
        sim_turn(sim);
        assert_false(has_lease());
    }
    assert_true(driver_round_is_confirmed(&leader->driver, leader->driver.nonce - 1));
}

SIM_TEST(over_slow_links_a_lease_outlasts_its_renewal)
{
    cluster_open(test_state, 3, 3, FAR_DELAY_MS);
    lease_take();
    for (int i = 0; i < 10; i++) {
        while (sim->now_ms < leader->driver.read_lease.renew_ms) {
            sim_turn(sim);
        }
        const uint64_t until_ms = driver_read_lease_until_ms(&leader->driver);
        round_run();
        assert_true(sim->now_ms < until_ms && has_lease());
    }
}

SIM_TEST(a_probe_of_another_kind_is_no_read_round)
{
    struct driver_probe probe;
    assert_true(driver_probe_decode(
        driver_probe_encode((struct driver_probe){7, DRIVER_PROMISE_MS_MAX}), &probe));
    assert_true(probe.nonce == 7 && probe.promise_ms == DRIVER_PROMISE_MS_MAX);
    assert_false(driver_probe_decode(DRIVER_NONCE_BASE + (UINT64_C(1) << 60) + 7, &probe));
}

SIM_TEST(a_transfer_ends_the_lease_and_waits_for_no_promise)
{
    cluster_open(test_state, 3, 3, 1);
    lease_take();
    assert_int_equal(driver_transfer(&leader->driver, sim_other_than(sim, leader)->id), 0);
    assert_false(has_lease());
    assert_true(successor_await() < 20);
}

SIM_TEST(a_change_of_the_voters_needs_new_promises)
{
    cluster_open(test_state, 3, 3, 1);
    lease_take();
    assert_int_equal(driver_server_remove(&leader->driver, sim_other_than(sim, leader)->id), 0);
    sim_run(sim, 20);
    assert_false(has_lease());
    sim_run(sim, SIM_HEARTBEAT_MS);
    lease_take();
}

SIM_TEST(a_leader_has_no_lease_while_a_follower_is_ahead_of_its_state)
{
    raft_index index;
    cluster_open(test_state, 3, 3, 1);
    leader->apply_paused = true;
    assert_int_equal(sim_write(leader, 8, &index), 0);
    sim_wait_until_applied(sim, sim_other_than(sim, leader), index);
    round_run();
    assert_false(has_lease());
    leader->apply_paused = false;
    driver_resume(&leader->driver);
    assert_true(has_lease());
}
