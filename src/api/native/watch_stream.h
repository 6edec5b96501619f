/* Streams of server-sent events: GET /watch with Accept: text/event-stream. */
#ifndef TIERKV_API_NATIVE_WATCH_STREAM_H
#define TIERKV_API_NATIVE_WATCH_STREAM_H

#include "front/loop/watching.h"

bool stream_is_wanted(const h2o_req_t *req);
/* Sends the changes after that revision (UINT64_MAX: from now on). wait_ms UINT64_MAX: the stream goes
 * on until the client leaves. */
void stream_watch(h2o_req_t *req, struct loop *loop, const struct range_keys *keys, uint64_t after,
                  uint64_t wait_ms, bool values);
/* The same, but begins with what there is. */
void stream_watch_state(h2o_req_t *req, struct loop *loop, const struct range_keys *keys,
                        uint64_t wait_ms, bool values);
/* Answers HEAD. */
void stream_head(h2o_req_t *req, struct loop *loop);

#endif
