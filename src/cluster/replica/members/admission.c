/* Decides which peers may connect to this node, and which cluster the node belongs to. Each
 * connection begins with a preamble, which names the cluster and both nodes.
 *
 * A node without a cluster joins the first cluster whose member addresses it by its id. It stores
 * the cluster's id before it accepts the connection. From then on it refuses connections from other
 * clusters. So a moved directory or a reused address cannot mix the logs of two clusters.
 */
#include "cluster/replica/members/admission.h"

#include "cluster/replica/health/rival.h"
#include "cluster/replica/members/cluster_version.h"
#include "cluster/replica/replica_private.h"

#include "runtime/log.h"
#include "tierkv/version.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define REFUSAL_LOG_MS 1000

/* Stores the cluster id in the identity file, when this node joins a cluster or its cluster gets a
 * new id. A failure stops the node. */
static void cluster_set(struct replica *replica, uint64_t cluster_id)
{
    const char *path = replica->options.identity_path;
    struct identity *own = &replica->identity;
    enum identity_recovery recovery = own->recovery;
    if (recovery == IDENTITY_RECOVERY_BEGUN) {
        /* This node was forming a new cluster from existing data, and the new id completes that. If
         * the setting force_new_cluster caused it, record that the setting has been used. If a
         * backup was restored, the node had no cluster id, and force_new_cluster may still be used
         * later. */
        recovery = own->cluster_id != 0 ? IDENTITY_RECOVERY_DONE : IDENTITY_RECOVERY_ARMED;
    }
    /* Store a term in the log before the cluster id. If the next start found a cluster id but no
     * term, it would conclude that the log was lost. */
    if (!replica->driver.failed && driver_mark_log(&replica->driver) == 0 &&
        identity_change(path, own, cluster_id, recovery) != 0) {
        driver_fail(&replica->driver, "%s: %s", path, strerror(errno));
    }
}

void admission_cluster_applied(struct replica *replica)
{
    uint64_t own_id = replica->identity.cluster_id;
    uint64_t cluster_id = state_cluster_id(replica->state);
    /* Do not adopt the id of a backup's cluster. A restored state has that id until
     * COMMAND_CLUSTER_RESET gives it a new one. */
    if (cluster_id != 0 && cluster_id != replica->options.restored_cluster_id &&
        (own_id == 0 || own_id == state_cluster_id_before(replica->state))) {
        cluster_set(replica, cluster_id);
    }
}

const char *admission_refusal(const struct identity *own, const struct driver *driver,
                              const struct preamble *preamble)
{
    if (preamble->destination != own->raft_id) {
        return "it is meant for another node";
    }
    if (preamble->incarnation != 0 && preamble->incarnation != own->incarnation) {
        return "it expects another incarnation of this node's directory";
    }
    if (preamble->cluster_id == 0) {
        return "it names no cluster";
    }
    if (own->cluster_id != 0 && own->cluster_id != preamble->cluster_id) {
        return "it belongs to another cluster";
    }
    /* This node has just founded its own cluster, whose id is not committed yet. */
    if (own->cluster_id == 0 && driver->raft.configuration.n > 0) {
        return "this node is about to form a cluster of its own";
    }
    return NULL;
}

/* Whether this node founded its cluster, has no other members, and has never truncated its log. The
 * snapshot with which the log of a restored state begins does not count as a truncation. It lies at
 * the index of the configuration. */
static bool is_alone_and_new(const struct replica *replica)
{
    const struct driver *driver = &replica->driver;
    const struct raft_configuration *configuration = &driver->raft.configuration;
    const raft_index beginning =
        replica->options.restored_cluster_id != 0 ? driver->configuration_index : 0;
    for (unsigned i = 0; i < configuration->n; i++) {
        /* Ignore other servers that are spares, since they have only asked to join. */
        const struct raft_server *server = &configuration->servers[i];
        if ((server->id == replica->identity.raft_id) == (server->role == RAFT_SPARE)) {
            return false;
        }
    }
    return driver_server_find(driver, replica->identity.raft_id) != NULL &&
           driver->snapshot_index <= beginning;
}

/* Whether the peer is left over from the cluster whose backup this node has restored. A peer that
 * leads does not count as left over, because its cluster still takes writes. */
