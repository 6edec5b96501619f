/* Reads the sockets of clients in bounded steps. libh2o would read all that the kernel has.
 *
 * An HTTP/1 request with a large body needs room (room.h) for all of it. Until then its socket is not read, so
 * that TCP holds the client back. After request_timeout the request gets 503. HTTP/2 and gRPC hold back single
 * streams by flow control instead: see h2o/guard_body.h and grpc/stream.c.
 *
 * Runs on the connection's loop. */
#ifndef TIERKV_FRONT_HTTP_INTAKE_H
#define TIERKV_FRONT_HTTP_INTAKE_H

#include "front/loop/room.h"

/* An HTTP/1 request up to this size needs no room. */
#define INTAKE_FREE_BYTES (16u << 10)

/* Part of a connection. Begins as zeros. */
struct intake {
    h2o_socket_cb on_read; /* Of whoever speaks the protocol */
    struct room body;
};

/* Returns the callback to give to libh2o in place of `on_read`. */
h2o_socket_cb intake_reader(struct connection *connection, h2o_socket_cb on_read);
/* How many bytes may be read now. 0: the socket is no longer read, until the body has room. */
size_t intake_allowance(struct connection *connection);
/* The request is complete. Its room lasts until it ends. */
void intake_complete(h2o_req_t *req);
/* Whether the request has waited for room in vain. No endpoint may see it, because its body is missing. */
bool intake_is_refused(const h2o_req_t *req);
/* The connection is being cut, which libh2o notices only while it reads. */
void intake_abandon(struct connection *connection);

/* The size to count for a body that does not tell its length. */
size_t intake_body_bytes_max(const struct http_server *server);
/* Gives the buffer this capacity. libh2o would double it step by step, and copy it each time. */
void intake_buffer_fit(h2o_buffer_t **buffer, size_t capacity);

#endif
