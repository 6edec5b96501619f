/* etcd's streams over WebSocket: watch and lease/keepalive. Each message is one object of JSON, in both
 * directions. Runs on the loop's thread. */
#ifndef TIERKV_API_ETCD_SOCKETS_H
#define TIERKV_API_ETCD_SOCKETS_H

#include "front/loop/loop.h"

/* `path`: behind /v3/. False: the request asks for no such WebSocket, and is not answered. */
bool etcd_socket_accept(h2o_req_t *req, struct loop *loop, const char *path, size_t length);

#endif
