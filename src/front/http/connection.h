/* The state of a connection that belongs to the HTTP layer and to the workarounds for libh2o. Used
 * only on the event loop's thread. */
#ifndef TIERKV_FRONT_HTTP_CONNECTION_H
#define TIERKV_FRONT_HTTP_CONNECTION_H

#include "front/http/h2o/guard.h"
#include "front/http/h2o/hpack_encoder.h"
#include "front/http/intake.h"
#include "front/loop/loop.h"

/* Every connection, even one for gRPC, is allocated as this struct, because the protocol is unknown
 * until the first bytes arrive. */
struct http_connection {
    struct loop_connection connection;
    struct guard guard;
    struct intake intake;
    struct hpack_encoder answer_fields;
};

static inline struct http_connection *http_of(const struct loop_connection *connection)
{
    return container_of((struct loop_connection *)(uintptr_t)connection, struct http_connection,
                        connection);
}

static inline struct loop_connection *connection_of(const h2o_req_t *req)
{
    return req->conn->callbacks->get_socket(req->conn)->on_close.data;
}

#endif
