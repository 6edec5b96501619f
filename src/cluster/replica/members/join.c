/* Makes a node a voter or an observer, or changes a member's addresses. change.c calls
 * change_join_step() on the Raft loop until the join is done. Each call takes the step for the
 * first thing that is missing:
 *
 *   missing                         next step
 *   its row in the member table     propose MEMBER_SET
 *   a free peer address             take the address from the member that had it: address_claims.h
 *   server in the configuration     add it as a spare, which has no vote and gets no entries
 *   the server's new address        change the address in the configuration
 *   an answer from the server       send it a probe: an unreachable server cannot catch up
 *   vote                            bring it up to date; the driver then makes it a voter, unless
 *                                   its pressure would slow writes
 *   role of an observer             give it that role: it catches up on its own
 *   nothing, change committed       done
 *
 * An observer that joins again with an empty directory is removed first. This is safe, because it
 * has no vote that could be lost.
 *
 * A new node may have the address of the member that it replaces. The old member is then removed
 * first, once it no longer answers.
 */
#include "cluster/replica/replica_private.h"

#include "cluster/replica/members/address_claims.h"
#include "cluster/replica/members/change.h"
#include "cluster/replica/members/cluster_version.h"
#include "cluster/replica/members/releases.h"
#include "cluster/replica/truncate.h"
#include "runtime/log.h"
#include "tiers/repair.h"

#include <string.h>

/* The prev_log_index of a probe. A probe is an AppendEntries that matches no log, so the server
 * answers it and changes nothing. read_index.c uses the same technique, but never this index. */
#define PROBE_INDEX (UINT64_C(3) << 61)

static void member_of(const struct replica_join *join, uint64_t raft_id,
                      const struct command_member *present, struct command_member *ret_member)
{
    *ret_member = (struct command_member){.raft_id = raft_id, .incarnation = join->incarnation};
    memcpy(ret_member->name, join->name, sizeof(ret_member->name));
    memcpy(ret_member->http_address, join->http_address, sizeof(ret_member->http_address));
    memcpy(ret_member->raft_address, join->raft_address, sizeof(ret_member->raft_address));
    memcpy(ret_member->etcd_address, join->etcd_address, sizeof(ret_member->etcd_address));
    memcpy(ret_member->version, join->version, sizeof(ret_member->version));
    ret_member->priority = present != NULL ? present->priority : 0; /* Bids set it: priority.h */
    /* The request may omit the incarnation (the id of the node's data directory) and the version.
     * The row then keeps its present values. */
    if (present != NULL && join->incarnation == 0) {
        ret_member->incarnation = present->incarnation;
    }
    if (present != NULL && join->version[0] == '\0') {
        memcpy(ret_member->etcd_address, present->etcd_address, sizeof(ret_member->etcd_address));
        memcpy(ret_member->version, present->version, sizeof(ret_member->version));
    }
}

bool change_join_row_equals(const struct command_member *row, const struct replica_join *join)
{
    return row != NULL && strcmp(row->http_address, join->http_address) == 0 &&
           strcmp(row->raft_address, join->raft_address) == 0 &&
           (join->version[0] == '\0' || strcmp(row->etcd_address, join->etcd_address) == 0) &&
           (join->version[0] == '\0' || strcmp(row->version, join->version) == 0) &&
           (join->incarnation == 0 || row->incarnation == join->incarnation);
}

/* Returns the id of the member that the joining node replaces, which may be the node's own id.
 * Returns 0 for a plain join. */
static uint64_t replaced_by(const struct change *change)
{
    const struct replica_operation *operation = change->operation;
    return operation->type == REPLICA_REPLACE ? identity_raft_id(operation->change->name) : 0;
}

/* Refuses a node that joins under a member's name, but with a different data directory. First finds
 * out whether the member is alive, to give the right advice.
 *
 * If the member is alive, another node is using its name. If not, the member has probably lost its
 * disk, and with it its vote and its log. It must then not count as the voter that it was.
 */
static int refuse_taken_name(struct replica *replica, struct change *change,
                             const struct command_member *present)
{
    bool alive;
    int result = change_ask_alive(replica, change, present->raft_id, &alive);
    if (result != 0) {
        return result;
    }
    if (alive) {
        change_explain(change,
                       "%s is alive at %s: choose another name for this node (--node-id), with an "
                       "empty data directory",
                       present->name, present->http_address);
    } else {
        change_explain(change,
                       "the node was the member %s but has lost its data: replace that member "
                       "(tierkv members replace %.64s), or join under another name",
                       present->name, present->name);
    }
    return REPLICA_CONFLICT;
}

