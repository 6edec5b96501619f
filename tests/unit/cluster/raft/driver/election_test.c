/* Elections after damage to the end of a log. On a simulated network, disk and clock. */
#include "unit/cluster/raft/simulation.h"

#define LONG_MS (UINT64_C(10) * SIM_ELECTION_MS)

struct roles {
    struct sim_node *leader, *damaged, *behind;
};

/* Only the leader and one follower have the last entry. That follower is down, and its copy is damaged. */
static struct roles last_entry_damage(struct sim *sim, bool is_applied)
{
    struct sim_node *leader = sim_wait_for_leader(sim);
    const struct roles roles = {leader, &sim->nodes[leader->id % 3],
                                &sim->nodes[(leader->id + 1) % 3]};
    sim_write_everywhere(sim, leader);
    sim_run(sim, 100);
    sim_cut_off(sim, roles.behind, true);
    roles.damaged->apply_paused = !is_applied;
    sim_wait_until_applied(sim, leader, sim_write_many(leader, 1, 2048, 100));
    sim_crash(roles.damaged);
    roles.damaged->apply_paused = false;
    assert_true(log_disk_files_damage_last(roles.damaged->disk));
    return roles;
}

static void leader_replace(struct sim *sim, struct roles roles)
{
    sim_crash(roles.leader);
    sim_run(sim, 100); /* Its messages get lost */
    sim_start(roles.damaged);
    sim_cut_off(sim, roles.behind, false);
}

SIM_TEST(a_node_with_a_damaged_last_entry_elects_nobody_who_lacks_it)
{
    struct sim *sim = sim_open(test_state, 3, 3);
    const struct roles roles = last_entry_damage(sim, false);
    leader_replace(sim, roles);
    sim_run(sim, LONG_MS);
    assert_null(sim_leader(sim));

    (void)log_leave(roles.damaged->backend.log, UINT64_MAX); /* A new segment hides the damage */
    sim_run(sim, 100);
    sim_crash(roles.damaged);
    sim_start(roles.damaged);
    assert_int_equal(log_damage(roles.damaged->backend.log)->error, 0);
    sim_run(sim, LONG_MS);
    assert_null(sim_leader(sim));

    sim_cut_off(sim, roles.behind, true);
    sim_start(roles.leader);
    assert_ptr_equal(sim_wait_for_leader(sim), roles.leader);
    sim_wait_until_applied(sim, roles.damaged, sim->committed);
    sim_crash(roles.leader);
    sim_run(sim, 100);
    sim_cut_off(sim, roles.behind, false);
    assert_ptr_equal(sim_wait_for_leader(sim), roles.damaged);
    sim_wait_for_agreement(sim);
}

SIM_TEST(a_node_with_a_damaged_last_entry_takes_no_handover)
{
    struct sim *sim = sim_open(test_state, 3, 3);
    const struct roles roles = last_entry_damage(sim, false);
    struct driver *driver = &roles.damaged->driver;
    leader_replace(sim, roles);
    const raft_term term = driver->raft.current_term;
    const raft_index last = driver->log.last;
    const raft_term last_term = log_cache_at(&driver->log, last)->term;
    sim_receive(roles.damaged, term, last, last_term, 0, NULL, 0);
    driver_receive(driver, &(struct raft_message){.type = RAFT_TIMEOUT_NOW,
                                                  .server_id = 1,
                                                  .server_address = "1",
                                                  .timeout_now = {.term = term,
                                                                  .last_log_index = last,
                                                                  .last_log_term = last_term}});
    assert_int_equal(driver->raft.state, RAFT_FOLLOWER);
}

/* The driver of cluster/replica/transfer/stateless_voter.c */
TEST(a_node_without_a_state_goes_by_the_end_that_it_has_lost)
{
    static const struct driver driver = {
        .health = DRIVER_LACKS_STATE, .applied = BACKEND_ANY_STATE, .lost = {7, 2}};
    assert_false(driver_may_elect(&driver, (struct driver_position){6, 2}));
    assert_false(driver_may_elect(&driver, (struct driver_position){8, 1}));
    assert_true(driver_may_elect(&driver, (struct driver_position){7, 2}));
    assert_true(driver_may_elect(&driver, (struct driver_position){6, 3}));
}

SIM_TEST(a_leader_sends_a_confirmed_entry_again)
{
    struct sim *sim = sim_open(test_state, 3, 3);
    const struct roles roles = last_entry_damage(sim, false);
    sim_cut_off(sim, roles.behind, false);
    sim_start(roles.damaged);
    sim_wait_for_agreement(sim);
}

SIM_TEST(a_node_whose_state_has_the_damaged_entry_can_lead)
{
    struct sim *sim = sim_open(test_state, 3, 3);
    const struct roles roles = last_entry_damage(sim, true);
    leader_replace(sim, roles);
    sim_run(sim, 3 * LONG_MS);
    assert_true(roles.behind->offered > 0);
    assert_int_equal(roles.behind->driver.elections, 0);
}

SIM_TEST(a_node_elects_nobody_who_is_behind_its_state)
{
    struct sim *sim = sim_open(test_state, 3, 3);
    const struct roles roles = last_entry_damage(sim, true);
    sim_start(roles.damaged);
    log_disk_files_lose(roles.damaged->disk, false, true); /* With its receipt */
    sim_crash(roles.damaged);
    leader_replace(sim, roles);
    sim_run(sim, LONG_MS);
    assert_int_equal(roles.behind->driver.elections + roles.damaged->driver.elections, 0);
}

SIM_TEST(after_a_power_cut_in_a_write_any_majority_elects)
{
    struct sim *sim = sim_open(test_state, 3, 3);
    for (size_t round = 0; round < 12; round++) {
        struct sim_node *leader = sim_wait_for_leader(sim);
        sim_write_everywhere(sim, leader);
        for (size_t i = 0; i < 3; i++) {
            sim->nodes[i].disk_stalled = true;
        }
        sim_write_many(leader, 1, 8192, 30);
        for (size_t i = 0; i < 3; i++) {
            sim_crash(&sim->nodes[i]);
            sim->nodes[i].disk_stalled = false;
        }
        sim_start(&sim->nodes[round % 3]);
        sim_start(&sim->nodes[(round + 1) % 3]);
        assert_int_equal(sim_wait_for_leader(sim)->backend.lost.index, 0);
        sim_start(&sim->nodes[(round + 2) % 3]);
    }
}
