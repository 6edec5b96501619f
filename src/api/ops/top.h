/* GET /tiers/top: the most read keys or prefixes of the last minute, among those that the caller may read. */
#ifndef TIERKV_API_OPS_TOP_H
#define TIERKV_API_OPS_TOP_H

#include "front/loop.h"

void tiers_top_endpoint(h2o_req_t *req, struct loop *loop);

#endif
