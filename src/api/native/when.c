/* Looks up the times in a request with kv_when(), one after the other, before the request's
 * handler runs. So a handler works at one revision, however long it waits or often it retries. */
#include "api/native/when.h"

#include "api/native/call.h"
#include "api/native/change.h"
#include "api/native/list_query.h"
#include "api/native/value_answer.h"
#include "core/kv/when.h"
#include "front/http/endpoint.h"
#include "front/http/respond.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define NUMBER_BYTES sizeof("18446744073709551615")

/* The parameters of a request that are still to be looked at. */
struct pending {
    const struct route *route;
    const struct route_time *time;
    when_handler *handler;
};

/* One look-up. It is allocated in the request's memory pool. */
struct lookup {
    struct runner runner;
    struct when when;
    const char *name;
    bool is_exclusive_end; /* The result is the first revision after the time */
    when_found *found;
    void *context;
};

/* ---- Reading and changing the parameters ---- */

/* Returns the encoded value of the first parameter with this name, or a NULL `base`. */
static h2o_iovec_t form_find(h2o_iovec_t form, const char *name)
{
    const size_t name_len = strlen(name);

    for (size_t at = 0, n; at < form.len; at += n + 1) {
        const char *pair = form.base + at, *end = memchr(pair, '&', form.len - at);
        n = end != NULL ? (size_t)(end - pair) : form.len - at;
        if (n > name_len && pair[name_len] == '=' && memcmp(pair, name, name_len) == 0) {
            return h2o_iovec_init(pair + name_len + 1, n - name_len - 1);
        }
    }
    return h2o_iovec_init(NULL, 0);
}

static h2o_iovec_t query_find(const h2o_req_t *req, const char *name)
{
    return form_find(parts_query(req), name);
}

/* Like query_find(), but also searches the body of POST /watch, which continues the query. */
static h2o_iovec_t value_find(const h2o_req_t *req, const struct route_time *time)
{
    const h2o_iovec_t value = query_find(req, time->name);
    const bool has_form = time->meaning == ROUTE_TIME_RESUME && endpoint_method_is(req, "POST");

    return value.base == NULL && has_form ? form_find(req->entity, time->name) : value;
}

static void value_replace(h2o_req_t *req, const struct route_time *time, uint64_t revision)
{
    h2o_iovec_t *whole = query_find(req, time->name).base != NULL ? &req->path : &req->entity;
    const h2o_iovec_t value = value_find(req, time);
    const size_t before = (size_t)(value.base - whole->base), behind = before + value.len;
    char number[NUMBER_BYTES];

    const size_t n = (size_t)snprintf(number, sizeof(number), "%" PRIu64, revision);
    *whole = h2o_concat(&req->pool, h2o_iovec_init(whole->base, before), h2o_iovec_init(number, n),
                        h2o_iovec_init(whole->base + behind, whole->len - behind));
}

/* Returns the read level that the query asks for. The handler refuses an invalid one later. */
static struct uri_query level_of(h2o_req_t *req)
{
    const h2o_iovec_t level = query_find(req, "level"), bound = query_find(req, "max_stale");
    struct uri_query query = {0};
    char error_text[URI_ERROR_BYTES];

    if (level.base == NULL) {
        return query;
    }
    h2o_iovec_t text = h2o_concat(&req->pool, h2o_iovec_init(H2O_STRLIT("level=")), level);
    if (bound.base != NULL) {
        text = h2o_concat(&req->pool, text, h2o_iovec_init(H2O_STRLIT("&max_stale=")), bound);
    }
    (void)uri_key_query_parse(text.base, text.len, h2o_mem_alloc_pool(&req->pool, text.len), &query,
                              error_text);
    return query;
}

/* ---- Looking up one time ---- */

static void looked_up(struct runner *runner)
{
    const struct lookup *lookup = container_of(runner, struct lookup, runner);

    runner->call.stale.index = 0; /* The handler's own read tells the age of its data */
    if (native_call_failed(runner, false)) {
        return;
    }
    const uint64_t revision = runner->call.revision + lookup->is_exclusive_end;
    h2o_req_t *req = request_take(runner->request);
    const size_t bytes = strlen(lookup->name) + 1 + NUMBER_BYTES;
    char *pair = h2o_mem_alloc_pool(&req->pool, bytes);
    const size_t n = (size_t)snprintf(pair, bytes, "%s=%" PRIu64, lookup->name, revision);

    h2o_add_header_by_str(&req->pool, &req->res.headers, H2O_STRLIT("tierkv-resolved"), 0, NULL,
                          pair, n);
    lookup->found(req, runner->loop, revision, lookup->context);
}

