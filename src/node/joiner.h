/* A thread that joins a running cluster, or tells the cluster the new addresses of a member. It
 * asks the given nodes until it succeeds. Afterwards it checks that no copy of this node has taken
 * its place. */
#ifndef TIERKV_NODE_JOINER_H
#define TIERKV_NODE_JOINER_H

#include "node/neighbour.h"
#include "tierkv/client.h"

#include <stdbool.h>

struct joiner;

/* All texts must live until joiner_stop() has returned. The joiner calls the functions from its own
 * thread, with `context`. */
struct joiner_options {
    struct node_client *node_client;
    /* Client addresses of running nodes, separated by commas. Empty: there is nobody to join. */
    const char *endpoints;
    struct tierkv_node node;
    const char *etcd_address; /* Where the node serves gRPC, or NULL */
    /* The setting `join`, for messages: a part of `endpoints`. May be NULL. */
    const char *join;
    /* Join without a vote. A node that is a member keeps its role. */
    bool observer;
    /* For a node that has been a member. If the cluster no longer lists it, it was removed or
     * replaced, and does not join again. */
    bool only_if_known;
    /* Such a node joins again nevertheless, at its start. */
    bool returns;
    /* If the cluster knows this node with other data, the node takes that member's place. */
    bool replaces_itself;
    /* The setting `initial_cluster`: the nodes of a new cluster, separated by commas. The first one
     * founds it. NULL: this node only joins others. */
    const char *initial_cluster;
    /* Makes this node found the cluster, which is to have so many voters. Returns false if it cannot. */
    bool (*found)(void *context, unsigned n_voters);
    /* Called when another node has answered. May be NULL. */
    void (*met)(void *context, const struct neighbour *neighbour);
    /* Returns the cluster of this node, or 0 if it has none yet. The joiner then trusts only
     * members of that cluster. NULL: the node has none. */
    uint64_t (*cluster_id)(void *context);
    /* Whether this node is already a member with these addresses. */
    bool (*is_member)(void *context);
    /* Whether this node's own copy of the configuration contains the node. If the leader's does
     * not, the node was removed. NULL: no. */
    bool (*is_taken_in)(void *context);
    /* Whether the node has recently heard from a leader. NULL: the thread ends when the node has
     * joined. */
    bool (*is_led)(void *context);
    /* Whether this member must join again, because its row is outdated. May be NULL */
    bool (*is_outdated)(void *context);
    /* Writes `endpoints` anew, with the client addresses that this node knows by now. May be NULL. */
    void (*members)(void *context, char *ret_endpoints, size_t size);
    /* Called when the cluster no longer lists this node and the node will not join again. May be
     * NULL. */
    void (*removal_found)(void *context);
    /* Called with the reason why the cluster refuses this node, or with "". May be NULL. */
    void (*refused)(void *context, const char *reason);
    /* Called when the node at `address` has taken this node's place with a copy of the data
     * directory. Either of the two may be the copy. */
    void (*copy_found)(void *context, const char *address);
    uint64_t run; /* As GET /status of this process reports it */
    void *context;
};

/* Returns 0 or a TIERKV_ code (tierkv/client.h). */
int joiner_start(const struct joiner_options *options, struct joiner **ret_joiner);
/* Stops the thread, even during an attempt. `joiner` may be NULL. */
void joiner_stop(struct joiner *joiner);

#endif
