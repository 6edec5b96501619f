/* The endpoints for load balancers and orchestrators: /livez, /readyz and /leader. With `verbose`, the first two
 * list their checks in the form of Kubernetes and etcd. */
#ifndef TIERKV_API_OPS_PROBES_H
#define TIERKV_API_OPS_PROBES_H

#include "cluster/replica/status.h"
#include "front/http/report.h"
#include "runtime/metrics.h"

void livez_endpoint(h2o_req_t *req, struct loop *loop);
void readyz_endpoint(h2o_req_t *req, struct loop *loop);
/* Answers 200 only on the leader, for load balancers that send it all requests. A full disk makes
 * no difference: the leader still answers reads, and no other node would accept writes. */
void leader_endpoint(h2o_req_t *req, struct loop *loop);

/* For status_open_page. They add the text to the empty `body`, and return the status. Any thread. */
int livez_page(const char *query, struct text *body);
int readyz_page(struct http_server *server, const char *query, struct text *body);

/* The most serious one that is not among the bits of `excluded`. REPLICA_OBSTACLES_N: there is none. */
enum replica_obstacle probes_obstacle_first(const struct replica_status *status, unsigned excluded);

#endif
