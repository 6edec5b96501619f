/* Runs operations of the key-value core (core/kv/kv.h) for the native endpoints, and sends their
 * responses. Runs on the event loop's thread.
 *
 * A call (struct kv_call) is one operation of the key-value core. A runner executes a call for a
 * request, and then invokes a callback. A blob is a reference-counted buffer.
 */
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

/* Creates a struct request for `req`, and returns a zeroed struct of `bytes` bytes that begins with
 * its runner. A call that needs the leader redirects the client, unless the client wants
 * forwarding. It reads at the consistency level in `query`, or at the default level if `query` is
 * NULL. On failure, sends an error response and returns NULL. */
void *native_call_new(h2o_req_t *req, struct loop *loop, const struct uri_query *query,
                      size_t bytes, runner_done *done);
/* If the call has failed, sends its error response and returns true. For a stale read it also adds
 * the headers that tell how old the data is, so a `done` callback uses this function first. */
bool native_call_failed(struct runner *runner, bool is_write);
/* Sends a 200 response whose JSON body is `before`, the blob and `after`. Takes over the reference
 * to the blob. If the blob is NULL, sends an out-of-memory error instead. */
void native_call_answer(struct runner *runner, h2o_iovec_t before, struct blob *blob,
                        h2o_iovec_t after);
/* Answers a HEAD whose values were not read, so that the length of its JSON body is unknown. */
void native_call_answer_headers(struct runner *runner);
/* Sends the key and value that the call has read (call->record) as the response to GET /key/K. If
 * the query asks for a specific revision, the caller must first reserve memory for the response
 * with runner_memory_find(). */
void native_call_answer_key(struct runner *runner, const struct uri_query *query,
                            struct kv_bytes key);

#endif
