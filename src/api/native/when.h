/* Lets a time or an age stand for a revision in the native API. Runs on the loop's thread. */
#ifndef TIERKV_API_NATIVE_WHEN_H
#define TIERKV_API_NATIVE_WHEN_H

#include "front/http/route.h"

/* GET and HEAD /revision?at=WHEN: names the revision. */
void when_endpoint(h2o_req_t *req, struct loop *loop);

typedef void when_handler(h2o_req_t *req, struct loop *loop, const struct route *route,
                          h2o_iovec_t path);
/* Replaces each time among the parameters route->times by its revision, in req->path. The response
 * gets the header "tierkv-resolved: NAME=REVISION" for each. Then calls `handler`, now or later,
 * which sees only revisions. On failure, sends the error instead. */
void when_resolve(h2o_req_t *req, struct loop *loop, const struct route *route,
                  when_handler *handler);

#endif
