/* The JSON gateway of etcd: /v3, /v3beta, /v3alpha, /version and /health.
 * docs/reference/compatibility.md says what is there. A path that is not there is answered as by
 * etcd. */
#ifndef TIERKV_API_ETCD_ETCD_H
#define TIERKV_API_ETCD_ETCD_H

#include "front/loop/loop.h"

/* Whether the path belongs to this API. */
bool etcd_has_path(const char *path, size_t length);
void etcd_endpoint(h2o_req_t *req, struct loop *loop, const char *path, size_t length);
/* Answers a path that is not there. */
void etcd_unknown(h2o_req_t *req, struct loop *loop);
/* The paths of all routes behind /v3/, from 0 on. A * stands for any rest. NULL: there are no more. */
const char *etcd_route_path(size_t number);
/* For struct http_api. */
bool etcd_answer_error(h2o_req_t *req, struct loop *loop, int status, const char *code,
                       const char *message);

#endif
