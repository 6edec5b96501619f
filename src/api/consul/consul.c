/* The route table of the Consul-compatible API, and the translation of native errors into Consul's.
 * Runs on the event loop's thread. */
#include "api/consul/consul.h"

#include "api/consul/acl.h"
#include "api/consul/answer.h"
#include "api/consul/catalog/endpoints.h"
#include "api/consul/kv.h"
#include "api/consul/query.h"
#include "api/consul/scope.h"
#include "api/consul/session.h"
#include "api/consul/status.h"
#include "api/consul/txn.h"
#include "base/text.h"
#include "core/kv/lease/lease_rule.h"
#include "front/http/endpoint.h"
#include "front/http/query.h"

#include <string.h>

bool consul_has_path(const char *path, size_t length)
{
    return text_begins(path, length, "/v1/");
}

/* Maps the error to one of the few status codes that Consul uses. In particular 503 becomes 500,
 * because clients retry after a 500, but not after a 503. */
bool consul_answer_error(h2o_req_t *req, struct loop *loop, int status, const char *code,
                         const char *message)
{
    bool is_known = status == 400 || status == 403 || status == 404 || status == 405 ||
                    status == 413 || strcmp(code, "quota_exceeded") == 0 ||
                    strcmp(code, "too_many_watches") == 0;

    if (!consul_has_path(req->path.base, req->path.len)) {
        return false;
    }
    if (!acl_answer_error(req, loop, code, message)) {
        answer_text(req, loop,
                    is_known        ? status
                    : status == 422 ? 400
                                    : 500,
                    strcmp(code, "no_leader") == 0 ? "No cluster leader" : message);
    }
    return true;
}

/* These macros fill in a route of the service catalog. Their variadic arguments initialize a struct
 * catalog_route. */
#define CATALOG(methods_, rights_, ...)                                                            \
    .methods = (methods_), .rights = (rights_), .space = GRANT_SERVICES,                           \
    .own = &(const struct catalog_route)                                                           \
    {                                                                                              \
        __VA_ARGS__                                                                                \
    }
#define READS(...)           CATALOG("GET", GRANTS_RIGHT_READ, __VA_ARGS__)
#define WRITES(methods, ...) CATALOG(methods, GRANTS_RIGHT_WRITE, __VA_ARGS__, 0)

