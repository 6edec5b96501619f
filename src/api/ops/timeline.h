/* The recent past of a node: GET /status/series and GET /status/events. */
#ifndef TIERKV_API_OPS_TIMELINE_H
#define TIERKV_API_OPS_TIMELINE_H

#include "front/loop.h"

void status_series_endpoint(h2o_req_t *req, struct loop *loop);
void status_events_endpoint(h2o_req_t *req, struct loop *loop);

#endif
