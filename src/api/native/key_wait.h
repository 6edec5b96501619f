/* GET /key/K?after=N&wait=30s: a long poll. When the key is newer than revision N, it responds like
 * GET /key/K. If the time is up first, the response is 304. */
#ifndef TIERKV_API_NATIVE_KEY_WAIT_H
#define TIERKV_API_NATIVE_KEY_WAIT_H

#include "front/loop/loop.h"

/* Whether the request is a GET or HEAD with the query parameter `after` or `wait`. */
bool key_wait_is_asked(const h2o_req_t *req);
/* Serves the long poll. `path` is the key as the client sent it, still percent-encoded. */
void key_wait_endpoint(h2o_req_t *req, struct loop *loop, const char *path, size_t path_len);

#endif
