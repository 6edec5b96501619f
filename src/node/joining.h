/* Decides how this node gets its place in the cluster, and notices if it was removed or copied.
 * Controls the joiner by the settings and by what the replica knows. */
#ifndef TIERKV_NODE_JOINING_H
#define TIERKV_NODE_JOINING_H

#include "cluster/replica/replica.h"
#include "node/node_client.h"
#include "runtime/settings/config.h"

#include <stdbool.h>

/* All zeros when the process starts. joining_start() sets some members; the others survive a
 * restart of the replica. */
struct joining {
    struct joiner *joiner;
    struct node_client node_client;
    const struct config *config;
    struct replica *replica;
    const char *http_address, *raft_address; /* Advertised */
    const char *etcd_address;                /* The same; empty: none */
    char endpoints[16384];                   /* To ask: two settings and the members */
    char founder[256];       /* The first node in initial_cluster; empty if not set */
    char obstacle[512];      /* Why joining_start() has failed */
    uint64_t founds_from_ms; /* Until then, members of an earlier cluster may object */
    unsigned initial_voters; /* The nodes of initial_cluster, but for those known to be observers */
    bool founds;             /* This node founds the cluster of initial_cluster */
};

/* Call this before the replica starts: reads from the settings who founds the cluster. */
void joining_prepare(struct joining *joining, const struct config *config, struct tls *tls);
/* Whether a replica with a new directory begins as a cluster of one. */
bool joining_bootstraps(const struct joining *joining);
/* Call this before clients are served. A node that founds a cluster may be a member
 * that lost its disk. It waits here for as long as a leader takes to call it, which ends the process. */
void joining_await_objection(const struct joining *joining, const struct replica *replica);
/* For replica_options.neighbour_ask. */
bool joining_neighbour_ask(struct joining *joining, const char *http_address,
                           struct replica_neighbour *ret_neighbour);

/* Starts a thread that does what this node needs to be a member. Borrows the addresses. Returns 0,
 * or -1 with one line. */
int joining_start(struct joining *joining, struct replica *replica, const char *http_address,
                  const char *raft_address, const char *etcd_address, const char **ret_reason);
/* Call this before the replica stops, when no client is served any more. `is_final`: the process ends, so the node
 * follows the setting leave_on_stop. */
void joining_stop(struct joining *joining, bool is_final);

#endif
