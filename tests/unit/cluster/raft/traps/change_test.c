/* What libraft's core (0.22) does to those who do not know it, with changes of the configuration
 * and with snapshots. Each test fails if the driver's guard against that trap is removed. */
#include "unit/cluster/raft/simulation.h"

#include "cluster/raft/backend.h"
#include "cluster/replica/replica_private.h"

static unsigned changes_sent;

static int send_and_look_for_changes(void *context, const struct raft_message *message,
                                     driver_sent done, void *owner)
{
    const struct raft_append_entries *append = &message->append_entries;

    for (unsigned i = 0; message->type == RAFT_APPEND_ENTRIES && i < append->n_entries; i++) {
        if (append->entries[i].type != RAFT_CHANGE) {
            continue;
        }
        assert_int_equal(i, 0);
        changes_sent++;
    }
    return sim_send(context, message, done, owner);
}

SIM_TEST(a_change_begins_a_message_of_its_own)
{
    struct sim *sim = sim_open(test_state, 4, 3);
    struct sim_node *leader = sim_wait_for_leader(sim);
    struct sim_node *follower = sim_other_than(sim, leader);

    sim_crash(&sim->nodes[3]); /* A spare is sent nothing */
    sim_wait_for_agreement(sim);
    changes_sent = 0;
    leader->send = send_and_look_for_changes;
    sim_cut_off(sim, follower, true);
    raft_index index = sim_write_many(leader, 5, 64, 0);
    assert_int_equal(sim_add(leader, 3, RAFT_SPARE), 0);
    index = sim_write_many(leader, 5, 64, 0);
    sim_run(sim, 50);
    sim_cut_off(sim, follower, false); /* It is sent all of this at once */
    sim_wait_until_applied(sim, follower, index);
    assert_true(changes_sent >= 3);
}

SIM_TEST(a_change_behind_other_entries_is_known_by_its_own_index)
{
    static const struct sim_given given[] = {{2, RAFT_COMMAND, 0}, {2, RAFT_CHANGE, 4}};
    struct sim *sim = sim_open(test_state, 4, 3);
    struct sim_node *node = &sim->nodes[1];
    const struct raft *raft = &node->driver.raft;

    sim_receive(node, 2, 1, SIM_FIRST_TERM, 1, given, 2);
    sim_settle(node);
    assert_true(raft->configuration_uncommitted_index == 3);
    sim_receive(node, 2, 3, 2, 3, NULL, 0);
    assert_true(raft->configuration_uncommitted_index == 0);
    assert_true(raft->configuration_committed_index == 3);
    assert_int_equal(raft->configuration.n, 4);
}

SIM_TEST(a_second_change_is_refused_until_the_first_is_committed)
{
    struct sim *sim = sim_open(test_state, 5, 3);
    struct sim_node *leader = sim_wait_for_leader(sim);
    struct driver *driver = &leader->driver;
    raft_id follower = sim_other_than(sim, leader)->id;

    assert_int_equal(sim_add(leader, 3, RAFT_SPARE), 0);
    assert_int_equal(sim_add(leader, 4, RAFT_SPARE), RAFT_CANTCHANGE);
    assert_int_equal(driver_server_assign(driver, 4, RAFT_STANDBY), RAFT_CANTCHANGE);
    assert_int_equal(driver_server_remove(driver, follower), RAFT_CANTCHANGE);
    assert_int_equal(driver_server_readdress(driver, follower, "elsewhere:1"), RAFT_CANTCHANGE);
    assert_int_equal(driver_server_promote(driver, 4), RAFT_CANTCHANGE);
    sim_run(sim, 100);
    assert_int_equal(sim_add(leader, 4, RAFT_SPARE), 0);
    sim_run(sim, 100);
    assert_true(driver->raft.configuration_uncommitted_index == 0);
    assert_int_equal(driver->raft.configuration.n, 5);
}

