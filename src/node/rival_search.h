/* Searches for a second cluster that shares its past with this node's, as after a forced recovery
 * or a restore (replica/health/rival.h). The search is needed because such a cluster may never
 * contact this one.
 *
 * A thread asks which node answers at the HTTP address of each unreachable member. If this node has
 * no leader, or its cluster was recovered or restored, the thread also tries the addresses in the
 * settings join and initial_cluster.
 */
#ifndef TIERKV_NODE_RIVAL_SEARCH_H
#define TIERKV_NODE_RIVAL_SEARCH_H

#include "cluster/replica/replica.h"
#include "node/node_client.h"
#include "runtime/settings/config.h"

struct rival_search;

/* Starts the thread. The arguments must stay valid until rival_search_stop. Returns NULL if out of
 * memory, or if the thread cannot be created. */
struct rival_search *rival_search_start(struct replica *replica, struct node_client *node_client,
                                        const struct config *config);
/* Stops the thread and frees `rival_search`, which may be NULL. Waits up to a second for a running
 * request. */
void rival_search_stop(struct rival_search *rival_search);

#endif
