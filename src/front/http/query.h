/* Reads the query of a request, for endpoints that take parameters. */
#ifndef TIERKV_FRONT_HTTP_QUERY_H
#define TIERKV_FRONT_HTTP_QUERY_H

#include "front/http/uri.h"
#include "front/loop/loop.h"

/* Parses the query of a request that reads a key. If the query is invalid, responds with 400 and
 * returns false. */
bool query_read_key(h2o_req_t *req, struct loop *loop, struct uri_query *ret_query);
/* Like query_read_key(), for a request to /history. */
bool query_read_history(h2o_req_t *req, struct loop *loop, struct uri_query *ret_query);
/* Checks that the request has no parameter. Otherwise responds with 400 and returns false. */
bool query_read_none(h2o_req_t *req, struct loop *loop);
/* Checks the query of an API that ignores unknown parameters, as parameters_agree() does. If it is
 * ambiguous, responds with 400 and returns false. */
bool query_is_unambiguous(h2o_req_t *req, struct loop *loop, const char *const *repeatable);
/* Checks that the query does not ask for a dry run. If it does, responds with 400 and returns
 * false. APIs that ignore unknown parameters call this before a write, because a client that asks
 * for a dry run relies on nothing being written. */
bool query_lacks_dry_run(h2o_req_t *req, struct loop *loop);

#endif
