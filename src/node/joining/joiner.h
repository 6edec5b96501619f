/* A thread that joins a running cluster, or tells the cluster the new addresses of a member. It
 * asks the given nodes until it succeeds. Afterwards it checks that no process running on a copy of
 * this node's data directory has taken this node's place. */
#ifndef TIERKV_NODE_JOINING_JOINER_H
#define TIERKV_NODE_JOINING_JOINER_H

#include "node/joining/joining.h"

/* Starts the joiner thread for `joining`, whose replica, addresses and endpoints must be set. Returns
 * 0 or a TIERKV_ error code (tierkv/client.h). */
int joiner_start(struct joining *joining, struct joiner **ret_joiner);
/* Stops the thread, even during an attempt. `joiner` may be NULL. */
void joiner_stop(struct joiner *joiner);

/* Collects the addresses to ask, separated by commas: the nodes in the settings, and the members as
 * this node last knew them. The founder comes first. This node's former address is included,
 * because another member may now have it. */
void joiner_endpoints_collect(const struct joining *joining, char *ret_text, size_t size);

#endif
