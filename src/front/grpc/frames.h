/* Between libnghttp2 and the calls: its callbacks, and the answers that it sends. Runs on the loop's thread. */
#ifndef TIERKV_FRONT_GRPC_FRAMES_H
#define TIERKV_FRONT_GRPC_FRAMES_H

#include "front/grpc/stream.h"

/* NULL: out of memory */
nghttp2_session_callbacks *frames_callbacks_new(void);
/* Gives nghttp2 what is new in the answer of a stream. */
void frames_answer(struct grpc_stream *stream);
/* Begins the response of a stream that is no call. The fields are copied. */
void frames_answer_with(struct grpc_stream *stream, const nghttp2_nv *fields, size_t n);

#endif
