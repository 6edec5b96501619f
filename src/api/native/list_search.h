/* GET /key?prefix=P&contains=T: the keys whose name or value contains a text. */
#ifndef TIERKV_API_NATIVE_LIST_SEARCH_H
#define TIERKV_API_NATIVE_LIST_SEARCH_H

#include "api/native/list_query.h"

/* Runs the search, and sends the response. A search cannot return values, so it responds with an
 * error if query->values is true. The caller must therefore set that field only if the client has
 * explicitly asked for values. */
void list_search(h2o_req_t *req, struct loop *loop, const struct list_query *query);

#endif
