/* Redirects an HTTP/1 write to the leader before the client sends its body.
 *
 * The request goes to the server's handler at once. It is marked by a body that has a length but a
 * NULL pointer, like the requests that intake.c refuses. The handler then sends the redirect, or
 * 503 if this node has become the leader in between. Runs on the thread of the connection's event
 * loop.
 */
#include "front/http/h2o/early_redirect.h"

#include "front/http/connection.h"
#include "front/http/forward.h"
#include "front/http/h2o/linger.h"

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
            h2o_memis(method->base, method->len, H2O_STRLIT("PATCH")) ||
            h2o_memis(method->base, method->len, H2O_STRLIT("POST"))) &&
           path->len >= 4 && memcmp(path->base, "/key", 4) == 0;
}

h2o_req_t *early_request_find(const h2o_socket_t *socket)
{
    const struct loop_connection *connection = socket->on_close.data;
    h2o_context_t *context = &connection->loop->context;
    struct search search = {.socket = socket};

    context->globalconf->http1.callbacks.foreach_request(context, compare, &search);
    return search.found;
}

void early_answer(h2o_req_t *req, size_t length)
{
    req->entity = h2o_iovec_init(NULL, length);
    /* Close the connection after the response, because the client may send the body anyway. */
    req->http1_is_persistent = 0;
    linger_prepare(connection_of(req));
    h2o_process_request(req);
}

bool early_redirect_send(h2o_socket_t *socket)
{
    struct loop_connection *connection = socket->on_close.data;
    struct loop *loop = connection->loop;

    loop_view_renew(loop);
    if (loop->view.role == REPLICA_LEADER || loop->view.leader_len == 0) {
        return false;
    }
    h2o_req_t *req = early_request_find(socket);
    if (req == NULL || !writes_keys(req) || forward_wanted(req, loop)) {
        return false;
    }
    early_answer(req, SIZE_MAX);
    return true;
}

bool early_redirect_is_due(const h2o_req_t *req)
{
    return req->entity.base == NULL && req->entity.len == SIZE_MAX;
}
