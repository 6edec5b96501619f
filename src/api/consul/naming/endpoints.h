/* The paths of Consul's naming service: /v1/agent/, /v1/catalog/ and /v1/health/. This folder only
 * translates; src/naming has the rules. Runs on the loop's thread. */
#ifndef TIERKV_API_CONSUL_NAMING_ENDPOINTS_H
#define TIERKV_API_CONSUL_NAMING_ENDPOINTS_H

#include "front/loop.h"

/* Answers the request, now or later. False: the path is none of these, and nothing was sent. */
bool naming_endpoint(h2o_req_t *req, struct loop *loop, const char *path, size_t length);

#endif
