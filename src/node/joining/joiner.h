/* A thread that joins a running cluster, or tells the cluster the new addresses of a member. It
 * asks the given nodes until it succeeds. Afterwards it checks that no process running on a copy of
 * this node's data directory has taken this node's place. */
#ifndef TIERKV_NODE_JOINING_JOINER_H
#define TIERKV_NODE_JOINING_JOINER_H

#include "node/joining/remote_status.h"
#include "tierkv/client.h"

struct joiner;

/* All strings must stay valid until joiner_stop() has returned. The callbacks run on the joiner's
 * thread, and receive `context`. */
struct joiner_options {
    struct node_client *node_client;
    /* HTTP addresses of running nodes, separated by commas. Empty if there is no cluster to join.
     */
    const char *endpoints;
    struct tierkv_node node;
    const char *etcd_address; /* Where the node serves gRPC, or NULL */
    /* The value of the setting `join`, used only in messages. Its addresses are also in
     * `endpoints`. May be NULL. */
    const char *join;
    /* Join as a member without a vote. If the node is already a member, its role does not change.
     */
    bool observer;
    /* Set this for a node that has been a member. If the cluster no longer lists the node, it was
     * removed or replaced, and does not join again. */
    bool only_if_known;
    /* Overrides only_if_known at startup: the node joins again even if it was removed. */
    bool returns;
    /* If the cluster has a member with this node's name but another data directory, ask the leader
     * to remove that member, so that this node can join. */
    bool replaces_itself;
    /* The setting `initial_cluster`: the nodes of a new cluster, separated by commas. The first
     * node creates the cluster. If NULL, this node only joins an existing cluster. */
    const char *initial_cluster;
    bool awaits_restore; /* This node has a backup to restore: see discovery.h */
    /* Makes this node create (found) a cluster that will have `n_voters` voters. Returns false if
     * that is not possible now. */
    bool (*found)(void *context, unsigned n_voters);
    /* Called when another node with the same cluster ID has answered. May be NULL. */
    void (*met)(void *context, const struct remote_status *neighbour);
    /* Returns the ID of this node's cluster, or 0 if it has none yet. The joiner trusts only
     * members of that cluster. A NULL callback counts as 0. */
    uint64_t (*cluster_id)(void *context);
    /* Whether this node is already a member, with the addresses in `node`. */
    bool (*is_member)(void *context);
    /* Whether this node's own member list contains the node. If so, and the leader's list does not,
     * the node was removed. A NULL callback counts as false. */
    bool (*is_taken_in)(void *context);
    /* Whether the node has recently heard from a leader. If this callback is NULL, the thread ends
     * once the node has joined. */
    bool (*is_led)(void *context);
    /* Whether this member must repeat its join request, because the member table has its old
     * addresses or version. May be NULL. */
    bool (*is_outdated)(void *context);
    /* Writes an up-to-date list of endpoints, with all HTTP addresses that this node now knows. May
     * be NULL. */
    void (*members)(void *context, char *ret_endpoints, size_t size);
    /* Called when the cluster no longer lists this node and the node will not join again. May be
     * NULL. */
    void (*removal_found)(void *context);
    /* Called with the reason why the cluster refuses this node, or with "" if there is no refusal.
     * May be NULL. */
    void (*refused)(void *context, const char *reason);
    /* Called when the node at `address` has taken this node's place in the cluster, because one of
     * the two nodes runs on a copy of the other's data directory. */
    void (*copy_found)(void *context, const char *address);
    uint64_t run; /* The ID of this process, as GET /status reports it in the field `run` */
    void *context;
};

/* Starts the joiner thread. Returns 0 or a TIERKV_ error code (tierkv/client.h). */
int joiner_start(const struct joiner_options *options, struct joiner **ret_joiner);
/* Stops the thread, even during an attempt. `joiner` may be NULL. */
void joiner_stop(struct joiner *joiner);

#endif
