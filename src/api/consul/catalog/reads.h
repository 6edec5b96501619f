/* Serves the reads of /v1/agent/, /v1/catalog/ and /v1/health/, including blocking queries. Runs on
 * the event loop's thread. */
#ifndef TIERKV_API_CONSUL_CATALOG_READS_H
#define TIERKV_API_CONSUL_CATALOG_READS_H

#include "api/consul/catalog/render.h"
#include "front/loop/loop.h"

/* Narrows `query` by the request's parameters (?tag, ?node-meta, ?passing, ?filter), runs it, and
 * responds now or later. The strings of `query` must live in the request's pool. */
void catalog_serve_read(h2o_req_t *req, struct loop *loop, struct catalog_query query,
                        enum render_shape shape);

#endif