/* Handles a join under a member's name with a different data directory. Returns 0 once the member's
 * row may be replaced.
 *
 * Such a join is allowed for an observer that has lost its data: it has no vote, so nothing depends
 * on the entries that it had confirmed. It is first removed from the configuration, so that libraft
 * forgets how long its log was. The join is also allowed if only the row of a former member is
 * left.
 */
static int rejoin_with_new_directory(struct replica *replica, struct change *change,
                                     const struct command_member *present)
{
    const struct driver *driver = &replica->driver;
    const struct raft_server *server = driver_server_find(driver, present->raft_id);
    if (server == NULL) {
        return driver->raft.configuration_uncommitted_index != 0 ? CHANGE_WAITS : 0;
    }
    if (server->role != RAFT_STANDBY || driver_peer_answers(driver, server->id)) {
        return refuse_taken_name(replica, change, present);
    }
    change->observes = true;
    if (driver_newly_elected(driver)) {
        return CHANGE_WAITS;
    }
    return change_removal_server_step(replica, change, server, present->name);
}

bool change_join_is_too_old(const struct replica *replica, struct change *change)
{
    const char *release = change->operation->change->join.version;
    if (!cluster_version_refuses(replica, release)) {
        return false;
    }
    change_explain(change, "the node runs version %s; this cluster needs %s or later", release,
                   cluster_version_release_needed(replica));
    return true;
}

/* Whether the member table forbids the join. */
static bool conflicts_with_table(const struct replica *replica, struct change *change,
                                 const struct command_member *present)
{
    const struct replica_join *join = &change->operation->change->join;
    if (present != NULL && strcmp(present->name, join->name) != 0) {
        change_explain(change, "the name has the same id as %s: choose another", present->name);
        return true;
    }
    size_t n;
    (void)state_members(replica->state, &n);
    if (change_join_is_too_old(replica, change)) {
        return true;
    }
    if (present == NULL && n >= state_members_max(replica->state)) {
        change_explain(change, "the cluster has %zu members and cannot have more", n);
        return true;
    }
    return false;
}

static int row_step(struct replica *replica, struct change *change, uint64_t raft_id,
                    const struct command_member *present)
{
    if (change->row_proposed) {
        return CHANGE_WAITS;
    }
    struct command_member member;
    member_of(&change->operation->change->join, raft_id, present, &member);
    size_t bytes = 0;
    void *command = command_member_set(&member, clock_wall_ms(), &bytes);
    return change_propose_row(replica, change, command, bytes);
}

/* Removes the replaced member from the configuration, so that the new node can have its address.
 * Waits while that member still answers. */
static int leave_first(struct replica *replica, struct change *change,
                       const struct raft_server *server)
{
    struct replica_change *request = change->operation->change;
    if (driver_peer_answers(&replica->driver, server->id)) {
        change_explain(change, "%s still answers at that address: stop it first", request->name);
        return CHANGE_WAITS;
    }
    request->detail[0] = '\0';
    return change_removal_server_step(replica, change, server, request->name);
}

/* Sends a probe to learn whether the server is reachable, at most once per heartbeat interval.
 * libraft itself sends a spare nothing before its catch-up begins. */
static void probe_send(struct driver *driver, struct change *change,
                       const struct raft_server *server)
{
    uint64_t now = driver->callbacks->now_ms(driver->context);
    if (change->probed_ms != 0 && now - change->probed_ms < driver->raft.heartbeat_timeout) {
        return;
    }
    change->probed_ms = now;
    struct raft_message message = {.type = RAFT_APPEND_ENTRIES,
                                   .server_id = server->id,
                                   .server_address = server->address,
                                   .append_entries = {.term = driver->raft.current_term,
                                                      .prev_log_index = PROBE_INDEX,
                                                      .prev_log_term = driver->raft.current_term}};
    driver_send_plain(driver, &message);
}

/* Asks a joining node for its release, if the join request does not name it. Without this check, a
 * node of too old a release would become a voter and then stop. Returns 0 if the join may continue,
 * or else CHANGE_WAITS or REPLICA_CONFLICT. */
static int check_release(struct replica *replica, struct change *change, uint64_t raft_id)
{
    const char *release = releases_ask(replica, raft_id);
    if (release == NULL) {
        return CHANGE_WAITS;
    }
    if (!cluster_version_refuses(replica, release)) {
        return 0;
    }
    change_explain(change, "the node runs an earlier version; this cluster needs %s or later",
                   cluster_version_release_needed(replica));
    return REPLICA_CONFLICT;
}

/* Whether another change of the configuration, or a transfer of leadership, is under way. If
 * another server's catch-up has stalled, aborts it. */
static bool configuration_busy(struct replica *replica, uint64_t raft_id)
{
    const struct driver *driver = &replica->driver;
    if (driver->promoting != 0 && driver->promoting != raft_id &&
        change_promotion_stalls(replica)) {
        change_promotion_give_up(replica);
    }
    return driver->raft.configuration_uncommitted_index != 0 || driver->promoting != 0 ||
           driver_transferring(driver);
}

