/* Connects the joiner thread (joiner.h) to the settings and the replica, and leaves the cluster at
 * shutdown if leave_on_stop is set.
 *
 * Most static functions are the joiner's callbacks, and run on its thread. The *founder* is the
 * node that creates (*founds*) a new cluster.
 */
#include "node/joining/joining.h"

#include "base/clock.h"
#include "node/joining/joiner.h"
#include "node/joining/membership_probe.h"
#include "node/joining/remote_status.h"
#include "runtime/log.h"
#include "runtime/service.h"
#include "runtime/signals.h"
#include "security/tls/tls.h"
#include "tierkv/client.h"
#include "tierkv/version.h"

#include <poll.h>
#include <stdio.h>
#include <string.h>

#define NEIGHBOUR_TIMEOUT_MS 2000
/* After this time without a message from the leader, the node counts as having no leader. */
#define LEADER_SILENT_MS 3000
/* A leader tries to reach an absent member with each heartbeat, but at most once in this interval.
 */
#define RECALL_MS      100
#define LEAVE_MS_MAX   5000 /* Timeout of each request to leave the cluster */
#define LEAVE_ATTEMPTS 2

static unsigned addresses_count(const char *list)
{
    char address[256];
    unsigned n = 0;
    while (remote_status_list_next(&list, address, sizeof(address))) {
        n++;
    }
    return n;
}

void joining_prepare(struct joining *joining, const struct config *config, struct tls *tls)
{
    joining->node_client.tls = tls;
    joining->node_client.token_file = config->join_token_file;
    joining->node_client.requires_tls =
        tls_mode(tls, TLS_CLIENTS) == TLS_REQUIRED || strstr(config->join, "https://") != NULL;
    const char *initial_cluster = config->initial_cluster;
    joining->config = config;
    remote_status_list_next(&initial_cluster, joining->founder, sizeof(joining->founder));
    if (!joining->founds) {
        /* Assume that all nodes in initial_cluster vote, until the joiner has asked them and
         * counted the voters. A founder that was stopped right after restoring a backup needs this
         * default. */
        joining->initial_voters = addresses_count(config->initial_cluster);
    }
}

bool joining_bootstraps(const struct joining *joining)
{
    const struct config *config = joining->config;
    return joining->founds ||
           (*config->join == '\0' && *config->initial_cluster == '\0' && !config->observer);
}

void joining_await_objection(const struct joining *joining, const struct replica *replica)
{
    if (joining_bootstraps(joining) && !replica_was_member(replica)) {
        const uint64_t heartbeat_ms = joining->config->heartbeat;
        poll(NULL, 0, (int)(heartbeat_ms > RECALL_MS ? heartbeat_ms : RECALL_MS) + RECALL_MS / 2);
    }
}

bool joining_neighbour_ask(struct joining *joining, const char *http_address,
                           struct replica_neighbour *ret_neighbour)
{
    struct remote_status neighbour;
    const enum node_client_result result =
        remote_status_ask(&joining->node_client, http_address, NEIGHBOUR_TIMEOUT_MS, &neighbour);
    if (result != NODE_CLIENT_ANSWERED) {
        *ret_neighbour = (struct replica_neighbour){0};
        return result == NODE_CLIENT_BARRED &&
               remote_status_ask_ids(&joining->node_client, http_address, NEIGHBOUR_TIMEOUT_MS,
                                     &ret_neighbour->cluster_id, &ret_neighbour->raft_id);
    }
    *ret_neighbour = (struct replica_neighbour){.incarnation = neighbour.incarnation,
                                                .cluster_id = neighbour.cluster_id};
    memcpy(ret_neighbour->raft_address, neighbour.raft_address,
           sizeof(ret_neighbour->raft_address));
    return true;
}

/* Collects the addresses to ask, separated by commas: the nodes in the settings, and the members as
 * this node last knew them. The founder comes first. This node's former address is included,
 * because another member may now have it. */
static void endpoints_collect(void *context, char *ret_text, size_t size)
{
    const struct joining *joining = context;
    const struct config *config = joining->config;
    const bool both = *config->join != '\0' && *config->initial_cluster != '\0';
    struct replica_status status;
    size_t used = (size_t)snprintf(ret_text, size, "%s%s%s", config->initial_cluster,
                                   both ? "," : "", config->join);
    replica_status(joining->replica, &status);
    for (size_t i = 0; i < status.n_members && used < size; i++) {
        const struct replica_member *member = &status.members[i];
        const bool may_be_other =
            member->raft_id != replica_raft_id(joining->replica) ||
            (status.n_members > 1 && strcmp(member->http_address, joining->http_address) != 0);
        if (may_be_other && *member->http_address != '\0') {
            used += (size_t)snprintf(ret_text + used, size - used, "%s%s", used > 0 ? "," : "",
                                     member->http_address);
        }
    }
}

