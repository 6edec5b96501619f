/* /v1/session/…: sessions, which hold keys as locks. Runs on the loop's thread. */
#ifndef TIERKV_API_CONSUL_SESSION_H
#define TIERKV_API_CONSUL_SESSION_H

#include "front/loop.h"

/* `path` is what follows /v1/session/, as it was sent. */
void session_endpoint(h2o_req_t *req, struct loop *loop, const char *path, size_t length);

#endif