static bool is_left_over(const struct replica *replica, const struct preamble *preamble)
{
    return preamble->cluster_id == replica->options.restored_cluster_id &&
           preamble->confirmed_term == 0;
}

/* Whether another cluster knows this node as a member with a different data directory. This means
 * that the node lost its directory and then founded a cluster of its own. It would now answer
 * clients in place of the old cluster.
 *
 * Returns false for a node that has other members or was in use for long, because one peer's claim
 * must not stop such a node.
 */
static bool is_known_elsewhere(const struct replica *replica, const struct preamble *preamble)
{
    const struct identity *own = &replica->identity;
    return preamble->destination == own->raft_id && preamble->incarnation != 0 &&
           preamble->incarnation != own->incarnation && preamble->cluster_id != 0 &&
           preamble->cluster_id != own->cluster_id && is_alone_and_new(replica) &&
           !is_left_over(replica, preamble);
}

/* Whether this node's log lacks entries that, according to the connecting leader, this node has
 * acknowledged. A later leader cannot have removed them, because this node's term is not newer than
 * that leader's. So the data directory comes from a backup or a copy.
 *
 * Such a node is dangerous. Writes may have been committed because it had the missing entries, and
 * its vote could now elect a node that lacks them too.
 */
static bool is_rolled_back(const struct identity *own, const struct driver *driver,
                           const struct preamble *preamble)
{
    return preamble->destination == own->raft_id && preamble->incarnation == own->incarnation &&
           preamble->cluster_id == own->cluster_id &&
           preamble->confirmed_term >= driver->raft.current_term &&
           preamble->confirmed_index > driver->log.last;
}

/* Appends advice for the operator to `reason`, which already holds `n` bytes. */
static void advice_add(const struct replica_options *options, const struct identity *own,
                       char reason[ADMISSION_REASON_BYTES], int n)
{
    snprintf(reason + n, ADMISSION_REASON_BYTES - (size_t)n,
             ". First check data-dir: if it is another store's, keep it, and remove only its file "
             "node.wrong. Otherwise start the node with --join%s and with data-dir and cold-dir "
             "empty, then run "
             "tierkv members replace %s. With --rejoin, the next start does that for an old copy",
             options->restored_cluster_id != 0 ? " instead of --restore" : "", own->name);
}

bool admission_finds_old_copy(const struct replica_options *options, const struct identity *own,
                              const struct driver *driver, const struct preamble *preamble,
                              char ret_reason[ADMISSION_REASON_BYTES])
{
    if (!is_rolled_back(own, driver, preamble)) {
        return false;
    }
    advice_add(options, own, ret_reason,
               snprintf(ret_reason, ADMISSION_REASON_BYTES,
                        "this data directory is too old: the node has confirmed log entry %" PRIu64
                        ", but the log ends at %llu. It comes from a backup, or another node runs "
                        "with a copy of it",
                        preamble->confirmed_index, driver->log.last));
    return true;
}

/* Stops the node permanently if the peer's preamble shows that the node runs on the wrong data
 * directory. */
static void stop_if_wrong_data(struct replica *replica, const struct preamble *preamble)
{
    char reason[ADMISSION_REASON_BYTES];
    if (is_known_elsewhere(replica, preamble)) {
        advice_add(
            &replica->options, &replica->identity, reason,
            snprintf(reason, sizeof(reason),
                     "this node's data was lost and it formed a new cluster, but %s knows it as a "
                     "member of cluster %" PRIx64,
                     preamble->address, preamble->cluster_id));
    } else if (!admission_finds_old_copy(&replica->options, &replica->identity, &replica->driver,
                                         preamble, reason)) {
        return;
    }
    replica_wrong_data_found(replica, reason);
    driver_fail(&replica->driver, "%s", reason);
}

/* Records a join refusal if this node is empty, but a peer addresses it as an existing member. Such
 * a node must not found a cluster: see cluster_found in node/joining/joiner.c. */
static void record_join_refusal(struct replica *replica, const struct preamble *preamble)
{
    const struct identity *own = &replica->identity;
    if (own->cluster_id == 0 && preamble->cluster_id != 0 &&
        preamble->destination == own->raft_id && *replica->status.published.join_refusal == '\0') {
        char reason[REPLICA_REFUSAL_BYTES];
        snprintf(reason, sizeof(reason), "%s knows this node as a member with other data",
                 preamble->address);
        replica_join_refused(replica, reason);
    }
}