/* Postpones the creation of a new cluster by three election timeouts. This node may have belonged
 * to an earlier cluster. A surviving voter of that cluster would be noticed in this time, because a
 * voter without a leader contacts all other members within two timeouts. */
static void founding_defer(struct joining *joining)
{
    joining->founds_from_ms = clock_now_ms() + 3 * config_election_timeout_ms(joining->config);
}

/* Founds the cluster, by asking the main thread to restart the replica as the founder. Returns
 * false if this node is not empty, or if founding is postponed. It is postponed while members of an
 * earlier cluster, outside initial_cluster, still contact this node. */
static bool cluster_found(void *context, unsigned n_voters)
{
    struct joining *joining = context;
    struct replica_status status;
    replica_status(joining->replica, &status);
    if (*status.join_refusal != '\0') {
        replica_join_refused(joining->replica, "");
        founding_defer(joining);
    }
    if (!status.empty || clock_now_ms() < joining->founds_from_ms) {
        return false;
    }
    joining->initial_voters = n_voters;
    joining->founds = true;
    signals_reopen();
    return true;
}

static uint64_t cluster_id(void *context)
{
    const struct joining *joining = context;
    struct replica_status status;
    replica_status(joining->replica, &status);
    return status.cluster_id;
}

static void neighbour_met(void *context, const struct remote_status *neighbour)
{
    const struct joining *joining = context;
    if (!neighbour->empty && *neighbour->raft_address != '\0') {
        replica_member_met(joining->replica, neighbour->name, neighbour->raft_address);
    }
}

static bool is_registered(void *context)
{
    const struct joining *joining = context;
    struct replica_status status;
    replica_status(joining->replica, &status);
    return status.registered;
}

/* Whether this node's entry in the member table has outdated addresses or an outdated version. A node
 * that was stopped right after joining restarts without knowing whom to tell about changes. */
static bool is_outdated(void *context)
{
    const struct joining *joining = context;
    struct replica_status status;
    replica_status(joining->replica, &status);
    for (size_t i = 0; i < status.n_members && !status.registered; i++) {
        const struct replica_member *member = &status.members[i];
        if (member->raft_id == replica_raft_id(joining->replica)) {
            return strcmp(member->version, TIERKV_VERSION) != 0 ||
                   strcmp(member->etcd_address, joining->etcd_address) != 0 ||
                   strcmp(member->http_address, joining->http_address) != 0 ||
                   strcmp(member->raft_address, joining->raft_address) != 0;
        }
    }
    return false;
}

static bool is_taken_in(void *context)
{
    const struct joining *joining = context;
    struct replica_status status;
    replica_status(joining->replica, &status);
    for (size_t i = 0; i < status.n_members; i++) {
        if (status.members[i].raft_id == replica_raft_id(joining->replica)) {
            return true;
        }
    }
    return false;
}

static bool is_led(void *context)
{
    const struct joining *joining = context;
    struct replica_status status;
    replica_status(joining->replica, &status);
    return status.role == REPLICA_LEADER ||
           (status.leader_id != 0 && status.last_contact_ms < LEADER_SILENT_MS);
}

static void removal_found(void *context)
{
    const struct joining *joining = context;
    replica_removed(joining->replica, true);
}

static void refused(void *context, const char *reason)
{
    const struct joining *joining = context;
    replica_join_refused(joining->replica, reason);
}

static bool leaves_on_stop(const struct joining *joining)
{
    return joining->config->leave_on_stop &&
           !remote_status_list_has(joining->config->initial_cluster, joining->http_address);
}

static void copy_found(void *context, const char *address)
{
    const struct joining *joining = context;
    char reason[512];
    snprintf(
        reason, sizeof(reason),
        "the node at %s has the same identity: one of the two runs with a copy of the other's data "
        "directory. Start this node with another --node-id, and with data-dir and cold-dir empty",
        address);
    replica_wrong_data_found(joining->replica, reason);
    service_fail("raft", reason);
}

/* Returns why the settings do not let this node join as an observer. Returns NULL if they do, if
 * `observer` is not set, or if the node is already a member. */
static const char *observer_obstacle(const struct joining *joining, const char *http_address,
                                     const struct replica_status *status)
{
    const struct config *config = joining->config;
    if (!config->observer || !status->empty) {
        return NULL;
    }
    if (strcmp(joining->founder, http_address) == 0) {
        return "observer: the first node of initial_cluster founds the cluster and needs a vote";
    }
    return *joining->endpoints == '\0' ? "observer: name running nodes of the cluster with join"
                                       : NULL;
}

/* Checks the settings, and starts the joiner. A new node then joins. A member whose address or
 * version has changed reports that. A former member finds out whether it still belongs to the
 * cluster. */
