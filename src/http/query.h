/* Reads the query of a request, for endpoints that take parameters. */
#ifndef TIERKV_HTTP_QUERY_H
#define TIERKV_HTTP_QUERY_H

#include "front/loop.h"
#include "http/uri.h"

/* Returns false if the query was refused. The request is then answered. */
bool query_read(h2o_req_t *req, struct loop *loop, struct uri_query *ret_query);
/* The same for reads of a key. */
bool query_read_key(h2o_req_t *req, struct loop *loop, struct uri_query *ret_query);
/* The same for POST /key. */
bool query_read_post(h2o_req_t *req, struct loop *loop, struct uri_query *ret_query);
/* The same for POST /txn. */
bool query_read_txn(h2o_req_t *req, struct loop *loop, struct uri_query *ret_query);
/* The same for /history. */
bool query_read_history(h2o_req_t *req, struct loop *loop, struct uri_query *ret_query);

#endif
