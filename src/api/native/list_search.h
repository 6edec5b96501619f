/* GET /key?prefix=P&contains=T: the keys whose name or value contains a text. */
#ifndef TIERKV_API_NATIVE_LIST_SEARCH_H
#define TIERKV_API_NATIVE_LIST_SEARCH_H

#include "api/native/list_query.h"

/* `query->values`: the client has asked for them. */
void list_search(h2o_req_t *req, struct loop *loop, const struct list_query *query);

#endif
