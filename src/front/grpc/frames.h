/* Connects libnghttp2 to the gRPC streams: provides the library's callbacks, and submits responses
 * to it. Runs on the event loop's thread. */
#ifndef TIERKV_FRONT_GRPC_FRAMES_H
#define TIERKV_FRONT_GRPC_FRAMES_H

#include "front/grpc/stream.h"

/* Allocates the callback table for libnghttp2 sessions. Returns NULL if memory runs out. */
nghttp2_session_callbacks *frames_callbacks_new(void);
/* Tells libnghttp2 that the stream has new response data, or has ended. The first call submits the
 * response headers. */
void frames_answer(struct grpc_stream *stream);
/* Begins the response to a plain HTTP request (not gRPC) with these `n` headers, which are copied.
 */
void frames_answer_with(struct grpc_stream *stream, const nghttp2_nv *fields, size_t n);

#endif
