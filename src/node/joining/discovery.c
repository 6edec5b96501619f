/* Decides whether a new node joins a cluster, creates one, or waits, by asking each listed node for
 * its status. To *found* a cluster means to create it. Runs on the background thread that joins the
 * cluster (joiner.c). */
#include "node/joining/discovery.h"

#include "cluster/replica/status.h"

#include <stdio.h>
#include <string.h>

#define ASK_TIMEOUT_MS 1000

struct discovery {
    const struct discovery_options *options;
    char first[256]; /* The first address in options->endpoints */
    bool first_is_self;
    bool any_has_origin; /* A node's cluster comes from a backup, or from a forced recovery */
    char member[256];    /* The address of a node that is in a cluster, or empty */
    /* The address of a node with a backup to restore, or empty, and whether the first node is
     * known to have none. */
    char restorer[256];
    bool first_lacks_backup;
    size_t n_empty;
    unsigned n_voters;
    /* The future voters, each identified by its incarnation (the random ID of its data directory),
     * because the list may name a node twice. */
    uint64_t voters[REPLICA_MEMBERS_MAX];
    char obstacle[900]; /* Why this node must not create the cluster; empty if it may */
};

static void voter_count(struct discovery *discovery, uint64_t incarnation)
{
    for (unsigned i = 0; i < discovery->n_voters; i++) {
        if (discovery->voters[i] == incarnation) {
            return;
        }
    }
    if (discovery->n_voters < REPLICA_MEMBERS_MAX) {
        discovery->voters[discovery->n_voters++] = incarnation;
    }
}

/* Asks the node at `address` for its status, and records the answer in `discovery`. */
static void address_visit(struct discovery *discovery, const char *address, bool first)
{
    const struct discovery_options *options = discovery->options;
    struct remote_status neighbour;
    const enum node_client_result result =
        remote_status_ask(options->node_client, address, ASK_TIMEOUT_MS, &neighbour);
    const bool answers = result == NODE_CLIENT_ANSWERED;
    const bool self = strcmp(address, options->http_address) == 0 ||
                      (answers && neighbour.incarnation == options->incarnation);
    if (first) {
        snprintf(discovery->first, sizeof(discovery->first), "%s", address);
        discovery->first_is_self = self;
    }
    if (self || answers) {
        const bool awaits_restore = self ? options->awaits_restore : neighbour.awaits_restore;
        discovery->first_lacks_backup |= first && !awaits_restore;
        if (awaits_restore) {
            snprintf(discovery->restorer, sizeof(discovery->restorer), "%s", address);
        }
    }
    if (self) {
        return;
    }
    if (answers && neighbour.cluster_id == options->cluster_id && !neighbour.empty &&
        *neighbour.raft_address != '\0') {
        replica_member_met(options->replica, neighbour.name, neighbour.raft_address);
    }
    if (answers && !neighbour.joins_as_observer &&
        remote_status_list_has(options->initial_cluster, address)) {
        voter_count(discovery, neighbour.incarnation);
    }
    if (answers && !neighbour.empty) {
        snprintf(discovery->member, sizeof(discovery->member), "%s", address);
        discovery->any_has_origin |= neighbour.origin_id != 0;
    }
    discovery->n_empty += answers && neighbour.empty;
    if (!answers) {
        snprintf(discovery->obstacle, sizeof(discovery->obstacle), "%s %s", address,
                 result == NODE_CLIENT_BARRED ? "cannot be asked; another warning says why"
                                              : "does not answer");
    } else if (*neighbour.founder != '\0' && strcmp(neighbour.founder, discovery->first) != 0) {
        snprintf(
            discovery->obstacle, sizeof(discovery->obstacle),
            "%s expects %s to form the cluster, not %s: give all nodes the same initial_cluster",
            address, neighbour.founder, discovery->first);
    }
}

static enum discovery_result joining_judge(const struct discovery *discovery, char *ret_reason,
                                           size_t size)
{
    if (!discovery->options->awaits_restore || discovery->any_has_origin) {
        return DISCOVERY_JOIN;
    }
    snprintf(ret_reason, size,
             "this node has the setting restore, but the cluster of %s comes from no backup. To "
             "restore, stop all nodes, and start them empty and with that setting. To join that "
             "cluster as it is, remove the setting",
             discovery->member);
    return DISCOVERY_REFUSED;
}

static enum discovery_result founding_judge(const struct discovery *discovery, char *ret_reason,
                                            size_t size)
{
    if (*discovery->restorer != '\0' && discovery->first_lacks_backup) {
        snprintf(ret_reason, size,
                 "%s has the setting restore, but only %s, the first in initial_cluster, can "
                 "restore: give it the backup and that setting too, and start it with data-dir and "
                 "cold-dir empty",
                 discovery->restorer, discovery->first);
        return DISCOVERY_REFUSED;
    }
    if (!discovery->first_is_self) {
        snprintf(ret_reason, size, "%s, the first in initial_cluster, has yet to form the cluster",
                 discovery->first);
        return DISCOVERY_WAIT;
    }
    if (*discovery->obstacle != '\0') {
        snprintf(ret_reason, size,
                 "this node forms the cluster when all others in initial_cluster and join answer "
                 "that they "
                 "are empty: %s",
                 discovery->obstacle);
        return DISCOVERY_WAIT;
    }
    return DISCOVERY_FOUND;
}

enum discovery_result discovery_run(const struct discovery_options *options, unsigned *ret_voters,
                                    char *ret_reason, size_t size)
{
    struct discovery discovery = {
        .options = options, .n_voters = 1, .voters = {options->incarnation}};
    const char *list = options->endpoints;
    char address[256];
    for (bool first = true; remote_status_list_next(&list, address, sizeof(address));
         first = false) {
        if (*options->stopping) {
            snprintf(ret_reason, size, "stopping");
            return DISCOVERY_WAIT;
        }
        address_visit(&discovery, address, first);
    }
    if (*discovery.member != '\0') {
        return joining_judge(&discovery, ret_reason, size);
    }
    if (options->initial_cluster != NULL) {
        *ret_voters = discovery.n_voters;
        return founding_judge(&discovery, ret_reason, size);
    }
    if (discovery.n_empty == 0) {
        return DISCOVERY_SILENT;
    }
    snprintf(ret_reason, size,
             "the nodes in join wait to join a cluster, too, and none forms one: start one without "
             "join, or all with the same initial_cluster instead of join");
    return DISCOVERY_WAIT;
}
