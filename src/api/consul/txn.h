/* Consul's transaction endpoint, PUT /v1/txn. Runs on the event loop's thread. */
#ifndef TIERKV_API_CONSUL_TXN_H
#define TIERKV_API_CONSUL_TXN_H

#include "front/loop/loop.h"

void consul_txn_endpoint(h2o_req_t *req, struct loop *loop);

#endif
