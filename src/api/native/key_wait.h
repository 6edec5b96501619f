/* GET /key/K?after=N&wait=30s: answers when the key is newer than revision N. Otherwise the answer is
 * that of GET /key/K. */
#ifndef TIERKV_API_NATIVE_KEY_WAIT_H
#define TIERKV_API_NATIVE_KEY_WAIT_H

#include "front/loop/loop.h"

/* Whether a GET or HEAD has these parameters. */
bool key_wait_is_asked(const h2o_req_t *req);
/* `path` is the key as the client sent it. */
void key_wait_endpoint(h2o_req_t *req, struct loop *loop, const char *path, size_t path_len);

#endif
