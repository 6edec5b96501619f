/* Decides whether this node forwards a request to the leader, or redirects the client. Runs on the
 * event loop's thread. */
#include "front/http/forward.h"

#include "base/number.h"
#include "front/http/origin.h"
#include "front/http/parameters.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>

/* Well below the time for which the cluster remembers an Idempotency-Key. */
#define UNREAD_MS_MAX 60000

/* Whether a request with an Idempotency-Key has lain in its socket for longer than a request may
 * take, as after a pause of this process. Its client may have repeated it at another node so long
 * ago that the cluster has forgotten the key. */
static bool is_left_over(const h2o_req_t *req, const struct loop *loop)
{
    if (h2o_find_header_by_str(&req->headers, H2O_STRLIT("idempotency-key"), -1) == -1) {
        return false;
    }
    const int fd = h2o_socket_get_fd(req->conn->callbacks->get_socket(req->conn));
    struct tcp_info info;
    return getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &(socklen_t){sizeof(info)}) == 0 &&
           info.tcpi_last_data_recv >
               number_min(loop->server->options.request_timeout_ms, UNREAD_MS_MAX);
}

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
    return wanted && !is_left_over(req, loop);
}

bool forward_confirms(const h2o_req_t *req, struct loop *loop)
{
    loop_view_renew(loop);
    return loop->view.role == REPLICA_LEADER || forward_wanted(req, loop);
}