int joining_start(struct joining *joining, struct replica *replica, const char *http_address,
                  const char *raft_address, const char *etcd_address, const char **ret_reason)
{
    const struct config *config = joining->config;
    joining->replica = replica;
    joining->http_address = http_address;
    joining->raft_address = raft_address;
    joining->etcd_address = etcd_address;
    struct replica_status status;
    replica_status(replica, &status);
    endpoints_collect(joining, joining->endpoints, sizeof(joining->endpoints));
    if (joining->founds) {
        *joining->endpoints = '\0';
    }
    *ret_reason = observer_obstacle(joining, http_address, &status);
    if (*ret_reason == NULL &&
        !node_client_check(&joining->node_client, joining->obstacle, sizeof(joining->obstacle))) {
        *ret_reason = joining->obstacle;
    }
    if (*ret_reason != NULL) {
        return -1;
    }
    if (config->rejoin) {
        founding_defer(joining);
    }
    const bool is_told = *config->join != '\0' || *config->initial_cluster != '\0';
    const struct joiner_options options = {
        .node_client = &joining->node_client,
        .endpoints = joining->endpoints,
        .node = {.name = replica_name(replica),
                 .http_address = http_address,
                 .raft_address = raft_address,
                 .version = TIERKV_VERSION,
                 .incarnation = replica_incarnation(replica)},
        .etcd_address = *etcd_address != '\0' ? etcd_address : NULL,
        .join = config->join,
        .observer = config->observer,
        .only_if_known = !is_told || replica_was_member(replica),
        .initial_cluster = *config->initial_cluster != '\0' ? config->initial_cluster : NULL,
        .awaits_restore = status.awaits_restore,
        .returns = config->rejoin || config->leave_on_stop,
        .replaces_itself = config->rejoin,
        .refused = refused,
        .found = cluster_found,
        .met = neighbour_met,
        .cluster_id = cluster_id,
        .is_member = is_registered,
        .is_taken_in = is_taken_in,
        .is_outdated = is_outdated,
        .is_led = is_led,
        .members = endpoints_collect,
        .removal_found = removal_found,
        .copy_found = copy_found,
        .run = status.run,
        .context = joining,
    };
    int error = joiner_start(&options, &joining->joiner);
    if (error != 0) {
        *ret_reason = tierkv_strerror(error);
        return -1;
    }
    *ret_reason = "";
    return 0;
}

static bool never_stops(void *context)
{
    (void)context;
    return false;
}

/* Asks the cluster to remove this node. Looks for the leader of the node's own cluster first: a
 * member's address may now belong to another cluster, which would wrongly confirm that this node is
 * no member. Returns 0, or -1 with the cause in ret_reason. */
static int leave_ask(struct joining *joining, const struct tierkv_node *node, char *ret_reason,
                     size_t size)
{
    const struct membership_probe_options options = {.node_client = &joining->node_client,
                                                     .endpoints = joining->endpoints,
                                                     .name = node->name,
                                                     .cluster_id = cluster_id(joining),
                                                     .stopping = never_stops};
    struct membership membership;
    membership_probe(&options, &membership);
    if (*membership.leader == '\0' && *membership.stranger != '\0') {
        snprintf(ret_reason, size, "no leader answers, and %s belongs to another cluster",
                 membership.stranger);
        return -1;
    }
    return node_client_leave(&joining->node_client,
                             *membership.leader != '\0' ? membership.leader : joining->endpoints,
                             node, LEAVE_MS_MAX, ret_reason, size);
}

static void cluster_leave(struct joining *joining)
{
    const struct tierkv_node node = {.name = replica_name(joining->replica),
                                     .http_address = joining->http_address,
                                     .raft_address = joining->raft_address,
                                     .incarnation = replica_incarnation(joining->replica)};
    char reason[512];
    endpoints_collect(joining, joining->endpoints, sizeof(joining->endpoints));
    if (*joining->endpoints == '\0' || cluster_id(joining) == 0) {
        return;
    }
    /* Transfer leadership before each attempt. This node may have won an election since its
     * shutdown began. As the leader it would have to handle its own request to leave, but its HTTP
     * server has stopped. */
    for (int i = 0; i < LEAVE_ATTEMPTS; i++) {
        replica_hand_over(joining->replica);
        if (leave_ask(joining, &node, reason, sizeof(reason)) == 0) {
            log_info("left the cluster", LOG_TEXT("name", node.name));
            return;
        }
    }
    log_warning("cluster not left", LOG_TEXT("reason", reason));
}

void joining_stop(struct joining *joining, bool is_final)
{
    const bool leaves = is_final && joining->joiner != NULL && leaves_on_stop(joining);
    joiner_stop(joining->joiner);
    joining->joiner = NULL;
    if (leaves) {
        cluster_leave(joining);
    }
}
