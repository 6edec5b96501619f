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

/* As runner_new(), with a new request. The call redirects unless the client wants it forwarded, and reads at
 * the query's level; NULL: at the default one. Returns NULL if the request was answered. */
void *native_call_new(h2o_req_t *req, struct loop *loop, const struct uri_query *query,
                      size_t bytes, runner_done *done);
/* The first thing that `done` does. Adds the headers of a stale read. True: the call has failed, and the
 * request was answered. */
bool native_call_failed(struct runner *runner, bool is_write);
/* Sends 200 with `before`, the blob and `after`, as JSON. Takes over the reference. NULL: out of memory. */
void native_call_answer(struct runner *runner, h2o_iovec_t before, struct blob *blob,
                        h2o_iovec_t after);
/* Answers as GET /key/K does with call->record. A query with a revision needs runner_room_find() first. */
void native_call_answer_key(struct runner *runner, const struct uri_query *query,
                            struct kv_bytes key);

#endif
