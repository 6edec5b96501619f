/* etcd's streams over WebSocket: watch and lease/keepalive. Each message is one object of JSON, in
 * both directions. Runs on the loop's thread. */
#ifndef TIERKV_API_ETCD_WEBSOCKET_STREAMS_H
#define TIERKV_API_ETCD_WEBSOCKET_STREAMS_H

#include "front/loop/loop.h"

/* Accepts a request to open a WebSocket for watch or lease/keepalive. `path` is the part after
 * /v3/. For any other request it returns false and sends no response. */
bool etcd_socket_accept(h2o_req_t *req, struct loop *loop, const char *path, size_t length);

#endif
