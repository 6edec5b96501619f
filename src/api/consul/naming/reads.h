/* Reads of the agent, the catalog and health, and their blocking queries. Runs on the loop's thread. */
#ifndef TIERKV_API_CONSUL_NAMING_READS_H
#define TIERKV_API_CONSUL_NAMING_READS_H

#include "api/consul/naming/render.h"
#include "front/loop/loop.h"

/* Adds the conditions of the request's query to `query`, whose texts live in the request's pool. Answers now
 * or later. */
void naming_read(h2o_req_t *req, struct loop *loop, struct naming_query query,
                 enum render_shape shape);

#endif
