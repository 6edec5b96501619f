/* Keeps this node's own row in the member table up to date: its addresses and its version. Runs on
 * the Raft loop.
 *
 * Once a term, a leader sets its own row, and the cluster's id if there is none. If the update of
 * its addresses is refused, the leader retries until it succeeds. Other nodes repeat their join
 * (node/joining/joiner.c) until their row is up to date.
 */
#include "cluster/replica/members/own_member.h"

#include "cluster/raft/backend.h"
#include "cluster/replica/leadership.h"
#include "cluster/replica/members/change.h"
#include "cluster/replica/members/recovery.h"
#include "cluster/replica/replica_private.h"
#include "cluster/replica/write/stage.h"

#include "runtime/log.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

void own_member_open(struct replica *replica)
{
    struct replica_join *join = &replica->own_member->row.join;
    join->incarnation = replica->identity.incarnation;
    snprintf(join->name, sizeof(join->name), "%s", replica->identity.name);
    snprintf(join->http_address, sizeof(join->http_address), "%s", replica->options.http_address);
    snprintf(join->raft_address, sizeof(join->raft_address), "%s", replica->options.raft_address);
    memcpy(join->etcd_address, replica->options.etcd_address, sizeof(join->etcd_address));
    snprintf(join->version, sizeof(join->version), "%s", replica->options.version);
}

bool own_member_is_only_voter(const struct raft_configuration *configuration, raft_id id)
{
    for (unsigned i = 0; i < configuration->n; i++) {
        if (configuration->servers[i].role == RAFT_VOTER && configuration->servers[i].id != id) {
            return false;
        }
    }
    return true;
}

/* Returns the incarnation (the id of the data directory) in this node's newest row, from the loaded
 * log entries or else from the state. Returns 0 if there is no row. */
static uint64_t stored_incarnation(const struct replica *replica)
{
    const struct backend_loaded *loaded = &replica->backend->loaded;
    const raft_id id = replica->identity.raft_id;
    for (size_t n = loaded->n; n > 0 && loaded->base.index + n > replica->backend->applied; n--) {
        const struct raft_entry *entry = &loaded->entries[n - 1];
        struct command_member row;
        if (entry->type == RAFT_COMMAND &&
            state_entry_member(replica->state, entry->buf.base, entry->buf.len, id, &row)) {
            return row.incarnation;
        }
    }
    const struct command_member *applied = state_member_find(replica->state, id);
    return applied != NULL ? applied->incarnation : 0;
}

/* Restores a lost identity file from this node's row, but only for a sole voter or with
 * force_new_cluster. If there are other voters, nothing proves that the log and the vote are this
 * member's, and not a copy of another member's. */
int own_member_recall(struct replica *replica, char *error_text, size_t error_text_size)
{
    struct identity *own = &replica->identity;
    const char *path = replica->options.identity_path;
    if (own->cluster_id != 0) {
        return 0;
    }
    const uint64_t incarnation = stored_incarnation(replica);
    struct raft_configuration members;
    if (incarnation == 0 || incarnation == own->incarnation ||
        backend_configuration(replica->backend, &members) != 0) {
        return 0;
    }
    const bool is_only = members.n > 0 && (replica->options.force_new_cluster ||
                                           own_member_is_only_voter(&members, own->raft_id));
    raft_configuration_close(&members);
    if (!is_only) {
        return 0;
    }
    log_warning("the node's identity was lost: it is written again from its data",
                LOG_TEXT("file", path));
    replica->own_member->row.join.incarnation = own->incarnation = incarnation;
    if (identity_change(path, own, state_cluster_id(replica->state), own->recovery) != 0) {
        snprintf(error_text, error_text_size, "%s: %s", path, strerror(errno));
        return -1;
    }
    return 0;
}

/* Whether the log entry at `index` sets this node's row. If so, *ret_row gets the last such row of
 * the entry. */
