/* Takes a member out of the cluster, or takes its vote. change.c calls the step functions on the
 * Raft loop until the change is done. Each call acts on the first case that applies:
 *
 *   case                            next step
 *   the member is this leader       hand leadership over; the new leader continues
 *   it is in the configuration      warn it (farewell.h) and remove it, or take only its vote
 *   it is in the member table       propose MEMBER_REMOVE
 *   neither, change committed       done
 *
 * Unless the request is forced, a vote is taken only if a quorum of the remaining voters answers.
 * Without that quorum the change itself might still be committed, but no later entry would.
 * Likewise, a member is removed only if the others no longer need its history.
 */
#include "cluster/replica/replica_private.h"

#include "cluster/replica/history/sharing.h"
#include "cluster/replica/members/change.h"
#include "cluster/replica/members/farewell.h"
#include "cluster/replica/truncate.h"

#include <string.h>

/* Voters may leave at their own request only while there are more than this many. Without this
 * limit, stopping all nodes would leave the only copy of the data with the last node. */
#define STAYING_VOTERS 3
/* A removal waits this long for a copy of the history, so that a short copy causes no refusal. */
#define COPY_WAIT_MS 3000

/* Whether a majority of the voters other than `leaving` answers. With `force`, it is enough that
 * one voter remains. Stores an explanation if the result is false. */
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

/* Prepares the removal or demotion of the server: checks the quorum, hands over leadership if the
 * server leads, and waits for other changes. Returns 0 if the configuration can change now. */
static int prepare_to_take_vote(struct replica *replica, struct change *change,
                                const struct raft_server *server, const char *name)
{
    struct driver *driver = &replica->driver;
    if (server->role == RAFT_VOTER && !quorum_survives(driver, change, server, name)) {
        return driver_newly_elected(driver) ? CHANGE_WAITS : REPLICA_CONFLICT;
    }
    if (server->id == driver->raft.id) {
        /* The leader first hands leadership to another voter. The requester is then sent to the new
         * leader, and asks there again. */
        int result = change_handover_step(replica, change, "");
        return result == 0 ? CHANGE_WAITS : result;
    }
    /* Abort another server's catch-up instead of waiting for it. It can continue later. */
    if (driver->promoting != 0) {
        change_promotion_give_up(replica);
    }
    return driver->raft.configuration_uncommitted_index != 0 || driver->promoting != 0
               ? CHANGE_WAITS
               : 0;
}

int change_removal_server_step(struct replica *replica, struct change *change,
                               const struct raft_server *server, const char *name)
{
    int result = prepare_to_take_vote(replica, change, server, name);
    if (result != 0) {
        return result;
    }
    return change_configuration_result(change, driver_server_remove(&replica->driver, server->id));
}

int change_demotion_step(struct replica *replica, struct change *change, const char *name)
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
    int result = prepare_to_take_vote(replica, change, server, name);
    if (result != 0) {
        return result;
    }
    return change_configuration_result(change,
                                       driver_server_assign(driver, server->id, RAFT_STANDBY));
}

/* Whether the member makes room for a node of its own name, which has an empty data directory. */
static bool has_lost_data(const struct replica_operation *operation)
{
    const struct replica_change *request = operation->change;
    if (operation->type == REPLICA_REPLACE) {
        return strcmp(request->join.name, request->name) == 0;
    }
    return request->is_own && request->join.incarnation == 0;
}

/* Checks that the removal of the member loses no history. Returns 0, CHANGE_WAITS or
 * REPLICA_REFUSED. */
static int check_history(struct replica *replica, struct change *change, const char *name)
{
    if (change->operation->change->force || has_lost_data(change->operation)) {
        return 0;
    }
    const enum history_need need = history_reach_need(replica, identity_raft_id(name));
    if (need == HISTORY_NEED_NONE) {
        return 0;
    }
    if (need == HISTORY_NEED_UNKNOWN || replica_now_ms(replica) - change->began_ms < COPY_WAIT_MS) {
        return CHANGE_WAITS;
    }
    change_explain(change,
                   "%s may have history that no other member has copied yet: let it run until "
                   "tierkv health says healthy. tierkv members remove --force (force=true) gives "
                   "that history up",
                   name);
    return REPLICA_REFUSED;
}

int change_removal_step(struct replica *replica, struct change *change, const char *name)
{
    uint64_t raft_id = identity_raft_id(name);
    const struct raft_server *server = driver_server_find(&replica->driver, raft_id);
    if (server != NULL) {
        change->found = true;
        int result = check_history(replica, change, name);
        if (result != 0) {
            return result;
        }
        result = prepare_to_take_vote(replica, change, server, name);
        if (result != 0) {
            return result;
        }
        if (!farewell_is_over(replica, change, raft_id)) {
            return CHANGE_WAITS;
        }
        return change_configuration_result(change, driver_server_remove(&replica->driver, raft_id));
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

/* Checks whether a member that still has its data may leave at its own request. Returns 0 or
 * REPLICA_CONFLICT. */
static int check_departure(struct replica *replica, struct change *change,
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

/* Checks whether a node that has lost its data may remove its former membership. The member must be
 * dead, and must have the node's addresses. Otherwise two nodes with one name would take each
 * other's place at every restart. Returns 0, CHANGE_WAITS or REPLICA_CONFLICT. */
static int check_data_loss(struct replica *replica, struct change *change,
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
    /* Wait before refusing, because an observer counts as alive for an election timeout after its
     * last answer. */
    if (replica_now_ms(replica) - change->began_ms <= replica->options.election_timeout_ms) {
        return CHANGE_WAITS;
    }
    change_explain(change, "%s is alive at %s", row->name, row->http_address);
    return REPLICA_CONFLICT;
}

int change_leave_step(struct replica *replica, struct change *change)
{
    const struct replica_change *request = change->operation->change;
    const struct command_member *row =
        state_member_find(replica->state, identity_raft_id(request->name));
    int result = 0;
    if (row != NULL && request->join.incarnation != 0) {
        result = check_departure(replica, change, row);
    } else if (row != NULL) {
        result = check_data_loss(replica, change, row);
    }
    change->found = true; /* Leaving succeeds even if the node is not a member */
    if (result != 0) {
        return result;
    }
    return change_removal_step(replica, change, request->name);
}
