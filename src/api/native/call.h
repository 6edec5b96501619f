/* Calls of the core (kv/kv.h) for the native endpoints. Runs on the loop's thread. */
#ifndef TIERKV_API_NATIVE_CALL_H
#define TIERKV_API_NATIVE_CALL_H

#include "front/http/uri.h"
#include "front/loop/runner.h"

static inline struct kv_freshness native_freshness(const struct uri_query *query)
{
    return (struct kv_freshness){.level = query->level == URI_LEVEL_DEFAULT ? KV_LEADER
                                          : query->level == URI_LEVEL_STALE ? KV_STALE
                                                                            : KV_CONFIRMED,
                                 .is_bounded = query->stale_bounded,
                                 .age_ms_max = query->stale_ms_max,
                                 .confirms_future = true};
}

/* Creates a waiting request and its runner, which is the start of a zeroed struct of `bytes` bytes:
 * see runner_new(). The call redirects to the leader, unless the client wants forwarding. It reads
 * at the query's level, or at the default level if `query` is NULL. On failure, sends an error
 * response and returns NULL. */
void *native_call_new(h2o_req_t *req, struct loop *loop, const struct uri_query *query,
                      size_t bytes, runner_done *done);
/* If the call has failed, sends its error response and returns true. Also adds the headers of a
 * stale read, so a `done` callback calls this first. */
bool native_call_failed(struct runner *runner, bool is_write);
/* Sends a 200 response whose JSON body is `before`, the blob and `after`. Takes over the reference
 * to the blob. If the blob is NULL, sends an out-of-memory error instead. */
void native_call_answer(struct runner *runner, h2o_iovec_t before, struct blob *blob,
                        h2o_iovec_t after);
/* Sends call->record as the response to GET /key/K. If the query has a revision, call
 * runner_room_find() first. */
void native_call_answer_key(struct runner *runner, const struct uri_query *query,
                            struct kv_bytes key);

#endif
