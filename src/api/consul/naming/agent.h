/* There are no agents, so the client's machine is the node of all that it registers. Runs on the loop's thread. */
#ifndef TIERKV_API_CONSUL_NAMING_AGENT_H
#define TIERKV_API_CONSUL_NAMING_AGENT_H

#include "front/loop/loop.h"

/* The client's IP address, in the request's pool. */
const char *naming_client_address(h2o_req_t *req);
/* The name and address of its node, in the request's pool: its IP address, or for a client on this member's
 * machine the host by which the peers know that. */
const char *naming_agent(h2o_req_t *req, const struct loop *loop);
/* Whether naming_agent() can return this name, on any member. `replica` may be NULL. */
bool naming_may_be_agent(const struct replica *replica, const char *node);

#endif
