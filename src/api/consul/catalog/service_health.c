/* Consul's /v1/agent/health/service/. Reports the worst health among a service's instances on the
 * client's node as the HTTP status: 200 for passing, 429 for warning, and 503 for critical. */
#include "api/consul/catalog/service_health.h"

#include "api/consul/answer.h"
#include "api/consul/catalog/agent.h"
#include "api/consul/catalog/render.h"
#include "api/consul/poll.h"
#include "front/http/caller.h"
#include "front/http/endpoint.h"
#include "front/http/preferences.h"
#include "front/http/respond.h"
#include "front/loop/buffers.h"
#include "security/services.h"
#include "state/catalog/registry.h"

#include <stdlib.h>

/* The state of one request. Allocated in the request's pool. */
struct health_request {
    struct poll poll;
    const char *service;
    bool is_id;
    struct catalog catalog; /* A snapshot, valid only within verdict_send() */
    int status;             /* The HTTP status for the worst instance so far */
    /* The status name, such as "warning", of the least healthy instance so far; NULL if no instance
     * was found. */
    const char *text;
};

static bool instance_judge(void *context, const struct catalog_match *match)
{
    static const int statuses[] = {
        [CATALOG_PASSING] = 200, [CATALOG_WARNING] = 429, [CATALOG_CRITICAL] = 503};
    struct health_request *verdict = context;
    const int status = statuses[catalog_worst(&verdict->catalog, match)];
    if (verdict->text == NULL || status > verdict->status) {
        verdict->status = status;
        verdict->text = render_verdict(&verdict->catalog, match);
    }
    return true;
}

/* Whether the client wants plain text, by ?format=text or by its Accept header. As in Consul,
 * text/plain must be first in that header, because many JSON clients list it too. */
static bool wants_text(h2o_req_t *req)
{
    const h2o_iovec_t format = query_value(req, "format");
    const h2o_iovec_t accept = parts_header(req, "accept");
    return h2o_memis(format.base, format.len, H2O_STRLIT("text")) ||
           (text_begins(accept.base, accept.len, "text/plain") &&
            preferences_choose(req, "text/plain"));
}

static request_reserved reservation_ended;

/* Sends the JSON response, or drops it and waits if the memory budget is exhausted. `reservation` is the
 * memory reserved by such a wait, or NULL at the first attempt. */
static void json_send(struct health_request *verdict, h2o_req_t *req, struct loop *loop,
                      struct reservation *reservation, struct text *json)
{
    if (json->n > RENDER_BYTES_MAX) {
        free(json->bytes);
        answer_too_large(req, loop);
        return;
    }
    if (reservation != NULL) {
        buffers_count(loop, json->n);
        reservation_leave(reservation);
    } else if (json->n >= BUFFERS_LARGE_BYTES && !buffers_admit(loop, json->n)) {
        free(json->bytes);
        request_reserve(req, loop, json->n, reservation_ended, verdict);
        return;
    }
    answer_json(req, loop, verdict->status, json);
}

static void verdict_send(struct health_request *verdict, h2o_req_t *req, struct loop *loop,
                         struct reservation *reservation)
{
    verdict->status = 404;
    verdict->text = NULL;
    const char *node = catalog_agent(req, loop);
    const bool is_id = verdict->is_id;
    struct catalog_query query = {.subject =
                                      is_id ? CATALOG_OF_NODE_SERVICES : CATALOG_OF_INSTANCES,
                                  .name = is_id ? node : verdict->service,
                                  .id = is_id ? verdict->service : node};
    catalog_registry_read(loop->server->options.catalog, &verdict->catalog);
    struct services_reader reader;
    query.filter = services_filter(loop_grants(loop), &caller_of(req)->identity, &query, &reader);
    catalog_select(&verdict->catalog, &query, instance_judge, verdict);
    const bool is_text = wants_text(req) || (is_id && verdict->text == NULL);
    struct text json = {0};
    if (!is_text) {
        json = render_answer(&verdict->catalog, &query, is_id ? RENDER_VERDICT : RENDER_VERDICTS,
                             loop->server->options.datacenter);
    }
    catalog_free(&verdict->catalog);
    if (is_text) {
        answer_text(req, loop, verdict->status,
                    verdict->text != NULL ? verdict->text
                                          : "No such service was registered from this address");
    } else {
        json_send(verdict, req, loop, reservation, &json);
    }
}

static void reservation_ended(void *own, h2o_req_t *req, struct loop *loop,
                              struct reservation *reservation)
{
    if (reservation == NULL) {
        respond_no_room(req, loop);
        return;
    }
    verdict_send(own, req, loop, reservation);
}

static void verdict_read(struct runner *runner)
{
    verdict_send(POLL_OWNER(&runner->call, struct health_request), request_take(runner->request),
                 runner->loop, NULL);
}

void service_health_respond(h2o_req_t *req, struct loop *loop, const char *service, bool is_id)
{
    struct health_request *verdict = h2o_mem_alloc_pool(&req->pool, sizeof(*verdict));
    *verdict =
        (struct health_request){.poll = {.read = verdict_read}, .service = service, .is_id = is_id};
    poll_begin(req, loop, &verdict->poll);
}
