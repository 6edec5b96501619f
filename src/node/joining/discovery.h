/* Asks every node in a list once whether it is in a cluster. If none is, decides whether this node
 * *founds* (creates) the cluster.
 *
 * The first node in the list founds the cluster once all others report that they are empty. If that
 * node later loses its disk, it does not found a second cluster, because the others report the
 * existing one.
 *
 * If any node has a backup to restore, the cluster must come from a backup. The first node founds no
 * empty cluster then, and a node with a backup joins none that began empty.
 */
#ifndef TIERKV_NODE_JOINING_DISCOVERY_H
#define TIERKV_NODE_JOINING_DISCOVERY_H

#include "cluster/replica/replica.h"
#include "node/joining/remote_status.h"

#include <stdatomic.h>

struct discovery_options {
    struct node_client *node_client;
    const char *endpoints; /* HTTP addresses of the nodes to ask, separated by commas */
    /* The initial members' addresses, with which `endpoints` begins. If NULL, this node never
     * founds a cluster. */
    const char *initial_cluster;
    const char *http_address;
    uint64_t incarnation;
    bool awaits_restore; /* This node has a backup to restore */
    /* Learns the peer address of each node that answers and has the cluster ID `cluster_id`. */
    struct replica *replica;
    uint64_t cluster_id;
    const atomic_bool *stopping; /* Ends the discovery early once it is set */
};

enum discovery_result {
    DISCOVERY_JOIN,    /* A listed node is, or may be, in a cluster: ask to join */
    DISCOVERY_FOUND,   /* This node founds the cluster */
    DISCOVERY_WAIT,    /* Try again later; ret_reason says what is missing and what would help */
    DISCOVERY_REFUSED, /* Like DISCOVERY_WAIT, but only the operator can end the wait */
    DISCOVERY_SILENT   /* No TierKV node answers. Only returned if `initial_cluster` is NULL */
};

/* Asks all nodes in options->endpoints, and returns what this node should do. Blocks for at most
 * one second for each address. With DISCOVERY_FOUND, *ret_voters is the number of distinct nodes in
 * initial_cluster that will be voters. */
enum discovery_result discovery_run(const struct discovery_options *options, unsigned *ret_voters,
                                    char *ret_reason, size_t size);

#endif
