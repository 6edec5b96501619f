/* Connects Consul's endpoints to the key-value core: creates and runs a kv_call for a request, and
 * turns its error or result into a response.
 *
 * A kv_call is one operation of the core. A blocking query is Consul's long poll: it waits for a
 * change after the revision ("index") that the client sends.
 */
#include "api/consul/call.h"

#include "api/consul/answer.h"
#include "base/clock.h"
#include "front/http/call_error.h"
#include "front/http/endpoint.h"
#include "front/http/respond.h"
#include "front/http/watcher_listing.h"
#include "front/watch/watching.h"

#include <string.h>

void *consul_call_new(h2o_req_t *req, struct loop *loop, const struct query_read *options,
                      size_t bytes, runner_done *done)
{
    static const enum kv_level levels[] = {[URI_LEVEL_DEFAULT] = KV_LEADER,
                                           [URI_LEVEL_CONSISTENT] = KV_CONFIRMED,
                                           [URI_LEVEL_STALE] = KV_STALE};
    static const struct query_read usual;
    struct runner *runner = endpoint_runner_new(req, loop, bytes, done);

    if (runner == NULL) {
        return NULL;
    }
    options = options != NULL ? options : &usual;
    runner->call.freshness = (struct kv_freshness){
        .level = levels[options->level],
        /* Even a stale read requires that this node has caught up with the leader once. */
        .is_bounded = true,
        .age_ms_max = options->stale_ms_max != 0 ? options->stale_ms_max : UINT64_MAX,
        .hurries = true};
    return runner;
}

/* Runs the call, as a blocking query if the client has sent an index.
 *
 * The option `widens` concerns a query on a prefix that has no keys, such as config/app/. With it,
 * a change in the parent folder (config/) also ends the wait. The Consul client of the Spring
 * framework needs that: it polls its prefixes in turn, and never updates the index of an empty
 * prefix. Consul ends such a query as soon as any key is newer than the index. Here only keys in
 * the parent folder end it, and at most once a second. That limits the wake-ups of clients that do
 * update their index.
 */
void consul_call_run(struct runner *runner, const struct query_read *options, h2o_iovec_t key,
                     bool is_prefix)
{
    if (options->index != 0) {
        watcher_listing_wait(
            runner, WATCHER_REGISTRY_CONSUL, (struct kv_bytes){key.base, key.len}, is_prefix,
            &(struct kv_wait){.after = options->index,
                              .until_ms = clock_now_ms() + options->wait_ms,
                              .doubts_future = true,
                              .reads_at_end = true,
                              .widens = true,
                              .needs_keys = watching_is_outdated(runner->loop, options->index)});
    }
    runner_run(runner);
}

bool consul_call_failed(struct runner *runner)
{
    struct kv_call *call = &runner->call;
    struct request *request = runner->request;

    if (call->error == KV_OK) {
        return false;
    }
    kv_call_answered(call);
    if (call->error == KV_TIERS) {
        answer_tiers_error(request_take(request), runner->loop, call->cause);
    } else if (call->error == KV_REPLICA) {
        /* Consul's clients follow no redirects, so "not the leader" becomes "no leader". */
        respond_replica_error(
            request, call->cause == REPLICA_NOT_LEADER ? REPLICA_NO_LEADER : call->cause, true);
    } else if (call->error == KV_ANSWER_TOO_LARGE) {
        answer_too_large(request_take(request), runner->loop);
    } else if (call->error == KV_FUTURE_REVISION) {
        answer_text(request_take(request), runner->loop, 500,
                    "This node has not reached the index");
    } else {
        call_error_respond(runner, true);
    }
    return true;
}

void consul_call_answer(struct runner *runner, const char *before, struct blob *blob,
                        const char *after)
{
    struct loop *loop = runner->loop;
    h2o_req_t *req = request_take(runner->request);

    kv_call_answered(&runner->call);
    if (blob == NULL) {
        answer_text(req, loop, 500, "out of memory");
    } else {
        answer_blob(req, loop, before, blob, after);
    }
    blob_release(blob);
}
