/* See early_redirect.h. Hands the request to the server's handler at once. The request is marked by
 * a body that has a length but no bytes, which no other request has. If this node becomes the
 * leader in between, it redirects the client to itself. Runs on the connection's loop. */
#include "http/h2o/early_redirect.h"

#include "front/forward.h"
#include "http/h2o/linger.h"

#include <string.h>

struct search {
    const h2o_socket_t *socket;
    h2o_req_t *found;
};

static int compare(h2o_req_t *req, void *context)
{
    struct search *search = context;

    if (req->conn->callbacks->get_socket(req->conn) != search->socket) {
        return 0;
    }
    search->found = req;
    return 1;
}

static bool writes_keys(const h2o_req_t *req)
{
    const h2o_iovec_t *method = &req->input.method, *path = &req->input.path;

    return (h2o_memis(method->base, method->len, H2O_STRLIT("PUT")) ||
            h2o_memis(method->base, method->len, H2O_STRLIT("POST"))) &&
           path->len >= 4 && memcmp(path->base, "/key", 4) == 0;
}

bool early_redirect_send(h2o_socket_t *socket)
{
    struct connection *connection = socket->on_close.data;
    struct loop *loop = connection->loop;
    struct search search = {.socket = socket};

    loop_view_renew(loop);
    if (loop->view.role == REPLICA_LEADER || loop->view.leader_len == 0) {
        return false;
    }
    loop->context.globalconf->http1.callbacks.foreach_request(&loop->context, compare, &search);
    if (search.found == NULL || !writes_keys(search.found) || forward_wanted(search.found, loop)) {
        return false;
    }
    search.found->entity = h2o_iovec_init(NULL, SIZE_MAX);
    search.found->http1_is_persistent = 0; /* The client may send the body nevertheless */
    linger_prepare(connection);
    h2o_process_request(search.found);
    return true;
}

bool early_redirect_is_due(const h2o_req_t *req)
{
    return req->entity.base == NULL && req->entity.len > 0;
}