SIM_TEST(a_change_that_the_core_refuses_leaves_no_trace)
{
    static const struct sim_given given = {2, RAFT_CHANGE, 4};
    struct sim *sim = sim_open(test_state, 4, 3);
    struct sim_node *leader = sim_wait_for_leader(sim);
    struct driver *driver = &leader->driver;
    struct raft_buffer payload = sim_payload(sim, &given);
    raft_index index, last;

    sim_crash(&sim->nodes[3]);
    assert_int_equal(sim_add(leader, 3, RAFT_SPARE), 0);
    last = driver->log.last;
    assert_int_equal(driver_submit(driver, RAFT_CHANGE, payload, NULL), RAFT_CANTCHANGE);
    raft_free(payload.base);
    assert_true(driver->log.last == last && raft_last_index(&driver->raft) == last);
    assert_int_equal(sim_write(leader, 8, &index), 0);
    assert_true(index == last + 1);
    sim_wait_until_applied(sim, leader, index);
}

/* The follower learns that the first is committed only when it has the second already. */
SIM_TEST(a_change_that_is_rolled_back_leaves_the_one_before_it)
{
    static const struct sim_given changes[] = {{2, RAFT_CHANGE, 4}, {2, RAFT_CHANGE, 5}};
    static const struct sim_given instead = {3, RAFT_COMMAND, 0};
    struct sim *sim = sim_open(test_state, 5, 3);
    struct sim_node *node = &sim->nodes[1];
    const struct raft *raft = &node->driver.raft;

    sim_receive(node, 2, 1, SIM_FIRST_TERM, 1, &changes[0], 1);
    sim_settle(node);
    sim_receive(node, 2, 2, 2, 1, &changes[1], 1);
    sim_settle(node);
    assert_int_equal(raft->configuration.n, 5);
    sim_receive(node, 2, 3, 2, 2, NULL, 0);
    sim_settle(node);
    assert_true(raft->configuration_committed_index == 2);
    sim_receive(node, 3, 2, 2, 2, &instead, 1);
    sim_settle(node);
    assert_int_equal(raft->configuration.n, 4);
    assert_true(raft->configuration_uncommitted_index == 0);
}

/* The same, but the first is committed and not yet applied when the second is rolled back. */
SIM_TEST(a_change_that_is_committed_outlives_the_rollback_of_a_later_one)
{
    static const struct sim_given changes[] = {{2, RAFT_CHANGE, 4}, {2, RAFT_CHANGE, 5}};
    static const struct sim_given instead = {3, RAFT_COMMAND, 0};
    struct sim *sim = sim_open(test_state, 5, 3);
    struct sim_node *node = &sim->nodes[1];
    const struct raft *raft = &node->driver.raft;

    node->apply_paused = true;
    sim_receive(node, 2, 1, SIM_FIRST_TERM, 1, &changes[0], 1);
    sim_settle(node);
    sim_receive(node, 2, 2, 2, 2, &changes[1], 1);
    sim_settle(node);
    assert_int_equal(raft->configuration.n, 5);
    sim_receive(node, 3, 2, 2, 2, &instead, 1);
    sim_settle(node);
    assert_int_equal(raft->configuration.n, 4); /* It counts votes by what the log says */
    assert_true(raft->configuration_uncommitted_index == 2);
    node->apply_paused = false;
    sim_settle(node);
    assert_true(node->applied == 2);
    assert_int_equal(raft->configuration.n, 4);
    assert_int_equal(node->driver.configuration.n, 4);
    assert_true(raft->configuration_uncommitted_index == 0);
    assert_true(raft->configuration_committed_index == 2);
}

/* ---- Snapshots ---- */

static void offer(struct sim_node *node, raft_term term, raft_index index)
{
    static const struct sim_given given = {2, RAFT_CHANGE, 3};
    struct raft_message message = {.type = RAFT_INSTALL_SNAPSHOT,
                                   .server_id = 1,
                                   .server_address = node->sim->nodes[0].address};
    struct raft_install_snapshot *install = &message.install_snapshot;
    struct raft_buffer payload = sim_payload(node->sim, &given);

    install->term = term;
    install->last_index = index;
    install->last_term = term;
    install->conf_index = 1;
    assert_int_equal(raft_configuration_decode(&payload, &install->conf), 0);
    raft_free(payload.base);
    install->data.len = 8;
    install->data.base = raft_calloc(1, install->data.len);
    driver_receive(&node->driver, &message);
}

