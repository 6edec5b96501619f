/* Whether a leader is believed for as long as its followers answer, and no longer. On a simulated
 * network, disk and clock. */
#include "unit/cluster/raft/simulation.h"

#include "cluster/raft/driver/leader_trust.h"

#define TIMEOUTS 20

/* Then no heartbeat is ever due. */
SIM_TEST(a_leader_under_steady_writes_is_believed_all_the_time)
{
    struct sim *sim = sim_open(test_state, 3, 3);
    const struct leader_trust trust = {0};
    struct sim_node *leader = sim_wait_for_leader(sim);

    for (int i = 0; i < TIMEOUTS * SIM_ELECTION_MS; i++) {
        raft_index index;
        if (i % 4 == 0) {
            assert_int_equal(sim_write(leader, 8, &index), 0);
        }
        sim_turn(sim);
        assert_true(leader_trust_until_ms(&trust, &leader->driver) > sim->now_ms);
    }
}

SIM_TEST(a_leader_without_writes_is_believed_all_the_time)
{
    struct sim *sim = sim_open(test_state, 3, 3);
    const struct leader_trust trust = {0};
    const struct sim_node *leader = sim_wait_for_leader(sim);

    for (int i = 0; i < TIMEOUTS * SIM_ELECTION_MS; i++) {
        sim_turn(sim);
        assert_true(leader_trust_until_ms(&trust, &leader->driver) > sim->now_ms);
    }
}

/* One of three is no majority with the leader of five. */
SIM_TEST(a_leader_is_not_believed_once_a_majority_may_have_elected_another)
{
    struct sim *sim = sim_open(test_state, 5, 5);
    const struct leader_trust trust = {0};
    const struct sim_node *leader = sim_wait_for_leader(sim);
    size_t n_cut = 0;

    sim_run(sim, SIM_ELECTION_MS);
    for (size_t i = 0; i < sim->n && n_cut < 3; i++) {
        if (&sim->nodes[i] != leader) {
            sim->network.cut[i][leader->id - 1] = sim->network.cut[leader->id - 1][i] = true;
            n_cut++;
        }
    }
    sim_run(sim, SIM_ELECTION_MS);
    assert_true(leader_trust_until_ms(&trust, &leader->driver) <= sim->now_ms);
}
