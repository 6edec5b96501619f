/* The endpoints for the state of a node: /status and /metrics. */
#ifndef TIERKV_API_OPS_STATUS_H
#define TIERKV_API_OPS_STATUS_H

#include "front/http/report.h"
#include "runtime/metrics.h"

void status_report(struct report *report);
/* Serves GET /status/identity, the part of the status that needs no right. */
void status_identity_endpoint(h2o_req_t *req, struct loop *loop);
/* Returns the response to GET /status?metrics for this caller, or NULL if out of memory. */
json_t *status_with_metrics(struct loop *loop, const struct caller *caller);
void status_metrics_endpoint(h2o_req_t *req, struct loop *loop);

/* Serves /metrics, /livez and /readyz without authentication, on the separate metrics port (the
 * setting metrics_listen). Writes plain text to `body`, and returns the HTTP status. Any thread. */
int status_open_page(struct front_server *server, const char *path, const char *query,
                     struct text *body);

#endif