static void lookup_begin(h2o_req_t *req, struct loop *loop, const char *name, struct when when,
                         bool is_exclusive_end, when_found *found, void *context)
{
    const struct uri_query level = level_of(req);
    struct lookup *lookup =
        native_call_new(req, loop, &level, RUNNER_OWNER_BYTES(lookup), looked_up);

    if (lookup == NULL) {
        return;
    }
    lookup->when = when;
    lookup->name = name;
    lookup->is_exclusive_end = is_exclusive_end;
    lookup->found = found;
    lookup->context = context;
    /* Only the handler knows whether it needs the leader, and only it uses an Idempotency-Key. */
    lookup->runner.call.redirects = false;
    lookup->runner.request->id = NULL;
    lookup->runner.call.request_id = (struct kv_bytes){0};
    kv_when(&lookup->runner.call, &lookup->when);
    runner_run(&lookup->runner);
}

void when_look_up(h2o_req_t *req, struct loop *loop, const char *name, struct when when,
                  when_found *found, void *context)
{
    lookup_begin(req, loop, name, when, false, found, context);
}

/* ---- Replacing the times of a request ---- */

static void pending_resolve(h2o_req_t *req, struct loop *loop, struct pending pending);

static void resolved(h2o_req_t *req, struct loop *loop, uint64_t revision, void *context)
{
    struct pending pending = *(struct pending *)context;
    const struct route_time *time = pending.time++;

    if (revision == 0 && time->meaning == ROUTE_TIME_STATE) {
        value_answer_compacted(req, loop, 1,
                               "that time is before the store's first write: name a later one");
        return;
    }
    value_replace(req, time, revision);
    pending_resolve(req, loop, pending);
}

/* Whether the request continues an earlier one, and brings that one's revision along: a watch in
 * the header Last-Event-ID, and an undo in its cursor. */
static bool is_overridden(const h2o_req_t *req, const struct pending *pending)
{
    if (pending->time->meaning == ROUTE_TIME_RESUME) {
        return parts_header(req, "last-event-id").len > 0;
    }
    return pending->route->write != NULL && query_find(req, "next").base != NULL;
}

/* Begins the look-up of the next time, or calls the handler if none is left. */
static void pending_resolve(h2o_req_t *req, struct loop *loop, struct pending pending)
{
    for (; pending.time->name != NULL; pending.time++) {
        const h2o_iovec_t value = value_find(req, pending.time);
        char text[3 * WHEN_TEXT_BYTES_MAX + 1]; /* Percent-encoding triples a byte */
        struct when when;
        if (value.base == NULL) {
            continue;
        }
        const long n =
            value.len < sizeof(text) ? uri_query_decode(value.base, value.len, text) : -1;
        if (n < 0 || !when_parse(text, (size_t)n, &when)) {
            endpoint_refuse(req, loop, 400, "invalid_query", "%s must be " WHEN_ALLOWED,
                            pending.time->name);
            return;
        }
        if (when.kind == WHEN_REVISION) {
            continue;
        }
        if (!is_overridden(req, &pending)) {
            struct pending *kept = h2o_mem_alloc_pool(&req->pool, sizeof(*kept));
            *kept = pending;
            lookup_begin(req, loop, pending.time->name, when,
                         pending.time->meaning == ROUTE_TIME_BEFORE, resolved, kept);
            return;
        }
        /* By now an age has moved, and a time may have left the history. Any revision will do. */
        value_replace(req, pending.time, 1);
    }
    pending.handler(req, loop, pending.route, parts_path(req));
}

void when_resolve(h2o_req_t *req, struct loop *loop, const struct route *route,
                  when_handler *handler)
{
    pending_resolve(req, loop, (struct pending){route, route->times, handler});
}

/* ---- GET /revision ---- */

static void named(struct runner *runner)
{
    if (!native_call_failed(runner, false)) {
        change_answer(request_take(runner->request), runner->loop, runner->call.revision);
    }
}

void when_endpoint(h2o_req_t *req, struct loop *loop)
{
    static const struct parameter list[] = {
        LIST_LEVEL,
        LIST_MAX_STALE,
        {"at", PARAMETER_TEXT, LIST_MEMBER(at), 1, WHEN_TEXT_BYTES_MAX, NULL},
    };
    static const struct parameter_list parameters = {"at, level and max_stale", list,
                                                     sizeof(list) / sizeof(list[0])};
    struct list_query query;
    struct when when;

    if (!list_query_read(&parameters, req, loop, &query, NULL)) {
        return;
    }
    if (!when_parse(query.at.bytes, query.at.n, &when)) {
        endpoint_refuse(req, loop, 400, "invalid_query", "at must be " WHEN_ALLOWED);
        return;
    }
    struct lookup *lookup =
        native_call_new(req, loop, &query.usual, RUNNER_OWNER_BYTES(lookup), named);
    if (lookup != NULL) {
        lookup->when = when;
        kv_when(&lookup->runner.call, &lookup->when);
        runner_run(&lookup->runner);
    }
}
