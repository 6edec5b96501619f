/* Read rounds that overlap. */
#include "unit/cluster/raft/simulation.h"

#define READS 200

/* Static, since a test that fails leaves them to its teardown. */
static struct reading {
    bool done;
    int status;
    raft_index index;
} readings[READS];

static void read_done(void *owner, int status, raft_index index)
{
    struct reading *reading = owner;
    assert_false(reading->done);
    *reading = (struct reading){.done = true, .status = status, .index = index};
}

/* `witness` may be NULL. */
static const struct reading *read_begin(struct sim_node *leader, size_t number,
                                        const struct sim_node *witness)
{
    const struct driver_witness named = {.id = witness != NULL ? witness->id : 0,
                                         .term = witness != NULL ? witness->driver.raft.current_term
                                                                 : 0};
    readings[number] = (struct reading){0};
    assert_int_equal(driver_read_witnessed(&leader->driver, named, read_done, &readings[number]),
                     0);
    return &readings[number];
}

/* A leader that receives only what the test gives it. */
static struct sim_node *leader_cut_off(struct sim *sim)
{
    struct sim_node *leader = sim_wait_for_leader(sim);
    sim_write_everywhere(sim, leader);
    sim_run(sim, 100);
    sim_cut_off(sim, leader, true);
    return leader;
}

/* What a follower has answered to that round, in the leader's term. */
static void answer_arrives(struct sim_node *leader, uint64_t nonce)
{
    const struct sim_node *follower = sim_other_than(leader->sim, leader);
    struct raft_message message = {
        .type = RAFT_APPEND_ENTRIES_RESULT,
        .server_id = follower->id,
        .server_address = follower->address,
        .append_entries_result = {.term = leader->driver.raft.current_term,
                                  .rejected = DRIVER_NONCE_BASE + nonce}};
    driver_receive(&leader->driver, &message);
}

SIM_TEST(a_followers_read_does_not_wait_for_the_rounds_of_others)
{
    struct sim *sim = sim_open(test_state, 3, 3);
    struct sim_node *leader = leader_cut_off(sim);
    const struct reading *own = read_begin(leader, 0, NULL);
    const struct reading *forwarded = read_begin(leader, 1, sim_other_than(sim, leader));
    assert_true(forwarded->done && forwarded->status == 0);
    assert_false(own->done);
}

SIM_TEST(a_confirmed_read_waits_until_committed_entries_are_applied)
{
    struct sim *sim = sim_open(test_state, 3, 3);
    struct sim_node *leader = sim_wait_for_leader(sim);
    struct sim_node *follower = sim_other_than(sim, leader);
    raft_index index;
    leader->apply_paused = true;
    assert_int_equal(sim_write(leader, 8, &index), 0);
    sim_wait_until_applied(sim, follower, index);
    const struct reading *own = read_begin(leader, 0, NULL);
    const struct reading *forwarded = read_begin(leader, 1, follower);
    sim_run(sim, 100);
    assert_false(own->done || forwarded->done);
    leader->apply_paused = false;
    sim_turn(sim);
    assert_true(own->done && own->index >= index);
    assert_true(forwarded->done && forwarded->index >= index);
}

SIM_TEST(a_confirmation_waits_for_a_majority_and_for_nothing_else)
{
    struct sim *sim = sim_open(test_state, 3, 3);
    struct sim_node *leader = sim_wait_for_leader(sim);
    raft_index index;
    sim_write_everywhere(sim, leader);
    leader->apply_paused = true;
    assert_int_equal(sim_write(leader, 8, &index), 0);
    sim_wait_until_applied(sim, sim_other_than(sim, leader), index);
    readings[0] = (struct reading){0};
    assert_int_equal(driver_confirm(&leader->driver, read_done, &readings[0]), 0);
    assert_false(readings[0].done);
    sim_run(sim, 100);
    assert_true(readings[0].done && readings[0].status == 0);
    leader->apply_paused = false;
}

SIM_TEST(a_round_begins_while_the_last_is_under_way)
{
    struct sim *sim = sim_open(test_state, 3, 3);
    struct sim_node *leader = leader_cut_off(sim);
    const struct reading *first = read_begin(leader, 0, NULL);
    const uint64_t nonce = leader->driver.nonce;
    const struct reading *second = read_begin(leader, 1, NULL);
    sim_run(sim, 3);
    assert_int_equal(leader->driver.nonce, nonce + 1);
    const struct reading *third = read_begin(leader, 2, NULL);

    answer_arrives(leader, nonce);
    assert_true(first->done && !second->done);
    answer_arrives(leader, nonce + 1);
    assert_true(second->done && !third->done);
}

SIM_TEST(few_rounds_are_under_way_however_many_reads_come)
{
    struct sim *sim = sim_open(test_state, 3, 3);
    struct sim_node *leader = leader_cut_off(sim);
    const uint64_t rounds = leader->driver.read_rounds;
    for (size_t i = 0; i < READS; i++) {
        read_begin(leader, i, NULL);
        sim_turn(sim);
    }
    assert_in_range(leader->driver.read_rounds - rounds, 10, READS / 5);
}

SIM_TEST(a_late_answer_does_not_let_a_former_leader_serve_a_later_read)
{
    struct sim *sim = sim_open(test_state, 3, 3);
    struct sim_node *former = leader_cut_off(sim);
    const struct reading *early = read_begin(former, 0, NULL);
    const uint64_t nonce = former->driver.nonce;

    former->running = false; /* Its process is paused */
    sim_run(sim, 1);
    struct sim_node *leader = sim_wait_for_leader(sim);
    raft_index index;
    assert_int_equal(sim_write(leader, 8, &index), 0);
    sim_wait_until_applied(sim, leader, index);
    former->running = true;

    const struct reading *late = read_begin(former, 1, NULL);
    const struct reading *forwarded = read_begin(former, 2, leader);
    answer_arrives(former, nonce);
    assert_true(early->done && early->status == 0);
    sim_run(sim, 10 * SIM_ELECTION_MS);
    assert_true(late->done && forwarded->done);
    assert_int_equal(late->status, RAFT_LEADERSHIPLOST);
    assert_int_equal(forwarded->status, RAFT_LEADERSHIPLOST);
}

/* Returns whether the round of a read that one follower confirms at once has left the other out. */
static bool quick_read_is_partial(struct sim_node *leader, size_t number)
{
    const struct reading *reading = read_begin(leader, number, NULL);
    const bool is_partial = leader->driver.round_is_partial;
    answer_arrives(leader, leader->driver.nonce);
    assert_true(reading->done && reading->status == 0);
    return is_partial;
}

SIM_TEST(rounds_in_quick_succession_ask_only_the_first_majority)
{
    struct sim *sim = sim_open(test_state, 3, 3);
    struct sim_node *leader = leader_cut_off(sim);
    sim_run(sim, 100);
    assert_false(quick_read_is_partial(leader, 0));
    assert_true(quick_read_is_partial(leader, 1));
    sim_run(sim, 5);
    assert_false(quick_read_is_partial(leader, 2));
}

SIM_TEST(a_read_soon_asks_the_late_follower_if_the_first_is_gone)
{
    struct sim *sim = sim_open(test_state, 3, 3);
    struct sim_node *leader = sim_wait_for_leader(sim);
    sim_write_everywhere(sim, leader);
    sim_run(sim, 200);
    (void)quick_read_is_partial(leader, 0);
    sim_crash(sim_other_than(sim, leader));
    const struct reading *reading = read_begin(leader, 1, NULL);
    assert_true(leader->driver.round_is_partial);
    sim_run(sim, 30);
    assert_true(reading->done && reading->status == 0);
}
