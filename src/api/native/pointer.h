/* GET /key/K?pointer=P: reads a part of a JSON document. */
#ifndef TIERKV_API_NATIVE_POINTER_H
#define TIERKV_API_NATIVE_POINTER_H

#include "core/kv/span.h"
#include "front/http/uri.h"
#include "front/loop/loop.h"

/* Serves a GET or HEAD with ?pointer=. `key` must live as long as the request's memory pool. */
void pointer_endpoint(h2o_req_t *req, struct loop *loop, const struct uri_query *query,
                      struct kv_bytes key);

#endif
