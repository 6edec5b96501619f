/* GET, HEAD and DELETE /key?prefix=P, and GET /key?next=CURSOR: keys in order. */
#ifndef TIERKV_API_NATIVE_LIST_H
#define TIERKV_API_NATIVE_LIST_H

#include "front/loop.h"

/* Whether a request for /key is one for a list. */
bool list_is_asked(const h2o_req_t *req);
void list_endpoint(h2o_req_t *req, struct loop *loop);

#endif
