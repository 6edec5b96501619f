/* Three endpoints about the tiers:
 *
 *   GET /tiers        where the data lies, and why
 *   GET /tiers/curve  hit rate by memory size, for each policy
 *   GET /tiers/cost   the cheapest split that meets a latency
 */
#ifndef TIERKV_API_OPS_TIERS_H
#define TIERKV_API_OPS_TIERS_H

#include "front/loop.h"

void tiers_endpoint(h2o_req_t *req, struct loop *loop);
void tiers_curve_endpoint(h2o_req_t *req, struct loop *loop);
void tiers_cost_endpoint(h2o_req_t *req, struct loop *loop);

#endif
