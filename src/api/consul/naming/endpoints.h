/* The paths of Consul's naming service: /v1/agent/, /v1/catalog/ and /v1/health/. This folder only
 * translates; src/state/naming has the rules. Runs on the loop's thread. */
#ifndef TIERKV_API_CONSUL_NAMING_ENDPOINTS_H
#define TIERKV_API_CONSUL_NAMING_ENDPOINTS_H

#include "api/consul/naming/render.h"
#include "front/http/route.h"

struct naming_call;

/* The `own` of a route. */
struct naming_route {
    const char *argument; /* What follows the path, for a message. NULL: nothing */
    void (*begin)(struct naming_call *call);
    int what; /* The subject of a read, the kind of an item, or the status of a heartbeat */
    enum render_shape shape;
};

/* Checks the method, decodes the rest of the path, and calls `begin`. */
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
