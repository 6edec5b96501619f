/* Chooses the catalog node for requests to /v1/agent/. In Consul that is the node of the local
 * agent. TierKV has no agents, so each client's machine counts as a node. Runs on the event loop's
 * thread. */
#ifndef TIERKV_API_CONSUL_CATALOG_AGENT_H
#define TIERKV_API_CONSUL_CATALOG_AGENT_H

#include "front/loop/loop.h"

/* Returns the client's IP address, allocated in the request's pool. */
const char *catalog_client_address(h2o_req_t *req);
/* Returns the name of the client's node, which is also the node's address, allocated in the
 * request's pool. That is the client's IP address. For a client on localhost it is normally the
 * host of this member's Raft address. */
const char *catalog_agent(h2o_req_t *req, const struct loop *loop);
/* Whether `node` is a name that catalog_agent() could return on some cluster member: an IP address,
 * or the host of a member's Raft address. `replica` may be NULL. */
bool catalog_may_be_agent(const struct replica *replica, const char *node);

#endif
