/* Lets a time or an age stand for a revision in the native API. Runs on the loop's thread. */
#ifndef TIERKV_API_NATIVE_WHEN_H
#define TIERKV_API_NATIVE_WHEN_H

#include "base/when.h"
#include "front/http/route.h"

/* GET and HEAD /revision?at=WHEN: names the revision. */
void when_endpoint(h2o_req_t *req, struct loop *loop);

/* Whether the request has a place for the parameters route->times: a query, or a watch's body. */
static inline bool when_may_occur(const h2o_req_t *req, const struct route *route)
{
    return req->query_at != SIZE_MAX ||
           (route->times->meaning == ROUTE_TIME_RESUME && req->entity.len > 0);
}

typedef void when_handler(h2o_req_t *req, struct loop *loop, const struct route *route,
                          h2o_iovec_t path);
/* Replaces each time among the parameters route->times by its revision, in the request. The response
 * gets the header "tierkv-resolved: NAME=REVISION" for each. Then calls `handler`, now or later,
 * which sees only revisions. On failure, sends the error instead. */
void when_resolve(h2o_req_t *req, struct loop *loop, const struct route *route,
                  when_handler *handler);

typedef void when_found(h2o_req_t *req, struct loop *loop, uint64_t revision, void *context);
/* Looks up a time that the request's field `name` has, at the read level of the request's query.
 * Adds the header, and calls `found`, now or later. On failure, sends the error instead. `name` and
 * `context` must live as long as the request. */
void when_look_up(h2o_req_t *req, struct loop *loop, const char *name, struct when when,
                  when_found *found, void *context);

#endif
