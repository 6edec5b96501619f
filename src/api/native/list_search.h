/* GET /key?prefix=P&contains=T: the keys whose name or value contains a text. */
#ifndef TIERKV_API_NATIVE_LIST_SEARCH_H
#define TIERKV_API_NATIVE_LIST_SEARCH_H

#include "api/native/list_query.h"

/* Runs the search, and sends the response. query->values must be true only if the client has
 * explicitly asked for values, which a search refuses. */
void list_search(h2o_req_t *req, struct loop *loop, const struct list_query *query);

#endif
