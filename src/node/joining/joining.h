/* Decides whether this node joins a cluster or creates (*founds*) one, and notices if the node was
 * removed or copied. Controls the joiner thread (joiner.h), based on the settings and the replica's
 * status. */
#ifndef TIERKV_NODE_JOINING_JOINING_H
#define TIERKV_NODE_JOINING_JOINING_H

#include "cluster/replica/replica.h"
#include "node/joining/node_client.h"
#include "runtime/settings/config.h"

/* The state for joining or founding a cluster. Must be zeroed when the process starts. The fields
 * that joining_start() does not set survive a restart of the replica. */
struct joining {
    struct joiner *joiner;
    struct node_client node_client;
    const struct config *config;
    struct replica *replica;
    const char *http_address, *raft_address; /* This node's advertised addresses */
    const char *etcd_address;                /* The advertised gRPC address, or empty */
    /* The addresses to ask: those in initial_cluster and join, and those of the known members. */
    char endpoints[16384];
    char founder[256];  /* The first node in initial_cluster; empty if not set */
    char obstacle[512]; /* Why joining_start() has failed */
    /* The earliest time to found a cluster. Until then, the node waits to see whether members of an
     * earlier cluster contact it. */
    uint64_t founds_from_ms;
    unsigned initial_voters; /* Number of nodes in initial_cluster, not counting known observers */
    bool founds;             /* This node founds the cluster of initial_cluster */
};

/* Reads from the settings which node founds the cluster, and how to authenticate to other nodes.
 * Call this before the replica starts. */
void joining_prepare(struct joining *joining, const struct config *config, struct tls *tls);
/* Whether a replica with a new directory begins as a cluster of one. */
bool joining_bootstraps(const struct joining *joining);
/* If this node has just founded a cluster, sleeps for as long as an existing leader would need to
 * contact it. The node may really be a member that has lost its disk; such a contact then ends the
 * process. Call this before serving clients. */
void joining_await_objection(const struct joining *joining, const struct replica *replica);
/* Asks the node at `http_address` for its identity, and returns false if it does not answer.
 * Implements the callback replica_options.neighbour_ask. */
bool joining_neighbour_ask(struct joining *joining, const char *http_address,
                           struct replica_neighbour *ret_neighbour);

/* Starts the thread that joins the cluster and keeps the membership up to date. The address strings
 * are borrowed. Returns 0, or -1 with a message in *ret_reason. */
int joining_start(struct joining *joining, struct replica *replica, const char *http_address,
                  const char *raft_address, const char *etcd_address, const char **ret_reason);
/* Stops the joiner thread. `is_final` means that the process is ending; the node then leaves the
 * cluster if leave_on_stop is set, unless initial_cluster lists the node. Call this after the HTTP
 * server has stopped, and before the replica stops. */
void joining_stop(struct joining *joining, bool is_final);

#endif
