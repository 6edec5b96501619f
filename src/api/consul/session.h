/* Consul's /v1/session/ endpoints. A session is a lease with which a client locks keys. Runs on the
 * event loop's thread. */
#ifndef TIERKV_API_CONSUL_SESSION_H
#define TIERKV_API_CONSUL_SESSION_H

#include "front/loop/loop.h"

void session_create_endpoint(h2o_req_t *req, struct loop *loop);
void session_list_endpoint(h2o_req_t *req, struct loop *loop);
/* In these endpoints `rest` is the end of the URL path, still percent-encoded: a session id, or a
 * node name for session_node_endpoint(). */
void session_renew_endpoint(h2o_req_t *req, struct loop *loop, const char *rest, size_t length);
void session_destroy_endpoint(h2o_req_t *req, struct loop *loop, const char *rest, size_t length);
void session_info_endpoint(h2o_req_t *req, struct loop *loop, const char *rest, size_t length);
void session_node_endpoint(h2o_req_t *req, struct loop *loop, const char *rest, size_t length);

#endif
