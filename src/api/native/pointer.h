/* GET /key/K?pointer=P: reads a part of a JSON document. */
#ifndef TIERKV_API_NATIVE_POINTER_H
#define TIERKV_API_NATIVE_POINTER_H

#include "core/kv/span.h"
#include "front/loop/loop.h"

bool pointer_is_asked(const h2o_req_t *req);
/* Serves a GET or HEAD with ?pointer=. `key` must live as long as the request's memory pool. */
void pointer_endpoint(h2o_req_t *req, struct loop *loop, struct kv_bytes key);

#endif
