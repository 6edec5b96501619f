/* Checks the settings for joining, and controls the joiner thread (joiner.h). Leaves the cluster at
 * shutdown if leave_on_stop is set.
 *
 * The *founder* is the node that creates (*founds*) a new cluster.
 */
#include "node/joining/joining.h"

#include "base/error_text.h"
#include "node/joining/joiner.h"
#include "node/joining/membership_probe.h"
#include "node/joining/remote_status.h"
#include "runtime/log.h"
#include "security/tls/tls.h"
#include "tierkv/client.h"

#include <poll.h>
#include <stdio.h>
#include <string.h>

#define NEIGHBOUR_TIMEOUT_MS 2000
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

static bool leaves_on_stop(const struct joining *joining)
{
    return joining->config->leave_on_stop &&
           !remote_status_list_has(joining->config->initial_cluster, joining->http_address);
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
    joining->replica = replica;
    joining->http_address = http_address;
    joining->raft_address = raft_address;
    joining->etcd_address = etcd_address;
    struct replica_status status;
    replica_status(replica, &status);
    joiner_endpoints_collect(joining, joining->endpoints, sizeof(joining->endpoints));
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
    const int error = joiner_start(joining, &joining->joiner);
    if (error != 0) {
        *ret_reason = tierkv_strerror(error);
        return -1;
    }
    return 0;
}

/* Asks the cluster to remove this node. Looks for the leader of the node's own cluster first: a
 * member's address may now belong to another cluster, which would wrongly confirm that this node is
 * no member. Returns 0, or -1 with the cause in ret_reason. */
static int leave_ask(struct joining *joining, const struct tierkv_node *node, uint64_t cluster_id,
                     char *ret_reason, size_t size)
{
    const struct membership_probe_options options = {.node_client = &joining->node_client,
                                                     .endpoints = joining->endpoints,
                                                     .name = node->name,
                                                     .cluster_id = cluster_id};
    struct membership membership;
    membership_probe(&options, &membership);
    if (*membership.leader == '\0' && *membership.stranger != '\0') {
        return error_text_print(ret_reason, size,
                                "no leader answers, and %s belongs to another cluster",
                                membership.stranger);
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
    struct replica_status status;
    replica_status(joining->replica, &status);
    joiner_endpoints_collect(joining, joining->endpoints, sizeof(joining->endpoints));
    if (*joining->endpoints == '\0' || status.cluster_id == 0) {
        return;
    }
    /* Transfer leadership before each attempt. This node may have won an election since its
     * shutdown began. As the leader it would have to handle its own request to leave, but its HTTP
     * server has stopped. */
    for (int i = 0; i < LEAVE_ATTEMPTS; i++) {
        replica_hand_over(joining->replica);
        if (leave_ask(joining, &node, status.cluster_id, reason, sizeof(reason)) == 0) {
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
