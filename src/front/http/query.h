/* Reads the query of a request, for endpoints that take parameters. */
#ifndef TIERKV_FRONT_HTTP_QUERY_H
#define TIERKV_FRONT_HTTP_QUERY_H

#include "front/http/uri.h"
#include "front/loop/loop.h"

/* For reads of a key. Returns false if the query was refused. The request is then answered. */
bool query_read_key(h2o_req_t *req, struct loop *loop, struct uri_query *ret_query);
/* The same for /history. */
bool query_read_history(h2o_req_t *req, struct loop *loop, struct uri_query *ret_query);
/* For writes in the APIs that ignore unknown parameters. Who asks for a dry run relies on it, so that is refused. */
bool query_lacks_dry_run(h2o_req_t *req, struct loop *loop);

#endif
