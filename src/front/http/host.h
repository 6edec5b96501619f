/* Decides by which host names browsers may reach this node. Runs on the event loop's thread.
 *
 * The owner of a web page can make the page's host name resolve to this node's address (DNS
 * rebinding). The browser then treats the node as the page's own origin, and only the Host header
 * reveals the attack. TLS prevents the attack, because the browser checks the name against the
 * certificate. With authentication, the page has only the rights of the user "anonymous".
 */
#ifndef TIERKV_FRONT_HTTP_HOST_H
#define TIERKV_FRONT_HTTP_HOST_H

#include "front/loop/loop.h"

/* These two check the Host header of a request from a browser. If the host is not allowed, they
 * respond with 421 and return false.
 *
 * host_admit() is for any request, before its sender is known. In a cluster with users, it checks
 * only if http-allowed-hosts is set. host_admit_anonymous() is for a request that turns out to have
 * no credentials. It checks if the user "anonymous" exists. */
bool host_admit(h2o_req_t *req, struct loop *loop);
bool host_admit_anonymous(h2o_req_t *req, struct loop *loop);

#endif