SIM_TEST(an_offered_snapshot_never_reaches_the_core)
{
    static const struct sim_given given = {2, RAFT_COMMAND, 0};
    struct sim *sim = sim_open(test_state, 3, 3);
    struct sim_node *node = &sim->nodes[1];

    sim_receive(node, 2, 1, SIM_FIRST_TERM, 1, &given, 1);
    sim_settle(node);
    for (unsigned i = 1; i <= 3; i++) {
        offer(node, 2, 1000);
        assert_int_equal(node->offered, i);
    }
    assert_false(log_waits(node->backend.log));
    assert_true(node->driver.log.last == 2 && raft_last_index(&node->driver.raft) == 2);
    assert_true(node->driver.raft.commit_index == 1 && node->applied == 1);
    /* The leader's heartbeats are taken as before. */
    sim_receive(node, 2, 2, 2, 2, NULL, 0);
    assert_true(node->driver.raft.commit_index == 2 && node->applied == 2);
}

/* Else a node that has just started on a state would fetch it once more. */
SIM_TEST(an_offer_of_what_a_node_has_is_only_answered)
{
    static const struct sim_given given = {2, RAFT_COMMAND, 0};
    struct sim *sim = sim_open(test_state, 3, 3);
    struct sim_node *node = &sim->nodes[1];

    sim_receive(node, 2, 1, SIM_FIRST_TERM, 2, &given, 1);
    sim_settle(node);
    offer(node, 2, 2);
    assert_int_equal(node->offered, 0);
    assert_false(log_waits(node->backend.log));
    assert_true(node->driver.log.last == 2 && raft_last_index(&node->driver.raft) == 2);
    offer(node, 2, 3);
    assert_int_equal(node->offered, 1);
}

SIM_TEST(an_offer_is_repeated_now_and_then_and_not_with_each_heartbeat)
{
    struct sim *sim = sim_open(test_state, 3, 3);
    struct sim_node *leader = sim_wait_for_leader(sim);
    struct sim_node *behind = sim_other_than(sim, leader);

    sim_cut_off(sim, behind, true);
    sim_write_many(leader, 100, 64, 0);
    sim_run(sim, 500);
    assert_int_equal(sim_snapshot(leader, leader->applied, 5, UINT64_MAX), 0);
    sim_run(sim, 50);
    sim_cut_off(sim, behind, false);
    sim_run(sim, 100000);
    assert_ptr_equal(sim_wait_for_leader(sim), leader);
    assert_in_range(behind->offered, 20, 2 + 100000 / DRIVER_SNAPSHOT_OFFER_MS);
}

static struct raft_io_snapshot_put *waiting;

static int snapshot_put_later(struct raft_io *io, unsigned trailing,
                              struct raft_io_snapshot_put *put,
                              const struct raft_snapshot *snapshot, raft_io_snapshot_put_cb done)
{
    sim_node_of(io)->first_kept = snapshot->index + 1 - trailing;
    waiting = put;
    put->cb = done;
    return 0;
}

SIM_TEST(one_snapshot_is_taken_at_a_time)
{
    struct sim *sim = sim_open(test_state, 1, 1);
    struct sim_node *node = sim_wait_for_leader(sim);
    struct driver *driver = &node->driver;

    sim_write_many(node, 20, 8, 0);
    sim_run(sim, 100);
    node->backend.io.snapshot_put = snapshot_put_later;
    assert_int_equal(sim_snapshot(node, 10, 1, UINT64_MAX), 0);
    assert_int_equal(sim_snapshot(node, 15, 1, UINT64_MAX), RAFT_BUSY);
    waiting->cb(waiting, 0);
    assert_int_equal(sim_snapshot(node, 15, 1, UINT64_MAX), 0);
    waiting->cb(waiting, 0);
    assert_true(driver->snapshot_index == 15);
    assert_true(driver->log.first == driver->raft.trail.offset + 1);
}

TEST(a_snapshots_contents_are_not_taken_for_compressed_data)
{
    static const unsigned char lz4_frame[] = {0x04, 0x22, 0x4d, 0x18};
    unsigned char contents[BACKEND_SNAPSHOT_BYTES];

    backend_snapshot_contents(0x184d2204, 0x184d2204, contents);
    assert_memory_not_equal(contents, lz4_frame, sizeof(lz4_frame));
    assert_true(sizeof(contents) <= 4096); /* It travels as one message */
}
