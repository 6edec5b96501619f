/* See consul.h. Runs on the loop's thread. */
#include "api/consul/consul.h"

#include "api/consul/acl.h"
#include "api/consul/answer.h"
#include "api/consul/kv.h"
#include "api/consul/naming/endpoints.h"
#include "api/consul/session.h"
#include "api/consul/status.h"
#include "api/consul/txn.h"

#include <string.h>

static bool begins_with(const char *path, size_t length, const char *start)
{
    return length >= strlen(start) && memcmp(path, start, strlen(start)) == 0;
}

bool consul_has_path(const char *path, size_t length)
{
    return begins_with(path, length, "/v1/");
}

/* Consul knows few codes: clients repeat a request after a 500, but not after a 503. */
bool consul_answer_error(h2o_req_t *req, struct loop *loop, int status, const char *code,
                         const char *message)
{
    bool is_known =
        status == 400 || status == 403 || status == 404 || status == 405 || status == 413;

    if (!consul_has_path(req->path.base, req->path.len)) {
        return false;
    }
    if (!acl_answer_error(req, loop, code, message)) {
        answer_text(req, loop, is_known ? status : 500,
                    strcmp(code, "no_leader") == 0 ? "No cluster leader" : message);
    }
    return true;
}

static const struct {
    const char *path, *method;
    void (*endpoint)(h2o_req_t *req, struct loop *loop);
} routes[] = {
    {"/v1/status/leader", "GET", status_leader_endpoint},
    {"/v1/status/peers", "GET", status_peers_endpoint},
    {"/v1/agent/self", "GET", agent_self_endpoint},
    {"/v1/agent/members", "GET", agent_members_endpoint},
    {"/v1/catalog/datacenters", "GET", datacenters_endpoint},
    {"/v1/txn", "PUT", consul_txn_endpoint},
};

void consul_endpoint(h2o_req_t *req, struct loop *loop, const char *path, size_t length)
{
    /* Consul redirects this path to the empty prefix, and clients then ask by GET. */
    if (h2o_memis(path, length, H2O_STRLIT("/v1/kv")) &&
        h2o_memis(req->method.base, req->method.len, H2O_STRLIT("GET"))) {
        kv_endpoint(req, loop, path + length, 0);
        return;
    }
    if (begins_with(path, length, "/v1/kv/")) {
        kv_endpoint(req, loop, path + strlen("/v1/kv/"), length - strlen("/v1/kv/"));
        return;
    }
    if (begins_with(path, length, "/v1/session/")) {
        session_endpoint(req, loop, path + strlen("/v1/session/"), length - strlen("/v1/session/"));
        return;
    }
    if (h2o_memis(path, length, H2O_STRLIT("/v1/acl/token/self"))) {
        acl_self_endpoint(req, loop);
        return;
    }
    for (size_t i = 0; i < sizeof(routes) / sizeof(routes[0]); i++) {
        if (!h2o_memis(path, length, routes[i].path, strlen(routes[i].path))) {
            continue;
        }
        if (h2o_memis(req->method.base, req->method.len, routes[i].method, 3)) {
            routes[i].endpoint(req, loop);
        } else {
            answer_not_allowed(req, loop, routes[i].method);
        }
        return;
    }
    if (!naming_endpoint(req, loop, path, length)) {
        answer_text(req, loop, 404, "");
    }
}
