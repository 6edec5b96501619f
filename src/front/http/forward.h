/* Whether this node asks the leader in the client's place, instead of redirecting the client. */
#ifndef TIERKV_FRONT_HTTP_FORWARD_H
#define TIERKV_FRONT_HTTP_FORWARD_H

#include "front/loop/loop.h"

/* By the header `tierkv-forward`, or else by the setting `forward`. */
bool forward_wanted(const h2o_req_t *req, const struct loop *loop);
/* For a read that this node cannot answer by its own state: whether it gets a read index instead of redirecting
 * the client. A leader without its lease does, since it knows no better node. */
bool forward_confirms(const h2o_req_t *req, struct loop *loop);

#endif
