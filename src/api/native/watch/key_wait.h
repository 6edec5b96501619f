/* GET /key/K?after=N&wait=30s: a long poll. When the key is newer than revision N, it responds like
 * GET /key/K. If the time is up first, the response is 304. */
#ifndef TIERKV_API_NATIVE_WATCH_KEY_WAIT_H
#define TIERKV_API_NATIVE_WATCH_KEY_WAIT_H

#include "core/kv/span.h"
#include "front/http/uri.h"
#include "front/loop/loop.h"

/* Serves the long poll. `key` must live as long as the request's memory pool. */
void key_wait_endpoint(h2o_req_t *req, struct loop *loop, const struct uri_query *query,
                       struct kv_bytes key);

#endif
