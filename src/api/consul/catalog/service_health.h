/* Consul's /v1/agent/health/service/, which reports the health of a client's own services as an
 * HTTP status code. Does not support blocking queries. Runs on the event loop's thread. */
#ifndef TIERKV_API_CONSUL_CATALOG_SERVICE_HEALTH_H
#define TIERKV_API_CONSUL_CATALOG_SERVICE_HEALTH_H

#include "front/loop/loop.h"

/* Responds, now or later, with the health of `service`. That is a service id if `is_id` is set, and
 * otherwise a name. It must live in the request's pool. */
void service_health_respond(h2o_req_t *req, struct loop *loop, const char *service, bool is_id);

#endif
