/* Decides which web pages may use this node (CORS).
 *
 * A browser sends the origin of the page that made a request. The page can read the response only
 * if the response allows that. But a browser sends simple writes without a preflight request. So
 * this module refuses writes from pages that are not allowed. It also refuses their WebSockets,
 * whose messages any page can read. Unless its origin is allowed, a request must also pass the
 * check in host.h.
 */
#ifndef TIERKV_FRONT_HTTP_ORIGIN_H
#define TIERKV_FRONT_HTTP_ORIGIN_H

#include "front/loop/loop.h"

/* Checks the origin of a request before it is routed. Returns false if the request is already
 * answered, because it was refused or was a CORS preflight request. */
bool origin_admit(h2o_req_t *req, struct loop *loop);
/* Whether origin_admit() found the request's origin in the setting http-allowed-origins. */
bool origin_was_allowed(const h2o_req_t *req);

#endif
