/* See rights.h. The endpoints check the names of keys and services, and answer a wrong method. */
#include "api/consul/rights.h"

#include "api/consul/acl.h"
#include "api/consul/answer.h"
#include "api/consul/query.h"
#include "kv/lease_rule.h"

#define OPEN(path)                     ROUTE_RIGHT(NULL, path, RIGHTS_PUBLIC, GRANT_KEYS)
#define ON_CLUSTER(path, rights)       ROUTE_RIGHT(NULL, path, rights, GRANT_KEYS)
#define ON_KEYS(methods, path, rights) ROUTE_RIGHT(methods, path, rights, GRANT_KEYS)
#define ON_SERVICES(path, rights)      ROUTE_RIGHT(NULL, path, rights, GRANT_SERVICES)

static const struct route_right rows[] = {
    ON_KEYS("GET", "/v1/kv/*", RIGHT_READ),
    ON_KEYS("DELETE", "/v1/kv/*", RIGHT_WRITE),
    ON_KEYS(NULL, "/v1/kv/*", RIGHT_WRITE | RIGHT_LOCK),
    ON_KEYS("GET", "/v1/kv", RIGHT_READ),
    ON_KEYS(NULL, "/v1/txn", RIGHT_READ | RIGHT_WRITE | RIGHT_LOCK),

    ON_KEYS(NULL, "/v1/session/create", LEASE_RIGHTS),
    ON_KEYS(NULL, "/v1/session/renew/*", LEASE_RIGHTS),
    ON_KEYS(NULL, "/v1/session/destroy/*", LEASE_RIGHTS),
    ON_KEYS(NULL, "/v1/session/info/*", LEASE_RIGHTS_TO_LOOK),
    ON_KEYS(NULL, "/v1/session/list", LEASE_RIGHTS_TO_LOOK),
    ON_KEYS(NULL, "/v1/session/node/*", LEASE_RIGHTS_TO_LOOK),

    ON_SERVICES("/v1/agent/check/pass/*", RIGHT_WRITE),
    ON_SERVICES("/v1/agent/check/warn/*", RIGHT_WRITE),
    ON_SERVICES("/v1/agent/check/fail/*", RIGHT_WRITE),
    ON_SERVICES("/v1/agent/check/update/*", RIGHT_WRITE),
    ON_SERVICES("/v1/agent/check/register", RIGHT_WRITE),
    ON_SERVICES("/v1/agent/check/deregister/*", RIGHT_WRITE),
    ON_SERVICES("/v1/agent/service/register", RIGHT_WRITE),
    ON_SERVICES("/v1/agent/service/deregister/*", RIGHT_WRITE),
    ON_SERVICES("/v1/agent/service/maintenance/*", RIGHT_WRITE),
    ON_SERVICES("/v1/agent/maintenance", RIGHT_WRITE),
    ON_SERVICES("/v1/catalog/register", RIGHT_WRITE),
    ON_SERVICES("/v1/catalog/deregister", RIGHT_WRITE),

    ON_SERVICES("/v1/agent/service/*", RIGHT_READ),
    ON_SERVICES("/v1/agent/services", RIGHT_READ),
    ON_SERVICES("/v1/agent/checks", RIGHT_READ),
    ON_SERVICES("/v1/agent/health/service/id/*", RIGHT_READ),
    ON_SERVICES("/v1/agent/health/service/name/*", RIGHT_READ),
    ON_SERVICES("/v1/catalog/nodes", RIGHT_READ),
    ON_SERVICES("/v1/catalog/node/*", RIGHT_READ),
    ON_SERVICES("/v1/catalog/node-services/*", RIGHT_READ),
    ON_SERVICES("/v1/catalog/services", RIGHT_READ),
    ON_SERVICES("/v1/catalog/service/*", RIGHT_READ),
    ON_SERVICES("/v1/health/service/*", RIGHT_READ),
    ON_SERVICES("/v1/health/checks/*", RIGHT_READ),
    ON_SERVICES("/v1/health/node/*", RIGHT_READ),
    ON_SERVICES("/v1/health/state/*", RIGHT_READ),

    /* Programs that discover services ask for the data centre first, also without a token. */
    ON_SERVICES("/v1/agent/self", RIGHT_SELF | RIGHT_READ | RIGHT_MONITOR),
    ON_CLUSTER("/v1/agent/members", RIGHT_MONITOR),
    ON_CLUSTER("/v1/acl/token/self", RIGHT_SELF),
    OPEN("/v1/status/leader"),
    OPEN("/v1/status/peers"),
    OPEN("/v1/catalog/datacenters"),
};

/* In Consul's order. */
static h2o_iovec_t token_find(h2o_req_t *req)
{
    const h2o_iovec_t token = query_value(req, "token");
    const ssize_t at = token.len == 0
                           ? h2o_find_header_by_str(&req->headers, H2O_STRLIT("x-consul-token"), -1)
                           : -1;
    return at != -1 ? req->headers.entries[at].value : token;
}

static void unknown(h2o_req_t *req, struct loop *loop)
{
    if (h2o_strstr(req->path.base, req->path.len, H2O_STRLIT("/v1/acl/")) == 0) {
        acl_other_endpoint(req, loop);
    } else {
        answer_text(req, loop, 404, "");
    }
}

const struct route_rights consul_rights = {.rows = rows,
                                           .n = sizeof(rows) / sizeof(rows[0]),
                                           .token_find = token_find,
                                           .unknown = unknown};
