/* Consul's endpoint /v1/kv/KEY, which reads, lists, writes and deletes keys. Runs on the event
 * loop's thread. */
#ifndef TIERKV_API_CONSUL_KV_H
#define TIERKV_API_CONSUL_KV_H

#include "front/loop/loop.h"

/* Handles all methods. `path` is the rest of the URL path after /v1/kv/, still percent-encoded. */
void kv_endpoint(h2o_req_t *req, struct loop *loop, const char *path, size_t length);

/* The handlers to which kv_endpoint() dispatches. The key or prefix is already decoded, and lives
 * in the request's pool. */
void consul_kv_list(h2o_req_t *req, struct loop *loop, h2o_iovec_t prefix);
void consul_kv_put(h2o_req_t *req, struct loop *loop, h2o_iovec_t key);
void consul_kv_delete(h2o_req_t *req, struct loop *loop, h2o_iovec_t key);

#endif
