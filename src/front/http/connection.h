/* What HTTP and the repairs of libh2o keep for a connection. Runs on the loop's thread. */
#ifndef TIERKV_FRONT_HTTP_CONNECTION_H
#define TIERKV_FRONT_HTTP_CONNECTION_H

#include "front/http/h2o/answer_fields.h"
#include "front/http/h2o/guard.h"
#include "front/http/intake.h"
#include "front/loop/loop.h"

/* Every connection is made as one of these, since only its first bytes tell the protocol. */
struct http_connection {
    struct connection connection; /* First */
    struct guard guard;
    struct intake intake;
    struct answer_fields answer_fields;
};

static inline struct http_connection *http_of(const struct connection *connection)
{
    return (struct http_connection *)(uintptr_t)connection;
}

static inline struct connection *connection_of(const h2o_req_t *req)
{
    return req->conn->callbacks->get_socket(req->conn)->on_close.data;
}

#endif
