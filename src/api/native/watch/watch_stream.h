/* Streams of server-sent events: GET /watch with Accept: text/event-stream. */
#ifndef TIERKV_API_NATIVE_WATCH_WATCH_STREAM_H
#define TIERKV_API_NATIVE_WATCH_WATCH_STREAM_H

#include "front/watch/watching.h"

/* The Content-Type of a stream, which a client asks for in its Accept header. */
#define WATCH_STREAM_TYPE "text/event-stream"
/* Streams the changes after revision `after`; UINT64_MAX means from now on. The stream ends after
 * `wait_ms`. If that is UINT64_MAX, it continues until the client disconnects. `keys` must live as
 * long as the request. With `initial`, `keys` is one range, and the stream begins with its existing
 * keys as put events, in place of `after`. */
void watch_stream_begin(h2o_req_t *req, struct loop *loop, const struct range_set *keys,
                        uint64_t after, uint64_t wait_ms, bool values, bool initial);

#endif
