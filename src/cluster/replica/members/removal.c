/* Takes a member out of the cluster, or takes its vote. Raft loop; see change.c.
 *
 *   found                           next step
 *   it is this node, the leader     hand leadership over; the new leader continues
 *   server in the configuration     change the configuration to one without it, or without its vote
 *   its row                         propose MEMBER_REMOVE
 *   neither, change committed       done
 *
 * Refuses to take a vote if no quorum of the remaining voters answers, unless forced. The change itself
 * might still find its majority, but no later entry would. */
#include "cluster/replica/replica_private.h"

#include <string.h>

/* Otherwise stopping all nodes would leave the data with the last of them. */
#define STAYING_VOTERS 3

static bool quorum_survives(const struct driver *driver, struct change *change,
                            const struct raft_server *leaving, const char *name)
{
    unsigned left = 0;
    unsigned answering = 0;
    for (unsigned i = 0; i < driver->raft.configuration.n; i++) {
        const struct raft_server *server = &driver->raft.configuration.servers[i];
        if (server->role != RAFT_VOTER || server->id == leaving->id) {
            continue;
        }
        left++;
        answering += driver_peer_answers(driver, server->id) ? 1 : 0;
    }
    if (left == 0) {
        change_explain(change, "%s is the last voter: the cluster needs it", name);
        return false;
    }
    if (answering > left / 2 || change->operation->change->force) {
        return true;
    }
    change_explain(change,
                   "without %s there are %u voters, of which only %u answer: the cluster would "
                   "lose its majority (force=true does it anyway)",
                   name, left, answering);
    return false;
}

/* Prepares a change of the configuration that takes the server's vote, if it has one. 0: the
 * configuration can change now. */
static int vote_release(struct replica *replica, struct change *change,
                        const struct raft_server *server, const char *name)
{
    struct driver *driver = &replica->driver;
    if (server->role == RAFT_VOTER && !quorum_survives(driver, change, server, name)) {
        return driver_newly_elected(driver) ? CHANGE_WAITS : REPLICA_CONFLICT;
    }
    if (server->id == driver->raft.id) {
        /* The requester is then sent to the new leader, and asks there again. */
        int result = handover_step(replica, change, "");
        return result == 0 ? CHANGE_WAITS : result;
    }
    /* The server that is being caught up can continue later. */
    if (driver->promoting != 0) {
        change_promotion_give_up(replica);
    }
    return driver->raft.configuration_uncommitted_index != 0 || driver->promoting != 0
               ? CHANGE_WAITS
               : 0;
}

int removal_server_step(struct replica *replica, struct change *change,
                        const struct raft_server *server, const char *name)
{
    int result = vote_release(replica, change, server, name);
    return result != 0 ? result
                       : change_configuration_result(
                             change, driver_server_remove(&replica->driver, server->id));
}

int demotion_step(struct replica *replica, struct change *change, const char *name)
{
    struct driver *driver = &replica->driver;
    const struct raft_server *server = driver_server_find(driver, identity_raft_id(name));
    if (server == NULL) {
        change_explain(change, "there is no member %s", name);
        return REPLICA_NO_MEMBER;
    }
    if (server->role == RAFT_STANDBY) {
        return driver->raft.configuration_uncommitted_index != 0 ? CHANGE_WAITS : 0;
    }
    if (!observers_known(replica, change)) {
        return REPLICA_CONFLICT;
    }
    int result = vote_release(replica, change, server, name);
    return result != 0 ? result
                       : change_configuration_result(
                             change, driver_server_assign(driver, server->id, RAFT_STANDBY));
}

int removal_step(struct replica *replica, struct change *change, const char *name)
{
    uint64_t raft_id = identity_raft_id(name);
    const struct raft_server *server = driver_server_find(&replica->driver, raft_id);
    if (server != NULL) {
        change->found = true;
        return removal_server_step(replica, change, server, name);
    }
    if (replica->driver.raft.configuration_uncommitted_index != 0 || change->row_proposed) {
        return CHANGE_WAITS;
    }
    if (state_member_find(replica->state, raft_id) != NULL) {
        change->found = true;
        size_t bytes = 0;
        void *command = command_member_remove(raft_id, clock_wall_ms(), &bytes);
        return change_propose_row(replica, change, command, bytes);
    }
    if (change->found || change->join_ended) {
        return 0;
    }
    change_explain(change, "there is no member %s", name);
    return REPLICA_NO_MEMBER;
}

/* ---- Nodes that leave by themselves ---- */

static int departure_permit(struct replica *replica, struct change *change,
                            const struct command_member *row)
{
    const struct raft *raft = &replica->driver.raft;
    const struct raft_server *server = driver_server_find(&replica->driver, row->raft_id);
    unsigned n_voters = 0;
    raft_index match = 0;
    for (unsigned i = 0; i < raft->configuration.n; i++) {
        n_voters += raft->configuration.servers[i].role == RAFT_VOTER;
    }
    if (row->incarnation != change->operation->change->join.incarnation) {
        change_explain(change, "the member %s has another data directory", row->name);
        return REPLICA_CONFLICT;
    }
    if (server != NULL && server->role == RAFT_VOTER && n_voters <= STAYING_VOTERS) {
        change_explain(change, "the last %d voters stay; tierkv members remove %s takes it out",
                       STAYING_VOTERS, row->name);
        return REPLICA_CONFLICT;
    }
    if (raft_match_index(raft, row->raft_id, &match) == 0 && match != 0) {
        truncate_keep_for_absent(replica, match);
    }
    return 0;
}

/* Without the same addresses, two nodes with one name would take each other's place at every restart. */
static int loss_permit(struct replica *replica, struct change *change,
                       const struct command_member *row)
{
    const struct replica_join *node = &change->operation->change->join;
    bool alive;
    if (strcmp(row->http_address, node->http_address) != 0 ||
        strcmp(row->raft_address, node->raft_address) != 0) {
        change_explain(change, "the member %s has other addresses: %s and %s", row->name,
                       row->http_address, row->raft_address);
        return REPLICA_CONFLICT;
    }
    const int result = change_ask_alive(replica, change, row->raft_id, &alive);
    if (result != 0 || !alive) {
        return result;
    }
    /* An observer counts as alive for an election timeout after its last answer. */
    if (replica_now_ms(replica) - change->began_ms <= replica->options.election_timeout_ms) {
        return CHANGE_WAITS;
    }
    change_explain(change, "%s is alive at %s", row->name, row->http_address);
    return REPLICA_CONFLICT;
}

int leave_step(struct replica *replica, struct change *change)
{
    const struct replica_change *request = change->operation->change;
    const struct command_member *row =
        state_member_find(replica->state, identity_raft_id(request->name));
    const int result = row == NULL                      ? 0
                       : request->join.incarnation != 0 ? departure_permit(replica, change, row)
                                                        : loss_permit(replica, change, row);
    change->found = true; /* A node that is no member has what it asks for */
    return result != 0 ? result : removal_step(replica, change, request->name);
}
