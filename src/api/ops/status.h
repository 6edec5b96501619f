/* The endpoints for the state of a node: /status, /metrics, /livez, /readyz and /leader. */
#ifndef TIERKV_API_OPS_STATUS_H
#define TIERKV_API_OPS_STATUS_H

#include "base/metrics.h"
#include "http/report.h"

void status_report(struct report *report);
void metrics_endpoint(h2o_req_t *req, struct loop *loop);
void livez_endpoint(h2o_req_t *req, struct loop *loop);
void readyz_endpoint(h2o_req_t *req, struct loop *loop);
/* Answers 200 only on the leader, for load balancers that send it all requests. A full disk makes
 * no difference: the leader still answers reads, and no other node would accept writes. */
void leader_endpoint(h2o_req_t *req, struct loop *loop);

/* /metrics, /livez and /readyz as plain text: see open_page in http/api.h. Any thread. */
int status_open_page(struct http_server *server, const char *path, const char *query,
                     struct metrics_text *body);

#endif
