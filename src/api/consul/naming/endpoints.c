/* See endpoints.h. */
#include "api/consul/naming/endpoints.h"

#include "api/consul/answer.h"
#include "api/consul/naming/reads.h"
#include "api/consul/naming/registration.h"
#include "api/consul/naming/verdict.h"
#include "api/consul/naming/writes.h"
#include "api/consul/query.h"
#include "http/parameters.h"

#include <string.h>

struct call {
    h2o_req_t *req;
    struct loop *loop;
    const struct route *route;
    const char *argument; /* The rest of the path, decoded */
    struct form form;
};

struct route {
    const char *methods, *path;
    const char *argument; /* What follows the path, for a message. NULL: nothing */
    void (*begin)(struct call *call);
    int what; /* The subject of a read, the kind of an item, or the status of a heartbeat */
    enum render_shape shape;
};

/* ---- Reads ---- */

static void catalog_get(struct call *call)
{
    const struct naming_query query = {.subject = call->route->what, .name = call->argument};
    naming_read(call->req, call->loop, query, call->route->shape);
}

static void agent_get(struct call *call)
{
    const struct naming_query query = {.subject = call->route->what,
                                       .name = naming_agent(call->req),
                                       .id = *call->argument != '\0' ? call->argument : NULL};
    naming_read(call->req, call->loop, query, call->route->shape);
}

static void verdict_get(struct call *call)
{
    naming_verdict(call->req, call->loop, call->argument, call->route->shape == RENDER_VERDICT);
}

static void state_get(struct call *call)
{
    struct naming_query query = {.subject = call->route->what, .name = ""};
    uint64_t status;
    if (strcmp(call->argument, "any") != 0) {
        query.unwanted = render_status_read(call->argument, &status) ? ~(1u << status) : ~0u;
    }
    naming_read(call->req, call->loop, query, call->route->shape);
}

/* ---- Writes ---- */

static json_t *body_of(struct call *call)
{
    return form_parse(&call->form, call->req->entity);
}

static bool flag_of(struct call *call, const char *name)
{
    const char *value = query_value(call->req, name).base;
    bool is_set = false;
    if (value != NULL && !parameter_flag_read(value, &is_set)) {
        form_fail(&call->form, 400, "Invalid value for %s: \"%s\"", name, value);
    }
    return is_set;
}

static const char *text_of(struct call *call, const char *name)
{
    const char *value = query_value(call->req, name).base;
    return value != NULL ? value : "";
}

static void agent_write(const struct call *call)
{
    naming_write(call->req, call->loop, &call->form, false);
}

static void service_register(struct call *call)
{
    registration_of_service(&call->form, body_of(call), naming_agent(call->req),
                            flag_of(call, "replace-existing-checks"));
    agent_write(call);
}

static void check_register(struct call *call)
{
    registration_of_check(&call->form, body_of(call), naming_agent(call->req));
    agent_write(call);
}

static void item_deregister(struct call *call)
{
    const struct naming_item item = {
        .kind = call->route->what, .node = naming_agent(call->req), .id = call->argument};
    form_step(&call->form, NAMING_EXPECT, &item);
    form_step(&call->form, NAMING_REMOVE, &item);
    agent_write(call);
}

static void maintenance_set(struct call *call)
{
    if (!query_has(call->req, "enable")) {
        form_fail(&call->form, 400, "Missing value for enable");
    }
    registration_of_maintenance(&call->form, naming_agent(call->req), call->argument,
                                flag_of(call, "enable") ? text_of(call, "reason") : NULL);
    agent_write(call);
}

static void heartbeat_send(struct call *call, uint64_t status, const char *output)
{
    const struct naming_item report = {.kind = NAMING_CHECK,
                                       .node = naming_agent(call->req),
                                       .id = call->argument,
                                       .status = status,
                                       .output = form_output(&call->form, output)};
    form_step(&call->form, NAMING_REPORT, &report);
    agent_write(call);
}

static void check_report(struct call *call)
{
    heartbeat_send(call, call->route->what, text_of(call, "note"));
}

static void check_update(struct call *call)
{
    json_t *body = body_of(call);
    const char *name = form_text(&call->form, body, "Status", "");
    uint64_t status = 0;
    if (!render_status_read(name, &status)) {
        form_fail(&call->form, 400, "Invalid check status: '%s'", name);
    }
    heartbeat_send(call, status, form_text(&call->form, body, "Output", ""));
}

static void catalog_write(struct call *call, void (*translate)(struct form *form, json_t *body))
{
    json_t *body = body_of(call);
    const char *own = call->loop->server->options.datacenter;
    if (strcmp(form_text(&call->form, body, "Datacenter", own), own) != 0) {
        form_fail(&call->form, 500, "No path to datacenter");
    }
    translate(&call->form, body);
    naming_write(call->req, call->loop, &call->form, true);
}

static void catalog_register(struct call *call)
{
    catalog_write(call, registration_in_catalog);
}

static void catalog_deregister(struct call *call)
{
    catalog_write(call, registration_out_of_catalog);
}

/* ---- Paths ---- */

