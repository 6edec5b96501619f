/* Serves the long poll GET /key/K?after=N&wait=30s with kv_wait(). Runs on the loop's thread. */
#include "api/native/watch/key_wait.h"

#include "api/native/call.h"
#include "api/native/value_answer.h"
#include "base/clock.h"
#include "front/http/preferences.h"
#include "front/http/respond.h"
#include "front/http/watcher_listing.h"

/* The state of one long poll. It is allocated in the request's memory pool. */
struct key_wait {
    struct runner runner;
    struct uri_query query;
    struct kv_bytes key;
};

static bool needs_value(struct kv_call *call, uint64_t revision)
{
    return !call->is_over && value_answer_needs_value(runner_of(call)->request->req, revision);
}

static void done(struct runner *runner)
{
    const struct key_wait *wait = container_of(runner, struct key_wait, runner);
    const struct kv_call *call = &runner->call;

    if (native_call_failed(runner, false)) {
        return;
    }
    if (call->is_over) {
        h2o_req_t *req = request_take(runner->request);
        value_answer_add_etag(req, wait->query.after);
        respond_begin(req, runner->loop, 304);
        respond_body(req, NULL, 0, true);
        return;
    }
    if (call->record == NULL) {
        /* Add an ETag to the 404 for an absent key, so that the client's next poll can wait until
         * the key exists again. */
        value_answer_add_etag(runner->request->req, call->revision);
    }
    native_call_answer_key(runner, &wait->query, wait->key);
}

void key_wait_endpoint(h2o_req_t *req, struct loop *loop, const struct uri_query *query,
                       struct kv_bytes key)
{
    if (!query->has_after && h2o_find_header(&req->headers, H2O_TOKEN_IF_NONE_MATCH, -1) == -1) {
        respond_error(req, loop, 400, "invalid_query",
                      "wait needs after=REVISION or If-None-Match; after=0 waits until the key "
                      "exists",
                      RESPOND_OUTCOME_NONE);
        return;
    }
    struct key_wait *wait = native_call_new(req, loop, query, RUNNER_OWNER_BYTES(wait), done);
    if (wait == NULL) {
        return;
    }
    wait->query = *query;
    wait->query.after = query->has_after ? query->after : preferences_newest(req);
    wait->key = key;
    kv_get_if_needed(&wait->runner.call, key, 0, needs_value);
    watcher_listing_wait(
        &wait->runner, WATCHER_REGISTRY_NATIVE, key, false,
        &(struct kv_wait){.after = wait->query.after, .until_ms = clock_now_ms() + query->wait_ms});
    runner_run(&wait->runner);
}
