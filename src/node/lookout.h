/* Looks for another cluster of the same origin (replica/health/rival.h), which need not call this one.
 *
 * A thread asks who is at the client address of each member that this node misses. A node without a leader, or
 * of a recovered or restored cluster, also asks at the other addresses of its settings. */
#ifndef TIERKV_NODE_LOOKOUT_H
#define TIERKV_NODE_LOOKOUT_H

#include "cluster/replica/replica.h"
#include "node/node_client.h"
#include "runtime/settings/config.h"

struct lookout;

/* Borrows all three. NULL: no memory, or no thread. */
struct lookout *lookout_start(struct replica *replica, struct node_client *node_client,
                              const struct config *config);
/* Waits for at most one question, which takes up to a second. `lookout` may be NULL. */
void lookout_stop(struct lookout *lookout);

#endif