/* The first one that matches counts. Older clients send heartbeats and deregistrations by GET. */
/* clang-format off */
static const struct route routes[] = {
    {"GET,PUT", "/v1/agent/check/pass/",          "check ID",     check_report,       NAMING_PASSING, 0},
    {"GET,PUT", "/v1/agent/check/warn/",          "check ID",     check_report,       NAMING_WARNING, 0},
    {"GET,PUT", "/v1/agent/check/fail/",          "check ID",     check_report,       NAMING_CRITICAL, 0},
    {"PUT",     "/v1/agent/check/update/",        "check ID",     check_update,       0, 0},
    {"PUT",     "/v1/agent/check/register",       NULL,           check_register,     0, 0},
    {"GET,PUT", "/v1/agent/check/deregister/",    "check ID",     item_deregister,    NAMING_CHECK, 0},
    {"PUT",     "/v1/agent/service/register",     NULL,           service_register,   0, 0},
    {"GET,PUT", "/v1/agent/service/deregister/",  "service ID",   item_deregister,    NAMING_SERVICE, 0},
    {"PUT",     "/v1/agent/service/maintenance/", "service ID",   maintenance_set,    0, 0},
    {"PUT",     "/v1/agent/maintenance",          NULL,           maintenance_set,    0, 0},
    {"PUT",     "/v1/catalog/register",           NULL,           catalog_register,   0, 0},
    {"PUT",     "/v1/catalog/deregister",         NULL,           catalog_deregister, 0, 0},

    {"GET", "/v1/agent/service/",         "service ID",   agent_get,   NAMING_OF_NODE_SERVICES,  RENDER_SERVICE},
    {"GET", "/v1/agent/services",         NULL,           agent_get,   NAMING_OF_NODE_SERVICES,  RENDER_SERVICES_BY_ID},
    {"GET", "/v1/agent/checks",           NULL,           agent_get,   NAMING_OF_NODE_CHECKS,    RENDER_CHECKS_BY_ID},
    {"GET", "/v1/catalog/nodes",          NULL,           catalog_get, NAMING_OF_NODES,          RENDER_NODES},
    {"GET", "/v1/catalog/node/",          "node name",    catalog_get, NAMING_OF_NODE_SERVICES,  RENDER_NODE},
    {"GET", "/v1/catalog/node-services/", "node name",    catalog_get, NAMING_OF_NODE_SERVICES,  RENDER_NODE_WITH_LIST},
    {"GET", "/v1/catalog/services",       NULL,           catalog_get, NAMING_OF_SERVICES,       RENDER_NAMES},
    {"GET", "/v1/catalog/service/",       "service name", catalog_get, NAMING_OF_INSTANCES,      RENDER_INSTANCES},
    {"GET", "/v1/health/service/",        "service name", catalog_get, NAMING_OF_HEALTH,         RENDER_HEALTH},
    {"GET", "/v1/health/checks/",         "service name", catalog_get, NAMING_OF_SERVICE_CHECKS, RENDER_CHECKS},
    {"GET", "/v1/health/node/",           "node name",    catalog_get, NAMING_OF_NODE_CHECKS,    RENDER_CHECKS},
    {"GET", "/v1/health/state/",          "check state",  state_get,   NAMING_OF_CHECKS,         RENDER_CHECKS},

    {"GET", "/v1/agent/health/service/id/",   "service ID",   verdict_get, 0, RENDER_VERDICT},
    {"GET", "/v1/agent/health/service/name/", "service name", verdict_get, 0, RENDER_VERDICTS},
};
/* clang-format on */

static bool is_from_browser(const h2o_req_t *req)
{
    const ssize_t at = h2o_find_header(&req->headers, H2O_TOKEN_USER_AGENT, -1);
    const h2o_iovec_t *agent = at >= 0 ? &req->headers.entries[at].value : NULL;
    return agent != NULL && h2o_strstr(agent->base, agent->len, H2O_STRLIT("Mozilla/")) == 0;
}

/* Any web page can make a browser send a GET, so browsers must write by PUT. */
static const char *methods_allowed(const h2o_req_t *req, const struct route *route)
{
    return strstr(route->methods, "PUT") != NULL && is_from_browser(req) ? "PUT" : route->methods;
}

static void call_begin(struct call *call, const char *rest, size_t length)
{
    const struct route *route = call->route;
    h2o_req_t *req = call->req;
    char *argument = h2o_mem_alloc_pool(&req->pool, length + 1);
    const long n = uri_decode(rest, length, argument);
    const char *methods = methods_allowed(req, route);
    if (req->method.len != 3 ||
        h2o_strstr(methods, strlen(methods), req->method.base, 3) == SIZE_MAX) {
        answer_not_allowed(req, call->loop, methods);
    } else if (n < 0 || memchr(argument, '\0', (size_t)n) != NULL) {
        answer_text(req, call->loop, 400, "Invalid escape in the path");
    } else if (n == 0 && route->argument != NULL) {
        answer_text(req, call->loop, 400, form_print(&call->form, "Missing %s", route->argument));
    } else {
        argument[n] = '\0';
        call->argument = argument;
        route->begin(call);
    }
}

bool naming_endpoint(h2o_req_t *req, struct loop *loop, const char *path, size_t length)
{
    if (loop->server->options.naming == NULL) {
        return false;
    }
    for (size_t i = 0; i < sizeof(routes) / sizeof(routes[0]); i++) {
        const size_t n = strlen(routes[i].path);
        if ((routes[i].argument != NULL ? length >= n : length == n) &&
            memcmp(path, routes[i].path, n) == 0) {
            struct call call = {
                .req = req, .loop = loop, .route = &routes[i], .form.pool = &req->pool};
            call_begin(&call, path + n, length - n);
            return true;
        }
    }
    return false;
}
