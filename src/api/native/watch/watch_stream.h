/* Streams of server-sent events: GET /watch with Accept: text/event-stream. */
#ifndef TIERKV_API_NATIVE_WATCH_WATCH_STREAM_H
#define TIERKV_API_NATIVE_WATCH_WATCH_STREAM_H

#include "front/watch/watching.h"

bool watch_stream_is_wanted(const h2o_req_t *req);
/* Streams the changes after revision `after`; UINT64_MAX means from now on. The stream ends after
 * `wait_ms`. If that is UINT64_MAX, it continues until the client disconnects. `keys` must live as long as the request. */
void watch_stream_begin(h2o_req_t *req, struct loop *loop, const struct range_set *keys,
                        uint64_t after, uint64_t wait_ms, bool values);
/* Like watch_stream_begin(), but for one range, and first sends its existing keys as put events. */
void watch_stream_begin_with_state(h2o_req_t *req, struct loop *loop, const struct range_keys *keys,
                                   uint64_t wait_ms, bool values);
/* Answers a HEAD request with the headers that a stream would have. */
void watch_stream_head(h2o_req_t *req, struct loop *loop);

#endif
