/* Starts calls of the key-value core for the native endpoints, and turns their results and errors
 * into HTTP responses. */
#include "api/native/call.h"

#include "api/native/keys.h"
#include "api/native/value_answer.h"
#include "front/http/call_error.h"
#include "front/http/endpoint.h"
#include "front/http/forward.h"
#include "front/http/respond.h"

#include <inttypes.h>
#include <stdio.h>

void *native_call_new(h2o_req_t *req, struct loop *loop, const struct uri_query *query,
                      size_t bytes, runner_done *done)
{
    static const struct uri_query usual;
    struct runner *runner = endpoint_runner_new(req, loop, bytes, done);

    if (runner == NULL) {
        return NULL;
    }
    query = query != NULL ? query : &usual;
    runner->call.redirects = !forward_wanted(req, loop);
    runner->call.peeks = query->peek || endpoint_method_is(req, "HEAD");
    runner->call.freshness = native_freshness(query);
    return runner;
}

bool native_call_failed(struct runner *runner, bool is_write)
{
    const struct kv_call *call = &runner->call;
    struct request *request = runner->request;

    /* A stale read reports this node's log index and the age of its state in response headers. Add
     * them only once: a request that had to wait for memory for its response gets here a second
     * time. */
    if (call->stale.index != 0 && !runner->reservation.is_granted) {
        value_answer_add_state(request->req, call->stale.index, call->stale.age_ms);
    }
    switch (call->error) {
    case KV_OK:
        return false;
    case KV_TIERS:
        value_answer_error(request_take(request), runner->loop, call->cause);
        break;
    case KV_FUTURE_REVISION:
        endpoint_refuse(request_take(request), runner->loop, 400, "future_revision",
                        "the store is at revision %" PRIu64, call->revision);
        break;
    case KV_FUTURE_TIME:
        respond_error(request_take(request), runner->loop, 400, "future_time",
                      "the cluster's clock has not reached that time: check the time and its zone",
                      RESPOND_OUTCOME_NOT_APPLIED);
        break;
    case KV_FORGOTTEN_TIME:
        value_answer_compacted(request_take(request), runner->loop, call->oldest + 1,
                               "the history does not cover that time: name a later one, or "
                               "revision %" PRIu64 ", the first that it knows afterwards",
                               call->oldest);
        break;
    case KV_AMBIGUOUS_TIME:
        endpoint_refuse(request_take(request), runner->loop, 409, "ambiguous_time",
                        "the cluster's clock was set back, so that time may mean revision %" PRIu64
                        " or %" PRIu64 ": name a revision instead",
                        call->oldest, call->revision);
        break;
    case KV_AMBIGUOUS_AGE:
        endpoint_refuse(request_take(request), runner->loop, 409, "ambiguous_time",
                        "the cluster's clock was set %" PRIu64
                        "s ago: name a shorter age, or a revision",
                        call->oldest / 1000);
        break;
    case KV_COMPACTED:
        if (call->cause != 0) {
            respond_replica_error(request, call->cause, false);
            break;
        }
        value_answer_compacted(request_take(request), runner->loop, call->oldest,
                               "this version is erased or too old. Other old versions may remain, "
                               "and the history has all from revision %" PRIu64 " on",
                               call->oldest);
        break;
    default:
        call_error_respond(runner, is_write);
    }
    return true;
}

void native_call_answer(struct runner *runner, h2o_iovec_t before, struct blob *blob,
                        h2o_iovec_t after)
{
    struct loop *loop = runner->loop;
    h2o_req_t *req = request_take(runner->request);

    kv_call_answered(&runner->call);
    if (blob == NULL) {
        respond_unavailable(req, loop, "out_of_memory", "out of memory", RESPOND_OUTCOME_UNKNOWN);
        return;
    }
    endpoint_send_blob(req, loop, before, blob, after);
    blob_release(blob);
}

void native_call_answer_headers(struct runner *runner)
{
    h2o_req_t *req = request_take(runner->request);

    kv_call_answered(&runner->call);
    endpoint_send(req, runner->loop, 200, ENDPOINT_JSON, NULL, SIZE_MAX);
}

void native_call_answer_key(struct runner *runner, const struct uri_query *query,
                            struct kv_bytes key)
{
    const struct tiers_record *record = runner->call.record;
    struct reservation *reservation = query->revision != 0 ? &runner->reservation : NULL;
    h2o_req_t *req = request_take(runner->request);

    runner->call.record = NULL;
    value_answer(
        req, runner->loop,
        &(struct value_asked){*query, endpoint_method_is(req, "HEAD"), key.at, key.n, reservation},
        record != NULL ? 0 : TIERS_NOT_FOUND, record);
}
