/* Consul's endpoints for service discovery: /v1/agent/, /v1/catalog/ and /v1/health/. This
 * directory only translates requests and responses. The catalog's logic is in src/state/catalog.
 * Runs on the event loop's thread. */
#ifndef TIERKV_API_CONSUL_CATALOG_ENDPOINTS_H
#define TIERKV_API_CONSUL_CATALOG_ENDPOINTS_H

#include "api/consul/catalog/render.h"
#include "front/http/route.h"

struct naming_call;

/* Describes one endpoint of the catalog. The field `own` of its struct route points here. */
struct naming_route {
    /* The name of the argument at the end of the path, such as "service ID", for the error message.
     * NULL if the path has no argument. */
    const char *argument;
    void (*begin)(struct naming_call *call);
    /* An argument for `begin`: an enum naming_subject for a read, an enum naming_kind for a
     * deregistration, or an enum naming_status for a heartbeat. */
    int what;
    enum render_shape shape;
};

/* Handles a request for any endpoint of the catalog: checks the HTTP method, decodes the argument
 * at the end of the path, and calls the route's naming_route.begin. */
void naming_endpoint(h2o_req_t *req, struct loop *loop, const struct route *route,
                     h2o_iovec_t path);

void naming_check_report(struct naming_call *call);
void naming_check_update(struct naming_call *call);
void naming_check_register(struct naming_call *call);
void naming_item_deregister(struct naming_call *call);
void naming_service_register(struct naming_call *call);
void naming_maintenance_set(struct naming_call *call);
void naming_catalog_register(struct naming_call *call);
void naming_catalog_deregister(struct naming_call *call);
void naming_agent_get(struct naming_call *call);
void naming_catalog_get(struct naming_call *call);
void naming_state_get(struct naming_call *call);
void naming_verdict_get(struct naming_call *call);

#endif