static bool logged_row(const struct replica *replica, raft_index index,
                       struct command_member *ret_row)
{
    const struct log_slot *slot = log_cache_at(&replica->driver.log, index);
    return slot->type == RAFT_COMMAND &&
           state_entry_member(replica->state, slot->payload.base, slot->payload.len,
                              replica->identity.raft_id, ret_row);
}

/* Finds this node's newest row, and returns false if there is none. Also searches the unapplied log
 * entries: a node that was stopped right after it joined has its row only there. */
static bool newest_row(const struct replica *replica, struct command_member *ret_row)
{
    const struct command_member *applied =
        state_member_find(replica->state, replica->identity.raft_id);
    bool found = applied != NULL;
    if (found) {
        *ret_row = *applied;
    }
    for (raft_index i = replica->driver.applied + 1; log_cache_has(&replica->driver.log, i); i++) {
        found = logged_row(replica, i, ret_row) || found;
    }
    return found;
}

/* Asks whether a node with the same incarnation (the id of the data directory) answers at this
 * member's client address. Such a node must be a second copy, since this node does not answer
 * clients yet.
 *
 * A copied directory comes from a cloned machine or a backup, for example. If both copies ran, two
 * nodes would vote and confirm entries as one.
 */
int own_member_check_copy(struct replica *replica, char *error_text, size_t error_text_size)
{
    const struct replica_options *options = &replica->options;
    const struct identity *identity = &replica->identity;
    struct command_member row;
    if (replica->own_member->copy_checked || identity->cluster_id == 0 ||
        options->neighbour_ask == NULL || !newest_row(replica, &row)) {
        return 0;
    }
    replica->own_member->copy_checked = true;
    struct replica_neighbour neighbour;
    if (!options->neighbour_ask(options->context, row.http_address, &neighbour) ||
        neighbour.incarnation != identity->incarnation) {
        return 0;
    }
    snprintf(error_text, error_text_size,
             "%s runs at %s with the data directory of which this is a copy: give this node an "
             "empty data directory and another --node-id",
             identity->name, row.http_address);
    return -1;
}

/* Returns this node's server in the committed configuration, or NULL. An uncommitted configuration
 * is ignored, because another leader may discard it. */
static const struct raft_server *own_server(const struct replica *replica)
{
    const struct raft_configuration *configuration = &replica->driver.configuration;
    for (unsigned i = 0; i < configuration->n; i++) {
        if (configuration->servers[i].id == replica->identity.raft_id) {
            return &configuration->servers[i];
        }
    }
    return NULL;
}

bool own_member_is_registered(const struct replica *replica)
{
    const struct own_member *own = replica->own_member;
    const struct raft_server *server = own_server(replica);
    return server != NULL && server->role != RAFT_SPARE &&
           strcmp(server->address, own->row.join.raft_address) == 0 &&
           change_join_row_equals(state_member_find(replica->state, replica->identity.raft_id),
                                  &own->row.join);
}

static uint64_t new_cluster_id(const struct replica *replica)
{
    /* Random enough to tell clusters apart, and never 0. */
    return (replica->identity.incarnation ^ (clock_wall_ms() << 20)) | 1;
}

/* Starts an internal REPLICA_JOIN that updates this node's row. Nobody waits for the operation, and
 * it is freed when it ends. */
static void row_set(struct replica *replica)
{
    struct replica_operation *operation =
        replica_change_new(REPLICA_JOIN, &replica->own_member->row);
    if (operation != NULL) {
        queue_activate(operation);
        change_take(replica, operation);
    }
}

