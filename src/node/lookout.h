/* Searches for a second cluster with the same origin as this node's (replica/health/rival.h). The
 * search is needed because such a cluster may never contact this one.
 *
 * A thread asks which node answers at the HTTP address of each unreachable member. If this node has
 * no leader, or its cluster was recovered or restored, the thread also tries the addresses in the
 * settings join and initial_cluster.
 */
#ifndef TIERKV_NODE_LOOKOUT_H
#define TIERKV_NODE_LOOKOUT_H

#include "cluster/replica/replica.h"
#include "node/node_client.h"
#include "runtime/settings/config.h"

struct lookout;

/* Starts the thread. The arguments must stay valid until lookout_stop. Returns NULL if out of
 * memory, or if the thread cannot be created. */
struct lookout *lookout_start(struct replica *replica, struct node_client *node_client,
                              const struct config *config);
/* Stops the thread and frees `lookout`, which may be NULL. Waits up to a second for a running
 * request. */
void lookout_stop(struct lookout *lookout);

#endif