/* Takes the next step of a join that concerns Raft's configuration. See the table at the top of
 * this file. */
static int server_step(struct replica *replica, struct change *change, uint64_t raft_id)
{
    struct driver *driver = &replica->driver;
    if (configuration_busy(replica, raft_id)) {
        return CHANGE_WAITS;
    }
    const struct replica_join *join = &change->operation->change->join;
    const struct raft_server *server = driver_server_find(driver, raft_id);
    const struct raft_server *holder = address_claims_holder(replica, join->raft_address);
    int rv;
    if (holder != NULL && holder != server) {
        if (holder->id == replaced_by(change)) {
            return leave_first(replica, change, holder);
        }
        rv = address_claims_vacate(replica, holder);
    } else if (server == NULL) {
        rv = driver_server_add(driver, raft_id, join->raft_address, RAFT_SPARE);
    } else if (strcmp(server->address, join->raft_address) != 0) {
        rv = driver_server_readdress(driver, raft_id, join->raft_address);
    } else if (server->role != RAFT_SPARE) {
        return 0;
    } else if (!driver_peer_answers(driver, raft_id)) {
        probe_send(driver, change, server);
        if (join->version[0] == '\0') {
            change_explain(change, "nothing answers at %.128s. A node must run %s or later to join",
                           server->address, cluster_version_release_needed(replica));
        }
        return CHANGE_WAITS;
    } else {
        change->operation->change->detail[0] = '\0';
        if (join->version[0] == '\0') {
            const int fits = check_release(replica, change, raft_id);
            if (fits != 0) {
                return fits;
            }
        }
        if (change->observes) {
            rv = driver_server_assign(driver, raft_id, RAFT_STANDBY);
        } else {
            rv = driver_server_promote(driver, raft_id);
        }
    }
    int result = change_configuration_result(change, rv);
    if (result != CHANGE_WAITS) {
        log_warning("change of the configuration refused", LOG_TEXT("name", join->name),
                    LOG_TEXT("cause", raft_strerror(rv)));
    }
    return result;
}

int change_join_step(struct replica *replica, struct change *change)
{
    const struct replica_join *join = &change->operation->change->join;
    uint64_t raft_id = identity_raft_id(join->name);
    const struct command_member *present = state_member_find(replica->state, raft_id);
    const struct raft_server *server = driver_server_find(&replica->driver, raft_id);
    if (change->operation->type == REPLICA_JOIN && join->if_member && present == NULL &&
        server == NULL) {
        change_explain(change, "there is no member %s", join->name);
        return REPLICA_NO_MEMBER;
    }
    if (raft_id != replica->driver.raft.id && tiers_index_is_damaged(replica->tiers) &&
        driver_lacks_source(&replica->driver)) {
        change_explain(change, "the only member has a damaged index, and cannot send its state. "
                               "Salvage it first: see tierkv health");
        return REPLICA_CONFLICT;
    }
    if (raft_id != replica->driver.raft.id && truncate_salvage_is_due(replica)) {
        return CHANGE_WAITS;
    }
    if (conflicts_with_table(replica, change, present)) {
        return REPLICA_CONFLICT;
    }
    const int claimed = address_claims_judge(replica, change, replaced_by(change));
    if (claimed != 0) {
        return claimed;
    }
    if (present != NULL && present->incarnation != 0 && join->incarnation != 0 &&
        present->incarnation != join->incarnation) {
        int result = rejoin_with_new_directory(replica, change, present);
        if (result != 0) {
            return result;
        }
        return row_step(replica, change, raft_id, present);
    }
    if (!change_join_row_equals(present, join)) {
        return row_step(replica, change, raft_id, present);
    }
    return server_step(replica, change, raft_id);
}

int change_promotion_step(struct replica *replica, struct change *change, const char *name)
{
    struct driver *driver = &replica->driver;
    uint64_t raft_id = identity_raft_id(name);
    const struct raft_server *server = driver_server_find(driver, raft_id);
    if (server == NULL) {
        change_explain(change, "there is no member %s", name);
        return REPLICA_NO_MEMBER;
    }
    if (configuration_busy(replica, raft_id)) {
        return CHANGE_WAITS;
    }
    if (server->role == RAFT_VOTER) {
        return 0;
    }
    if (!driver_peer_answers(driver, raft_id)) {
        probe_send(driver, change, server);
        return CHANGE_WAITS;
    }
    if (server->role == RAFT_SPARE) {
        const int fits = check_release(replica, change, raft_id);
        if (fits != 0) {
            return fits;
        }
    }
    return change_configuration_result(change, driver_server_promote(driver, raft_id));
}
