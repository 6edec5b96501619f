/* The part of Consul's HTTP API that clients use for keys, below /v1/.
 * docs/reference/compatibility.md says what is there. A path that is not there is answered as by
 * Consul: 404 without a body. */
#ifndef TIERKV_API_CONSUL_CONSUL_H
#define TIERKV_API_CONSUL_CONSUL_H

#include "front/http/route.h"

extern const struct route_table consul_routes;

/* Whether the path belongs to this API. */
bool consul_has_path(const char *path, size_t length);
/* For struct http_api. */
bool consul_answer_error(h2o_req_t *req, struct loop *loop, int status, const char *code,
                         const char *message);

#endif
