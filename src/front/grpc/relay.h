/* Serves plain HTTP requests that arrive on a gRPC connection, such as etcd's JSON API and /health.
 * A proxy sends both kinds of request over one connection. Runs on the event loop's thread.
 *
 * The HTTP endpoints can be reached only through libh2o. So each such request is rewritten as
 * HTTP/1.1, and sent over a socket pair. The other end is a connection of the same loop, with the
 * client's address and certificate. All rights and limits of HTTP therefore apply to the request.
 * Both sockets count against connections_max. Backpressure works in both directions.
 */
#ifndef TIERKV_FRONT_GRPC_RELAY_H
#define TIERKV_FRONT_GRPC_RELAY_H

#include "front/grpc/stream.h"

/* These two functions record a request whose path names no gRPC method. Add the path first, then
 * each header that is not a pseudo-header. */
void relay_path_add(struct grpc_stream *stream, h2o_iovec_t path);
void relay_field_add(struct grpc_stream *stream, h2o_iovec_t name, h2o_iovec_t value);
/* Starts relaying once the request's headers are complete. Call it instead of grpc_stream_begin().
 * It sets stream->relay, or ends the stream with an HTTP error status. */
void relay_begin(struct grpc_stream *stream, bool has_body);
/* These two functions forward a part of the request body, and its end. For a relayed stream, they
 * replace grpc_stream_receive() and grpc_stream_finish(). */
void relay_receive(struct grpc_stream *stream, const uint8_t *bytes, size_t n);
void relay_finish(struct grpc_stream *stream);

#endif
