/* /v1/agent/health/service/: the health of a client's own services as a status of HTTP. Never waits for a
 * change. Runs on the loop's thread. */
#ifndef TIERKV_API_CONSUL_NAMING_VERDICT_H
#define TIERKV_API_CONSUL_NAMING_VERDICT_H

#include "front/loop/loop.h"

/* `service` is an id or a name, in the request's pool. Answers now or later. */
void naming_verdict(h2o_req_t *req, struct loop *loop, const char *service, bool is_id);

#endif
