/* GET and HEAD /history/K: the versions of a key, the newest first. */
#ifndef TIERKV_API_NATIVE_HISTORY_H
#define TIERKV_API_NATIVE_HISTORY_H

#include "front/request.h"

/* `path` is the part after "/history/" as the client sent it, without the query. */
void history_endpoint(h2o_req_t *req, struct loop *loop, const char *path, size_t path_len);

#endif
