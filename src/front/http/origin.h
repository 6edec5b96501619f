/* Decides which web pages may use this node.
 *
 * With each request a browser names the origin of the page that made it. The page can read the
 * answer only if the answer allows that. But a browser sends simple writes without asking first. So
 * this file refuses writes from pages that are not allowed. It also refuses their WebSockets, whose
 * messages any page can read. Unless its origin is allowed, a page must also pass host.h.
 */
#ifndef TIERKV_FRONT_HTTP_ORIGIN_H
#define TIERKV_FRONT_HTTP_ORIGIN_H

#include "front/loop/loop.h"

/* Runs before a request is routed. Returns false if the request is already answered, because it was
 * refused or was a browser's preflight question. */
bool origin_admit(h2o_req_t *req, struct loop *loop);
/* Whether origin_admit() has found the page in http-allowed-origins. */
bool origin_was_allowed(const h2o_req_t *req);

#endif
