/* GET /watch: waits for changes of a key or a prefix. docs/reference/watches.md describes it. */
#ifndef TIERKV_API_NATIVE_WATCH_WATCH_H
#define TIERKV_API_NATIVE_WATCH_WATCH_H

#include "front/loop/loop.h"

void watch_endpoint(h2o_req_t *req, struct loop *loop);

#endif
