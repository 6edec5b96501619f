/* GET /lease and GET /lock: all leases, and the locks that are held. */
#ifndef TIERKV_API_NATIVE_LIST_LEASES_H
#define TIERKV_API_NATIVE_LIST_LEASES_H

#include "front/loop/loop.h"

void list_leases_endpoint(h2o_req_t *req, struct loop *loop);
void list_locks_endpoint(h2o_req_t *req, struct loop *loop);

#endif
