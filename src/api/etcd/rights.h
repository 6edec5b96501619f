/* The right that each path and each method of this API needs: see http/route.h. The core checks the keys. */
#ifndef TIERKV_API_ETCD_RIGHTS_H
#define TIERKV_API_ETCD_RIGHTS_H

#include "front/http/authenticate.h"

/* Any identity has one of these, and so has the user anonymous with any grant on keys. */
#define RIGHTS_ANY (RIGHT_SELF | RIGHT_MONITOR | RIGHTS_ON_KEYS)

/* Of JSON and WebSocket, and of gRPC. */
extern const struct route_table etcd_rights, etcd_rpc_rights;

/* The length of /v3/ or one of its older names; 0: the path begins otherwise. */
size_t etcd_prefix_length(const char *path, size_t length);
/* The token that counts for a request, in whichever place. No bytes: there is none. */
h2o_iovec_t etcd_token_of(h2o_req_t *req);

#endif
