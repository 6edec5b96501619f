/* Decides by which names browsers may reach this node.
 *
 * The owner of a web page can make its name resolve to this node's address (DNS rebinding). The browser then
 * takes the node for the page's own origin, and only the Host header tells the difference. With TLS the
 * browser checks the name itself. With users the page has no credentials. Runs on the loop's thread. */
#ifndef TIERKV_FRONT_HTTP_HOST_H
#define TIERKV_FRONT_HTTP_HOST_H

#include "front/loop/loop.h"

/* Returns false if the request came from a browser for a foreign host. It was then answered with 421. */
bool host_admit(h2o_req_t *req, struct loop *loop);

#endif