/* Proposes this node's row directly, without the checks of a join. */
static void row_propose(struct replica *replica)
{
    const struct replica_join *join = &replica->own_member->row.join;
    struct command_member member = {.raft_id = replica->identity.raft_id,
                                    .incarnation = join->incarnation};
    size_t bytes = 0;
    snprintf(member.name, sizeof(member.name), "%s", join->name);
    snprintf(member.http_address, sizeof(member.http_address), "%s", join->http_address);
    snprintf(member.raft_address, sizeof(member.raft_address), "%s", join->raft_address);
    memcpy(member.etcd_address, join->etcd_address, sizeof(member.etcd_address));
    snprintf(member.version, sizeof(member.version), "%s", join->version);
    void *command = command_member_set(&member, clock_wall_ms(), &bytes);
    write_own(replica, command, bytes);
}

/* Proposes the reset to a new cluster, and this node's row if the table lacks it. Returns whether
 * it proposed the row.
 *
 * The row is not set by a join, because a restored state lists the members of another cluster. One
 * of them may have this node's name, and may still run.
 */
static bool cluster_recover(struct replica *replica)
{
    const struct identity *own = &replica->identity;
    const struct command_member *row = state_member_find(replica->state, own->raft_id);
    bool has_row = row != NULL && (row->incarnation == own->incarnation || row->incarnation == 0);
    if (!has_row) {
        row_propose(replica);
    }
    recovery_propose(replica, new_cluster_id(replica));
    if (!has_row) {
        /* Propose the row again, because the table may have been full before the reset. */
        row_propose(replica);
    }
    return !has_row;
}

/* Retries the update of the leader's own addresses in the member table, once per election timeout.
 * The update is refused while another member still has one of them. Other nodes retry by repeating
 * their join request (node/joining/joiner.c). The leader cannot, because that request would go to its
 * former address. */
static void row_set_again(struct replica *replica)
{
    struct own_member *own = replica->own_member;
    if (replica_now_ms(replica) < own->again_ms) {
        return;
    }
    own->again_ms = replica_now_ms(replica) + replica->options.election_timeout_ms;
    const struct command_member *row = state_member_find(replica->state, replica->identity.raft_id);
    const struct raft_server *server = own_server(replica);
    if (row != NULL && server != NULL && server->role == RAFT_VOTER && !replica->recovery->due &&
        !change_is_under_way(replica) &&
        (strcmp(row->http_address, own->row.join.http_address) != 0 ||
         strcmp(server->address, own->row.join.raft_address) != 0)) {
        row_set(replica);
    }
}

void own_member_register(struct replica *replica)
{
    struct own_member *own = replica->own_member;
    if (!leadership_is_established(replica)) {
        return;
    }
    if (own->proposed_term == replica->driver.raft.current_term) {
        row_set_again(replica);
        return;
    }
    own->again_ms = replica_now_ms(replica) + replica->options.election_timeout_ms;
    own->proposed_term = replica->driver.raft.current_term;
    bool row_is_set = replica->recovery->due && cluster_recover(replica);
    /* Propose the row before the cluster's id. own_member_is_known expects that a node with a
     * cluster id has a row. */
    if (!row_is_set && !own_member_is_registered(replica)) {
        row_set(replica);
    }
    if (state_cluster_id(replica->state) == 0) {
        size_t bytes = 0;
        void *command = command_cluster_init(new_cluster_id(replica), clock_wall_ms(), &bytes);
        write_own(replica, command, bytes);
    }
}

bool own_member_is_known(struct replica *replica)
{
    const struct identity *own = &replica->identity;
    /* A node without a cluster id needs no row: at most, it is about to found its own cluster. */
    if (own->cluster_id == 0) {
        return true;
    }
    bool *known = &replica->own_member->known;
    const struct command_member *row = state_member_find(replica->state, own->raft_id);
    if (row != NULL) {
        *known = *known || row->incarnation == own->incarnation || row->incarnation == 0;
    }
    const struct log_cache *log = &replica->driver.log;
    for (raft_index i = replica->driver.applied + 1; !*known && log_cache_has(log, i); i++) {
        struct command_member set;
        *known = logged_row(replica, i, &set) && set.incarnation == own->incarnation;
    }
    return *known;
}
