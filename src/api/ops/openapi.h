/* GET /openapi.json: docs/openapi.json, which the build embeds. */
#ifndef TIERKV_API_OPS_OPENAPI_H
#define TIERKV_API_OPS_OPENAPI_H

#include "front/loop/loop.h"

void openapi_endpoint(h2o_req_t *req, struct loop *loop);

#endif
