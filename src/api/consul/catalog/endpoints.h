/* Consul's endpoints for service discovery: /v1/agent/, /v1/catalog/ and /v1/health/. This
 * directory only translates requests and responses. The catalog's logic is in src/state/catalog.
 * Runs on the event loop's thread. */
#ifndef TIERKV_API_CONSUL_CATALOG_ENDPOINTS_H
#define TIERKV_API_CONSUL_CATALOG_ENDPOINTS_H

#include "api/consul/catalog/render.h"
#include "front/http/route.h"

struct catalog_call;

/* Describes one endpoint of the catalog. The field `own` of its struct route points here. */
struct catalog_route {
    /* The name of the argument at the end of the path, such as "service ID", for the error message.
     * NULL if the path has no argument. */
    const char *argument;
    void (*begin)(struct catalog_call *call);
    /* An argument for `begin`: an enum catalog_subject for a read, an enum catalog_kind for a
     * deregistration, or an enum catalog_status for a heartbeat. */
    int what;
    enum render_shape shape;
};

/* Handles a request for any endpoint of the catalog: checks the HTTP method, decodes the argument
 * at the end of the path, and calls the route's catalog_route.begin. */
void catalog_endpoint(h2o_req_t *req, struct loop *loop, const struct route *route,
                      h2o_iovec_t path);

void catalog_check_report(struct catalog_call *call);
void catalog_check_update(struct catalog_call *call);
void catalog_check_register(struct catalog_call *call);
void catalog_item_deregister(struct catalog_call *call);
void catalog_service_register(struct catalog_call *call);
void catalog_maintenance_set(struct catalog_call *call);
void catalog_endpoint_register(struct catalog_call *call);
void catalog_endpoint_deregister(struct catalog_call *call);
void catalog_agent_get(struct catalog_call *call);
void catalog_endpoint_get(struct catalog_call *call);
void catalog_state_get(struct catalog_call *call);
void catalog_verdict_get(struct catalog_call *call);

#endif
