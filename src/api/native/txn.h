/* The endpoint POST /txn: several changes at once, if conditions hold. */
#ifndef TIERKV_API_NATIVE_TXN_H
#define TIERKV_API_NATIVE_TXN_H

#include "front/loop.h"

void txn_endpoint(h2o_req_t *req, struct loop *loop);
/* Sets the keys of a list, as GET /key?prefix= answers it. The caller has checked the request. */
void txn_rows_endpoint(h2o_req_t *req, struct loop *loop);

#endif
