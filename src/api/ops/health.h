/* Serves GET /status/health: the findings of `tierkv health`, as this node sees the cluster. */
#ifndef TIERKV_API_OPS_HEALTH_H
#define TIERKV_API_OPS_HEALTH_H

#include "front/loop/loop.h"

void health_endpoint(h2o_req_t *req, struct loop *loop);

#endif
