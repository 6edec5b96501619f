/* Looks up the times in a request's query with kv_when(), one after the other, before the request's
 * handler runs. So a handler works at one revision, however long it waits or often it retries. */
#include "api/native/when.h"

#include "api/native/call.h"
#include "api/native/list_query.h"
#include "api/native/value_answer.h"
#include "core/kv/when.h"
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
    struct runner runner; /* Must be the first field */
    struct when when;
    struct pending pending;
};

/* ---- Reading and changing the query ---- */

/* Returns the encoded value of the first parameter with this name, or a NULL `base`. */
static h2o_iovec_t value_find(const h2o_req_t *req, const char *name)
{
    const size_t name_len = strlen(name);
    const char *end = req->path.base + req->path.len;

    for (const char *at = req->path.base + req->query_at, *next; at != NULL; at = next) {
        at++;
        next = memchr(at, '&', (size_t)(end - at));
        const size_t n = (size_t)((next != NULL ? next : end) - at);
        if (n > name_len && at[name_len] == '=' && memcmp(at, name, name_len) == 0) {
            return h2o_iovec_init(at + name_len + 1, n - name_len - 1);
        }
    }
    return h2o_iovec_init(NULL, 0);
}

/* Replaces the parameter's value by a revision, and returns the new "NAME=REVISION". */
static h2o_iovec_t value_replace(h2o_req_t *req, const char *name, uint64_t revision)
{
    const h2o_iovec_t value = value_find(req, name);
    const size_t before = (size_t)(value.base - req->path.base), behind = before + value.len;
    char number[NUMBER_BYTES];

    const size_t n = (size_t)snprintf(number, sizeof(number), "%" PRIu64, revision);
    req->path =
        h2o_concat(&req->pool, h2o_iovec_init(req->path.base, before), h2o_iovec_init(number, n),
                   h2o_iovec_init(req->path.base + behind, req->path.len - behind));
    return h2o_iovec_init(req->path.base + before - strlen(name) - 1, strlen(name) + 1 + n);
}

/* Returns the read level that the query asks for. The handler refuses an invalid one later. */
static struct uri_query level_of(h2o_req_t *req)
{
    const h2o_iovec_t level = value_find(req, "level"), bound = value_find(req, "max_stale");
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

static void value_refuse(h2o_req_t *req, struct loop *loop, const char *name)
{
    char message[URI_ERROR_BYTES];

    snprintf(message, sizeof(message), "%s must be " WHEN_ALLOWED, name);
    respond_error(req, loop, 400, "invalid_query", message, RESPOND_OUTCOME_NOT_APPLIED);
}

/* ---- Replacing the times of a request ---- */

static void pending_resolve(h2o_req_t *req, struct loop *loop, struct pending pending);

static void resolved(struct runner *runner)
{
    struct pending pending = ((struct lookup *)runner)->pending;
    const struct route_time *time = pending.time++;

    runner->call.stale.index = 0; /* The handler's own read tells the age of its data */
    if (native_call_failed(runner, false)) {
        return;
    }
    const uint64_t revision = runner->call.revision + (time->meaning == ROUTE_TIME_BEFORE);
    h2o_req_t *req = request_take(runner->request);
    if (revision == 0 && time->meaning == ROUTE_TIME_STATE) {
        value_answer_compacted(req, runner->loop, 1,
                               "that time is before the store's first write: name a later one");
        return;
    }
    const h2o_iovec_t pair = value_replace(req, time->name, revision);
    h2o_add_header_by_str(&req->pool, &req->res.headers, H2O_STRLIT("tierkv-resolved"), 0, NULL,
                          pair.base, pair.len);
    pending_resolve(req, runner->loop, pending);
}

static void lookup_begin(h2o_req_t *req, struct loop *loop, struct when when,
                         struct pending pending)
{
    const struct uri_query level = level_of(req);
    struct lookup *lookup = native_call_new(req, loop, &level, sizeof(*lookup), resolved);

    if (lookup == NULL) {
        return;
    }
    lookup->when = when;
    lookup->pending = pending;
    lookup->runner.call.redirects = false; /* Only the handler knows whether it needs the leader */
    kv_when(&lookup->runner.call, &lookup->when);
    runner_run(&lookup->runner);
}

static bool is_overridden(const h2o_req_t *req, const struct route_time *time)
{
    const ssize_t i = h2o_find_header_by_str(&req->headers, H2O_STRLIT("last-event-id"), -1);

    return time->meaning == ROUTE_TIME_RESUME && i >= 0 && req->headers.entries[i].value.len > 0;
}

/* Begins the look-up of the next time, or calls the handler if none is left. */
static void pending_resolve(h2o_req_t *req, struct loop *loop, struct pending pending)
{
    for (; pending.time->name != NULL; pending.time++) {
        const h2o_iovec_t value = value_find(req, pending.time->name);
        struct when when;
        if (value.base == NULL) {
            continue;
        }
        char *text = h2o_mem_alloc_pool(&req->pool, value.len + 1);
        const long n = uri_query_decode(value.base, value.len, text);
        if (n < 0 || !when_parse(text, (size_t)n, &when)) {
            value_refuse(req, loop, pending.time->name);
            return;
        }
        if (when.kind == WHEN_REVISION) {
            continue;
        }
        if (!is_overridden(req, pending.time)) {
            lookup_begin(req, loop, when, pending);
            return;
        }
        /* A stream may resume long after its time has left the history. */
        (void)value_replace(req, pending.time->name, 0);
    }
    pending.handler(req, loop, pending.route, h2o_iovec_init(req->path.base, req->query_at));
}

void when_resolve(h2o_req_t *req, struct loop *loop, const struct route *route,
                  when_handler *handler)
{
    pending_resolve(req, loop, (struct pending){route, route->times, handler});
}

/* ---- GET /revision ---- */

static void named(struct runner *runner)
{
    char text[sizeof("{\"revision\":}\n") + NUMBER_BYTES];

    if (native_call_failed(runner, false)) {
        return;
    }
    const int n =
        snprintf(text, sizeof(text), "{\"revision\":%" PRIu64 "}\n", runner->call.revision);
    respond_json(request_take(runner->request), runner->loop, 200, text, (size_t)n);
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
        value_refuse(req, loop, "at");
        return;
    }
    struct lookup *lookup = native_call_new(req, loop, &query.usual, sizeof(*lookup), named);
    if (lookup != NULL) {
        lookup->when = when;
        kv_when(&lookup->runner.call, &lookup->when);
        runner_run(&lookup->runner);
    }
}