/* clang-format off */
static const struct route rows[] = {
    {ROUTE_BELOW("/v1/kv/"), .methods = "GET",    .rights = GRANTS_RIGHT_READ,  .rest_handler = kv_endpoint, .passes_on = true},
    {ROUTE_BELOW("/v1/kv/"), .methods = "DELETE", .rights = GRANTS_RIGHT_WRITE, .rest_handler = kv_endpoint, .passes_on = true},
    {ROUTE_BELOW("/v1/kv/"), .rights = GRANTS_RIGHT_WRITE | GRANTS_RIGHT_LOCK,  .rest_handler = kv_endpoint},
    /* Consul redirects /v1/kv to /v1/kv/, and clients follow with GET. So only GET is served. */
    {ROUTE_AT("/v1/kv"),     .methods = "GET",    .rights = GRANTS_RIGHT_READ,  .rest_handler = kv_endpoint, .passes_on = true},
    {ROUTE_AT("/v1/txn"),    .methods = "PUT",    .rights = GRANTS_RIGHT_READ | GRANTS_RIGHT_WRITE | GRANTS_RIGHT_LOCK, .handler = consul_txn_endpoint},

    {ROUTE_AT("/v1/session/create"),      .methods = "PUT", .rights = LEASE_RIGHTS,         .handler = session_create_endpoint},
    {ROUTE_BELOW("/v1/session/renew/"),   .methods = "PUT", .rights = LEASE_RIGHTS,         .rest_handler = session_renew_endpoint},
    {ROUTE_BELOW("/v1/session/destroy/"), .methods = "PUT", .rights = LEASE_RIGHTS,         .rest_handler = session_destroy_endpoint},
    {ROUTE_BELOW("/v1/session/info/"),    .methods = "GET", .rights = LEASE_RIGHTS_TO_LOOK, .rest_handler = session_info_endpoint},
    {ROUTE_AT("/v1/session/list"),        .methods = "GET", .rights = LEASE_RIGHTS_TO_LOOK, .handler = session_list_endpoint},
    {ROUTE_BELOW("/v1/session/node/"),    .methods = "GET", .rights = LEASE_RIGHTS_TO_LOOK, .rest_handler = session_node_endpoint},

    /* These routes change the service catalog. Some accept GET besides PUT, because older clients
     * use GET to report the status of a health check and to deregister. */
    {ROUTE_BELOW("/v1/agent/check/pass/"),          WRITES("GET,PUT", "check ID", catalog_check_report, CATALOG_PASSING)},
    {ROUTE_BELOW("/v1/agent/check/warn/"),          WRITES("GET,PUT", "check ID", catalog_check_report, CATALOG_WARNING)},
    {ROUTE_BELOW("/v1/agent/check/fail/"),          WRITES("GET,PUT", "check ID", catalog_check_report, CATALOG_CRITICAL)},
    {ROUTE_BELOW("/v1/agent/check/update/"),        WRITES("PUT", "check ID", catalog_check_update, 0)},
    {ROUTE_AT("/v1/agent/check/register"),          WRITES("PUT", NULL, catalog_check_register, 0)},
    {ROUTE_BELOW("/v1/agent/check/deregister/"),    WRITES("GET,PUT", "check ID", catalog_item_deregister, CATALOG_CHECK)},
    {ROUTE_AT("/v1/agent/service/register"),        WRITES("PUT", NULL, catalog_service_register, 0)},
    {ROUTE_BELOW("/v1/agent/service/deregister/"),  WRITES("GET,PUT", "service ID", catalog_item_deregister, CATALOG_SERVICE)},
    {ROUTE_BELOW("/v1/agent/service/maintenance/"), WRITES("PUT", "service ID", catalog_maintenance_set, 0)},
    {ROUTE_AT("/v1/agent/maintenance"),             WRITES("PUT", NULL, catalog_maintenance_set, 0)},
    {ROUTE_AT("/v1/catalog/register"),              WRITES("PUT", NULL, catalog_endpoint_register, 0)},
    {ROUTE_AT("/v1/catalog/deregister"),            WRITES("PUT", NULL, catalog_endpoint_deregister, 0)},

    {ROUTE_BELOW("/v1/agent/service/"),             READS("service ID", catalog_agent_get, CATALOG_OF_NODE_SERVICES, RENDER_SERVICE)},
    {ROUTE_AT("/v1/agent/services"),                READS(NULL, catalog_agent_get, CATALOG_OF_NODE_SERVICES, RENDER_SERVICES_BY_ID)},
    {ROUTE_AT("/v1/agent/checks"),                  READS(NULL, catalog_agent_get, CATALOG_OF_NODE_CHECKS, RENDER_CHECKS_BY_ID)},
    {ROUTE_AT("/v1/catalog/nodes"),                 READS(NULL, catalog_endpoint_get, CATALOG_OF_NODES, RENDER_NODES)},
    {ROUTE_BELOW("/v1/catalog/node/"),              READS("node name", catalog_endpoint_get, CATALOG_OF_NODE_SERVICES, RENDER_NODE)},
    {ROUTE_BELOW("/v1/catalog/node-services/"),     READS("node name", catalog_endpoint_get, CATALOG_OF_NODE_SERVICES, RENDER_NODE_WITH_LIST)},
    {ROUTE_AT("/v1/catalog/services"),              READS(NULL, catalog_endpoint_get, CATALOG_OF_SERVICES, RENDER_NAMES)},
    {ROUTE_BELOW("/v1/catalog/service/"),           READS("service name", catalog_endpoint_get, CATALOG_OF_INSTANCES, RENDER_INSTANCES)},
    {ROUTE_BELOW("/v1/health/service/"),            READS("service name", catalog_endpoint_get, CATALOG_OF_HEALTH, RENDER_HEALTH)},
    {ROUTE_BELOW("/v1/health/checks/"),             READS("service name", catalog_endpoint_get, CATALOG_OF_SERVICE_CHECKS, RENDER_CHECKS)},
    {ROUTE_BELOW("/v1/health/node/"),               READS("node name", catalog_endpoint_get, CATALOG_OF_NODE_CHECKS, RENDER_CHECKS)},
    {ROUTE_BELOW("/v1/health/state/"),              READS("check state", catalog_state_get, CATALOG_OF_CHECKS, RENDER_CHECKS)},
    {ROUTE_BELOW("/v1/agent/health/service/id/"),   READS("service ID", catalog_verdict_get, 0, RENDER_VERDICT)},
    {ROUTE_BELOW("/v1/agent/health/service/name/"), READS("service name", catalog_verdict_get, 0, RENDER_VERDICTS)},

    /* The right to read services is enough for this route. Programs that discover services first
     * call it to learn the name of the data centre, even if they have no token. */
    {ROUTE_AT("/v1/agent/self"),          .methods = "GET", .rights = GRANTS_RIGHT_SELF | GRANTS_RIGHT_READ | GRANTS_RIGHT_MONITOR,
                                          .space = GRANT_SERVICES,                          .handler = consul_agent_self_endpoint},
    {ROUTE_AT("/v1/agent/host"),          .methods = "GET", .rights = GRANTS_RIGHT_MONITOR, .handler = consul_agent_host_endpoint},
    {ROUTE_AT("/v1/agent/members"),       .methods = "GET", .rights = GRANTS_RIGHT_MONITOR, .handler = consul_agent_members_endpoint},
    {ROUTE_AT("/v1/acl/token/self"),                        .rights = GRANTS_RIGHT_SELF,    .handler = acl_self_endpoint},
    {ROUTE_AT("/v1/status/leader"),       .methods = "GET", .rights = ROUTE_RIGHTS_PUBLIC,  .handler = status_leader_endpoint},
    {ROUTE_AT("/v1/status/peers"),        .methods = "GET", .rights = ROUTE_RIGHTS_PUBLIC,  .handler = status_peers_endpoint},
    {ROUTE_AT("/v1/catalog/datacenters"), .methods = "GET", .rights = ROUTE_RIGHTS_PUBLIC,  .handler = consul_datacenters_endpoint},
};
/* clang-format on */

