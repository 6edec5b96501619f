/* Reads the sockets of clients in bounded steps. By itself, libh2o would read everything that the
 * kernel has buffered.
 *
 * An HTTP/1 request with a large body must reserve room for the whole body in the memory budget
 * (reservation.h). Until the reservation is granted, the socket is not read, so that TCP holds the
 * client back. After request_timeout the request gets 503. HTTP/2 and gRPC hold back single streams
 * by flow control instead: see h2o/guard_body.h and grpc/stream.c.
 *
 * Runs on the thread of the connection's event loop.
 */
#ifndef TIERKV_FRONT_HTTP_INTAKE_H
#define TIERKV_FRONT_HTTP_INTAKE_H

#include "front/loop/reservation.h"

/* An HTTP/1 request up to this size needs no reservation in the memory budget. */
#define INTAKE_FREE_BYTES (16u << 10)

/* The reading state of one connection. Initialize it with zeros. */
struct intake {
    h2o_socket_cb on_read; /* The protocol's callback, which parses the input */
    struct reservation body;
};

/* Takes over the reading of the connection's socket. Returns the callback to give to libh2o in
 * place of `on_read`. That callback reads, and then calls `on_read`. */
h2o_socket_cb intake_reader(struct loop_connection *connection, h2o_socket_cb on_read);
/* Call this when a request is completely received. The memory reserved for its body is then
 * released when the request ends. */
void intake_complete(h2o_req_t *req);
/* Releases the memory reserved for the request's body now, in any version of HTTP. A request that
 * waits for long must not keep other bodies out. It charges its body to the budget by itself. */
void intake_release(h2o_req_t *req);
/* Whether the request was refused because its body got no room in the memory budget. It must not
 * reach an endpoint, because its body is missing. */
bool intake_is_refused(const h2o_req_t *req);
/* Ends the wait for memory, and resumes reading. Call this when the connection is being shut down,
 * which libh2o notices only while it reads. */
void intake_abandon(struct loop_connection *connection);

/* Returns the size of the largest allowed body. This size is reserved for a body of unknown length.
 */
size_t intake_body_bytes_max(const struct front_server *server);
/* Reallocates the buffer with exactly this capacity. By itself, libh2o would double the buffer
 * repeatedly, and copy it each time. */
void intake_buffer_fit(h2o_buffer_t **buffer, size_t capacity);

#endif
