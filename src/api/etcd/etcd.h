/* etcd's JSON gateway: /v3, /v3beta, /v3alpha, /version and /health.
 * docs/reference/etcd.md lists the supported paths. An unknown path gets the same response
 * as from etcd. */
#ifndef TIERKV_API_ETCD_ETCD_H
#define TIERKV_API_ETCD_ETCD_H

#include "front/loop/loop.h"

/* Whether the path belongs to this API. */
bool etcd_has_path(const char *path, size_t length);
void etcd_endpoint(h2o_req_t *req, struct loop *loop, const char *path, size_t length);
/* Sends etcd's 404 response for an unknown path. */
void etcd_unknown(h2o_req_t *req, struct loop *loop);
/* Sends an error of the native API in etcd's format. Returns false, and sends nothing, if the path
 * does not belong to etcd's API, or the error must keep its native format. */
bool etcd_answer_error(h2o_req_t *req, struct loop *loop, int status, const char *code,
                       const char *message);

#endif
