/* Decides by which host names browsers may reach this node. Runs on the event loop's thread.
 *
 * The owner of a web page can make the page's host name resolve to this node's address (DNS
 * rebinding). The browser then treats the node as the page's own origin, and only the Host header
 * reveals the attack. TLS prevents the attack, because the browser checks the name against the
 * certificate. Authentication limits it, because the page has no credentials.
 */
#ifndef TIERKV_FRONT_HTTP_HOST_H
#define TIERKV_FRONT_HTTP_HOST_H

#include "front/loop/loop.h"

/* Checks the Host header of a request from a browser. If the host is not allowed, responds with 421
 * and returns false. */
bool host_admit(h2o_req_t *req, struct loop *loop);

#endif
