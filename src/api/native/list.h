/* GET, HEAD and DELETE /key?prefix=P, and GET /key?next=CURSOR: list the keys of a prefix in sorted
 * order, or delete them. */
#ifndef TIERKV_API_NATIVE_LIST_H
#define TIERKV_API_NATIVE_LIST_H

#include "front/http/write.h"

void list_endpoint(h2o_req_t *req, struct loop *loop);
void list_delete_endpoint(const struct write_request *write);

#endif