bool admission_admit(void *context, const struct preamble *preamble)
{
    struct replica *replica = context;
    if (!replica->driver.closing && !replica->driver.failed) {
        stop_if_wrong_data(replica, preamble);
    }
    const char *refusal = admission_refusal(&replica->identity, &replica->driver, preamble);
    if (refusal == NULL && preamble->cluster_version < cluster_version_needed_of_peers(replica)) {
        refusal = "it runs an earlier release: stop it, and start it with " TIERKV_VERSION;
    }
    if (refusal == NULL) {
        if (replica->identity.cluster_id == 0) {
            cluster_set(replica, preamble->cluster_id);
        }
        return replica_loop_ended(&replica->loop) == 0 && !replica->driver.closing;
    }
    record_join_refusal(replica, preamble);
    rival_called(replica, preamble);
    uint64_t now = replica_now_ms(replica);
    /* Log only the first refusal of a burst, because this peer and others will soon retry. */
    if (now - replica->admission->refusal_logged_ms >= REFUSAL_LOG_MS ||
        replica->admission->refusal_logged_ms == 0) {
        log_warning("peer connection refused", LOG_TEXT("reason", refusal),
                    LOG_TEXT("peer", preamble->address), LOG_HEX("raft_id", preamble->source));
    }
    replica->admission->refusal_logged_ms = now;
    return false;
}

static struct admission_row *row_of(struct replica *replica, raft_id id)
{
    struct admission *admission = replica->admission;
    for (size_t i = 0; i < STATE_MEMBERS_MAX; i++) {
        if (admission->rows[i].id == id) {
            return &admission->rows[i];
        }
    }
    struct admission_row *row = &admission->rows[admission->n_rows++ % STATE_MEMBERS_MAX];
    *row = (struct admission_row){.id = id};
    return row;
}

/* Returns the incarnation (the id of the data directory) to expect from the member `id`, or 0 if it
 * is unknown.
 *
 * Uses the member's newest row in the log, committed or not. After a start this node does not know
 * which entries are committed, and the voters that could tell may have been replaced in those
 * entries. A row that is never committed does no harm: it is proposed only when the server that it
 * replaces has no vote any more.
 */
static uint64_t incarnation_of(struct replica *replica, raft_id id)
{
    const struct log_cache *log = &replica->driver.log;
    raft_index applied = replica->driver.applied;
    struct admission_row *row = row_of(replica, id);
    if (row->upto <= applied || !log_cache_has(log, row->upto) ||
        log_cache_at(log, row->upto)->serial != row->serial) {
        *row = (struct admission_row){.id = id, .upto = applied};
    }
    for (raft_index i = row->upto + 1; log_cache_has(log, i); i++) {
        const struct log_slot *slot = log_cache_at(log, i);
        row->upto = i;
        row->serial = slot->serial;
        struct command_member set;
        if (slot->type == RAFT_COMMAND &&
            state_entry_member(replica->state, slot->payload.base, slot->payload.len, id, &set)) {
            row->index = i;
            row->incarnation = set.incarnation;
        }
    }
    if (row->index > applied) {
        return row->incarnation;
    }
    const struct command_member *member = state_member_find(replica->state, id);
    return member != NULL ? member->incarnation : 0;
}

void admission_introduce(void *context, raft_id destination, struct preamble *preamble)
{
    struct replica *replica = context;
    preamble->cluster_id = replica->identity.cluster_id;
    preamble->version_needed = cluster_version_needed_of_peers(replica);
    raft_id leader = 0;
    const char *leader_address;
    /* When connecting to the current leader, demand no particular incarnation (id of its data
     * directory). This node's member table may be outdated, and the leader may need this node's
     * answer before it can send the entries that update the table. This node sends a leader only
     * answers. */
    raft_leader(&replica->driver.raft, &leader, &leader_address);
    preamble->incarnation = leader == destination ? 0 : incarnation_of(replica, destination);
    raft_index match = 0;
    if (driver_is_leader(&replica->driver) &&
        raft_match_index(&replica->driver.raft, destination, &match) == 0) {
        preamble->confirmed_term = replica->driver.raft.current_term;
        preamble->confirmed_index = match;
    }
}
