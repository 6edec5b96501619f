/* Serves the streams of a connection that are not calls of gRPC, such as etcd's JSON and /health. A proxy sends
 * both kinds over one connection. Runs on the loop's thread.
 *
 * Only libh2o reaches the endpoints of HTTP. So such a stream becomes an HTTP/1.1 request on a pair of sockets, whose
 * other end is a connection of the same loop, with the client's address and certificate. All rights and limits of
 * HTTP then hold for it. Both sockets count against connections_max. A slow side holds the other back. */
#ifndef TIERKV_FRONT_GRPC_RELAY_H
#define TIERKV_FRONT_GRPC_RELAY_H

#include "front/grpc/stream.h"

/* Notes the path, then each ordinary field, of a request that names no method of gRPC. */
void relay_path_add(struct grpc_stream *stream, h2o_iovec_t path);
void relay_field_add(struct grpc_stream *stream, h2o_iovec_t name, h2o_iovec_t value);
/* In place of grpc_stream_begin(). It sets stream->relay, or ends the stream with a status of HTTP. */
void relay_begin(struct grpc_stream *stream, bool has_body);
/* In place of grpc_stream_receive() and grpc_stream_finish(). */
void relay_receive(struct grpc_stream *stream, const uint8_t *bytes, size_t n);
void relay_finish(struct grpc_stream *stream);

#endif
