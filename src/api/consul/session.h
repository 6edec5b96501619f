/* /v1/session/…: sessions, which hold keys as locks. Runs on the loop's thread. */
#ifndef TIERKV_API_CONSUL_SESSION_H
#define TIERKV_API_CONSUL_SESSION_H

#include "front/loop/loop.h"

void session_create_endpoint(h2o_req_t *req, struct loop *loop);
void session_list_endpoint(h2o_req_t *req, struct loop *loop);
/* `rest` is the id of the session, or the name of the node, as it was sent. */
void session_renew_endpoint(h2o_req_t *req, struct loop *loop, const char *rest, size_t length);
void session_destroy_endpoint(h2o_req_t *req, struct loop *loop, const char *rest, size_t length);
void session_info_endpoint(h2o_req_t *req, struct loop *loop, const char *rest, size_t length);
void session_node_endpoint(h2o_req_t *req, struct loop *loop, const char *rest, size_t length);

#endif
