/* Searches for a second cluster that shares its past with this node's, as after a forced recovery
 * or a restore (replica/health/rival.h). The search is needed because such a cluster may never
 * contact this one.
 *
 * A thread asks which node answers at the HTTP address of each unreachable member. If this node has
 * no leader, or its cluster was recovered or restored, the thread also tries the addresses in the
 * settings join and initial_cluster.
 *
 * Two findings change the node's standing (standing.h), so that it serves nobody:
 *
 * - The rival is this cluster's *successor*: it was made from this cluster's data, and has taken the
 *   place of a member.
 * - This node is a cluster of one, and its settings name a node of another cluster.
 *
 * Only a node that this one has asked counts, so with TLS it has shown its certificate.
 */
#ifndef TIERKV_NODE_JOINING_RIVAL_SEARCH_H
#define TIERKV_NODE_JOINING_RIVAL_SEARCH_H

#include "cluster/replica/replica.h"
#include "node/joining/node_client.h"
#include "runtime/settings/config.h"

struct rival_search;

/* The pointers must stay valid until rival_search_stop. */
struct rival_search_options {
    struct replica *replica;
    struct node_client *node_client;
    const struct config *config;
    const char *http_address;     /* This node's advertised address */
    uint64_t restored_cluster_id; /* The cluster whose backup this node has restored, or 0 */
};

/* Restores the node's standing, and starts the thread. Call it before clients are served. A sole
 * voter leads at once, so for it the first round runs within this call. If it has other members,
 * that takes the replay of its log, and up to a second for each silent address. Returns 0, or -1
 * with error_text. */
int rival_search_start(const struct rival_search_options *options,
                       struct rival_search **ret_rival_search, char *error_text,
                       size_t error_text_size);
/* Stops the thread and frees `rival_search`, which may be NULL. Waits up to a second for a running
 * request. */
void rival_search_stop(struct rival_search *rival_search);

#endif
