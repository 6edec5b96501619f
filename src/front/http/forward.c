/* Decides whether this node forwards a request to the leader, or redirects the client. Runs on the
 * event loop's thread. */
#include "front/http/forward.h"

#include "front/http/origin.h"
#include "front/http/parameters.h"

#include <stdio.h>

bool forward_wanted(const h2o_req_t *req, const struct loop *loop)
{
    ssize_t i = h2o_find_header_by_str(&req->headers, H2O_STRLIT("tierkv-forward"), -1);

    /* By default, also forward requests with credentials, and cross-origin requests. When following
     * a redirect, most clients drop their credentials, and a browser drops its origin. */
    bool wanted = loop->server->options.forward ||
                  h2o_find_header(&req->headers, H2O_TOKEN_AUTHORIZATION, -1) != -1 ||
                  origin_was_allowed(req);
    char text[8];

    if (i != -1) {
        h2o_iovec_t value = req->headers.entries[i].value;
        snprintf(text, sizeof(text), "%.*s", (int)value.len, value.base);
        parameter_flag_read(text, &wanted);
    }
    return wanted;
}

bool forward_confirms(const h2o_req_t *req, struct loop *loop)
{
    loop_view_renew(loop);
    return loop->view.role == REPLICA_LEADER || forward_wanted(req, loop);
}
