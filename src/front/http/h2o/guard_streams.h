/* Confines the fault of an HTTP/2 stream to that stream, and ends connections in order. Callers
 * and proxies share one connection, but libh2o closes it for most faults, and allows 100 streams.
 * Everything runs on the connection's loop. */
#ifndef TIERKV_FRONT_HTTP_H2O_GUARD_STREAMS_H
#define TIERKV_FRONT_HTTP_H2O_GUARD_STREAMS_H

#include "front/http/connection.h"

#include <h2o/http2_internal.h>

/* The limit that is compiled into libh2o. */
#define GUARD_LIBRARY_STREAMS_MAX 100

static inline struct guard *guard_of(const h2o_socket_t *socket)
{
    return &http_of(socket->on_close.data)->guard;
}

/* The number of streams that a connection may have open. */
uint32_t guard_streams_max(const h2o_http2_conn_t *http2);

/* Keeps the library from refusing a new stream beyond its own limit, if ours allows it. */
void guard_streams_admit(h2o_http2_conn_t *http2, h2o_http2_stream_t *stream);

/* Sends RST_STREAM with one of the library's error codes, and ends the stream if it is open. */
void guard_streams_reset(h2o_http2_conn_t *http2, uint32_t stream_id, int error);

/* Sends GOAWAY, once. The connection takes no more requests, and guard_turn() closes it when the
 * accepted ones are answered. */
void guard_streams_drain(h2o_http2_conn_t *http2, const char *reason);

/* Ends a connection at once: the library writes what waits, then GOAWAY with this error code of its
 * own, then closes. */
void guard_streams_abort(h2o_http2_conn_t *http2, int error, const char *reason);

#endif
