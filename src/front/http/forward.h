/* Decides whether this node forwards a request to the leader, or redirects the client there. */
#ifndef TIERKV_FRONT_HTTP_FORWARD_H
#define TIERKV_FRONT_HTTP_FORWARD_H

#include "front/loop/loop.h"

/* Whether to forward the request to the leader. The header `tierkv-forward` decides. Without it,
 * the request is forwarded if the setting `forward` is on, if it has an Authorization header, or if
 * it is an allowed cross-origin request. A write with an Idempotency-Key that has waited in its
 * socket for longer than request_timeout is never forwarded. */
bool forward_wanted(const h2o_req_t *req, const struct loop *loop);
/* Decides how to serve a read when this node cannot be sure that its data is current. Returns true
 * if the node should get a read index (a commit index that a quorum has confirmed) and then answer,
 * or false to redirect the client. A leader without a read lease always gets a read
 * index, because it knows no node to redirect to. */
bool forward_confirms(const h2o_req_t *req, struct loop *loop);

#endif
