/* /v1/kv/KEY. Runs on the loop's thread. */
#ifndef TIERKV_API_CONSUL_KV_H
#define TIERKV_API_CONSUL_KV_H

#include "front/loop/loop.h"

/* `path` is what follows /v1/kv/, as it was sent. */
void kv_endpoint(h2o_req_t *req, struct loop *loop, const char *path, size_t length);

/* For kv.c: the parts for reading one key, for reading many, and for changes. The key is decoded and lives in
 * the request's pool. */
void consul_kv_get(h2o_req_t *req, struct loop *loop, h2o_iovec_t key);
void consul_kv_list(h2o_req_t *req, struct loop *loop, h2o_iovec_t prefix);
void consul_kv_put(h2o_req_t *req, struct loop *loop, h2o_iovec_t key);
void consul_kv_delete(h2o_req_t *req, struct loop *loop, h2o_iovec_t key);

#endif
