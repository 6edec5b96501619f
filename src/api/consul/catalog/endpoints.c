/* The handlers of /v1/agent/, /v1/catalog/ and /v1/health/. Each turns its request into a query of
 * the service catalog (reads.c), or into the steps of a change (writes.c).
 *
 * builder.h defines the terms.
 */
#include "api/consul/catalog/endpoints.h"

#include "api/consul/answer.h"
#include "api/consul/catalog/agent.h"
#include "api/consul/catalog/reads.h"
#include "api/consul/catalog/registration.h"
#include "api/consul/catalog/service_health.h"
#include "api/consul/catalog/writes.h"
#include "api/consul/decode.h"
#include "api/consul/query.h"
#include "front/http/endpoint.h"
#include "front/http/parameters.h"

#include <string.h>

struct catalog_call {
    h2o_req_t *req;
    struct loop *loop;
    const struct catalog_route *route;
    const char *argument; /* The rest of the path, decoded */
    struct builder builder;
};

/* ---- Reads ---- */

void catalog_endpoint_get(struct catalog_call *call)
{
    const struct catalog_query query = {.subject = call->route->what, .name = call->argument};
    catalog_serve_read(call->req, call->loop, query, call->route->shape);
}

void catalog_agent_get(struct catalog_call *call)
{
    const struct catalog_query query = {.subject = call->route->what,
                                        .name = catalog_agent(call->req, call->loop),
                                        .id = *call->argument != '\0' ? call->argument : NULL};
    catalog_serve_read(call->req, call->loop, query, call->route->shape);
}

void catalog_verdict_get(struct catalog_call *call)
{
    service_health_respond(call->req, call->loop, call->argument,
                           call->route->shape == RENDER_VERDICT);
}

void catalog_state_get(struct catalog_call *call)
{
    struct catalog_query query = {.subject = call->route->what, .name = ""};
    uint64_t status;
    if (strcmp(call->argument, "any") != 0) {
        query.unwanted = render_status_read(call->argument, &status) ? ~(1u << status) : ~0u;
    }
    catalog_serve_read(call->req, call->loop, query, call->route->shape);
}

/* ---- Writes ---- */

static json_t *body_of(struct catalog_call *call)
{
    return decode_body(&call->builder, call->req->entity);
}

static bool flag_of(struct catalog_call *call, const char *name)
{
    const char *value = query_value(call->req, name).base;
    bool is_set = false;
    if (value != NULL && !parameter_flag_read(value, &is_set)) {
        builder_fail(&call->builder, 400, "Invalid value for %s: \"%s\"", name, value);
    }
    return is_set;
}

static const char *text_of(struct catalog_call *call, const char *name)
{
    const char *value = query_value(call->req, name).base;
    return value != NULL ? value : "";
}

static void agent_write(const struct catalog_call *call)
{
    catalog_serve_write(call->req, call->loop, &call->builder, false);
}

void catalog_service_register(struct catalog_call *call)
{
    call->builder.client = catalog_client_address(call->req);
    registration_of_service(&call->builder, body_of(call), catalog_agent(call->req, call->loop),
                            &call->loop->server->options, flag_of(call, "replace-existing-checks"));
    agent_write(call);
}

void catalog_check_register(struct catalog_call *call)
{
    call->builder.client = catalog_client_address(call->req);
    registration_of_check(&call->builder, body_of(call), catalog_agent(call->req, call->loop),
                          &call->loop->server->options);
    agent_write(call);
}

void catalog_item_deregister(struct catalog_call *call)
{
    const struct catalog_item item = {.kind = call->route->what,
                                      .node = catalog_agent(call->req, call->loop),
                                      .id = call->argument};
    builder_step(&call->builder, CATALOG_EXPECT, &item);
    builder_step(&call->builder, CATALOG_REMOVE, &item);
    agent_write(call);
}

void catalog_maintenance_set(struct catalog_call *call)
{
    if (!query_has(call->req, "enable")) {
        builder_fail(&call->builder, 400, "Missing value for enable");
    }
    registration_of_maintenance(&call->builder, catalog_agent(call->req, call->loop),
                                call->argument,
                                flag_of(call, "enable") ? text_of(call, "reason") : NULL);
    agent_write(call);
}

static void heartbeat_send(struct catalog_call *call, uint64_t status, const char *output)
{
    const struct catalog_item report = {.kind = CATALOG_CHECK,
                                        .node = catalog_agent(call->req, call->loop),
                                        .id = call->argument,
                                        .status = status,
                                        .output = builder_output(&call->builder, output)};
    builder_step(&call->builder, CATALOG_REPORT, &report);
    agent_write(call);
}

void catalog_check_report(struct catalog_call *call)
{
    heartbeat_send(call, call->route->what, text_of(call, "note"));
}

void catalog_check_update(struct catalog_call *call)
{
    json_t *body = body_of(call);
    const char *name = decode_text(&call->builder, body, "Status", "");
    uint64_t status = 0;
    if (!render_status_read(name, &status)) {
        builder_fail(&call->builder, 400, "Invalid check status: '%s'", name);
    }
    heartbeat_send(call, status, decode_text(&call->builder, body, "Output", ""));
}

static void catalog_write(struct catalog_call *call,
                          void (*translate)(struct builder *builder, json_t *body))
{
    json_t *body = body_of(call);
    const char *own = call->loop->server->options.datacenter;
    if (strcmp(decode_text(&call->builder, body, "Datacenter", own), own) != 0) {
        builder_fail(&call->builder, 500, "No path to datacenter");
    }
    translate(&call->builder, body);
    catalog_serve_write(call->req, call->loop, &call->builder, true);
}

void catalog_endpoint_register(struct catalog_call *call)
{
    catalog_write(call, registration_in_catalog);
}

void catalog_endpoint_deregister(struct catalog_call *call)
{
    catalog_write(call, registration_out_of_catalog);
}

/* ---- Dispatch ---- */

/* Returns the methods that this client may use on the route. Some writes accept GET, but not from a
 * browser, because any web page can make a browser send a GET (CSRF). */
static const char *methods_allowed(const h2o_req_t *req, const struct route *route)
{
    const h2o_iovec_t agent = parts_header(req, "user-agent");
    return strstr(route->methods, "PUT") != NULL && text_begins(agent.base, agent.len, "Mozilla/")
               ? "PUT"
               : route->methods;
}

static void call_begin(struct catalog_call *call, const char *methods, const char *rest,
                       size_t length)
{
    const struct catalog_route *route = call->route;
    h2o_req_t *req = call->req;
    const h2o_iovec_t argument = endpoint_path_decode(req, rest, length);
    if (!route_method_is_in(req->method, methods)) {
        answer_not_allowed(req, call->loop, methods);
    } else if (argument.base == NULL || strlen(argument.base) != argument.len) {
        answer_text(req, call->loop, 400, "Invalid escape in the path");
    } else if (argument.len == 0 && route->argument != NULL) {
        answer_text(req, call->loop, 400,
                    builder_print(&call->builder, "Missing %s", route->argument));
    } else {
        call->argument = argument.base;
        route->begin(call);
    }
}

void catalog_endpoint(h2o_req_t *req, struct loop *loop, const struct route *route,
                      h2o_iovec_t path)
{
    struct catalog_call call = {
        .req = req, .loop = loop, .route = route->own, .builder.pool = &req->pool};

    if (loop->server->options.catalog == NULL) {
        answer_text(req, loop, 404, "");
    } else {
        call_begin(&call, methods_allowed(req, route), path.base + route->path_length,
                   path.len - route->path_length);
    }
}