/* Checks that the request cannot be taken for another. Otherwise sends 400 and returns false. */
static bool request_admit(h2o_req_t *req, struct loop *loop, const struct route *route)
{
    static const char *const repeatable[] = {"tag", "node-meta", NULL};

    if (!query_is_unambiguous(req, loop, repeatable)) {
        return false;
    }
    const char *refusal = scope_request_refusal(req);
    if (refusal != NULL) {
        return answer_refuse(req, loop, 400, "%s", refusal);
    }
    const bool only_reads =
        route->rights != GRANTS_RIGHT_WRITE && route_method_is_in(req->method, "GET, HEAD");
    return only_reads || query_lacks_dry_run(req, loop);
}

static void dispatch(h2o_req_t *req, struct loop *loop, const struct route *route, h2o_iovec_t path)
{
    if (!request_admit(req, loop, route)) {
        return;
    }
    if (route->own != NULL) {
        catalog_endpoint(req, loop, route, path);
    } else if (route_takes(route, req->method)) {
        route_call(req, loop, route, path);
    } else {
        answer_not_allowed(req, loop, route->methods);
    }
}

/* Returns the request's token. As in Consul, ?token= takes precedence over X-Consul-Token. */
static h2o_iovec_t token_find(h2o_req_t *req)
{
    const h2o_iovec_t token = query_value(req, "token");
    return token.len > 0 ? token : parts_header(req, "x-consul-token");
}

static void unknown(h2o_req_t *req, struct loop *loop)
{
    if (h2o_strstr(req->path.base, req->path.len, H2O_STRLIT("/v1/acl/")) == 0) {
        acl_other_endpoint(req, loop);
    } else {
        answer_text(req, loop, 404, "");
    }
}

const struct route_table consul_routes = {.rows = rows,
                                          .n = sizeof(rows) / sizeof(rows[0]),
                                          .token_find = token_find,
                                          .dispatch = dispatch,
                                          .unknown = unknown};
