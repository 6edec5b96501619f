/* Turns the error of a failed key-value call (struct kv_call) into an HTTP status, an error code
 * and a message. */
#include "front/http/call_error.h"

#include "front/http/respond.h"
#include "front/http/waiter.h"
#include "front/loop/caller.h"

#include <stdio.h>

void call_error_respond(struct runner *runner, bool is_write)
{
    const struct kv_call *call = &runner->call;
    struct loop *loop = runner->loop;
    char message[GRANTS_NAME_BYTES_MAX + 256];

    kv_call_answered(&runner->call);
    if (call->error == KV_REPLICA || call->error == KV_REFUSED) {
        respond_replica_error(runner->request, call->cause, is_write);
        return;
    }
    h2o_req_t *req = request_take(runner->request);
    if (call->error == KV_DENIED && call->wants_secret) {
        snprintf(message, sizeof(message),
                 "%s lacks the right admin, which earlier values of a secret key need",
                 call->identity->name);
        respond_error_with(req, loop, 403, "forbidden", message, RESPOND_OUTCOME_NOT_APPLIED,
                           RESPOND_FIELD("reason", "secret"));
        return;
    }
    switch (call->error) {
    case KV_UNKNOWN_CALLER:
    case KV_DENIED:
        caller_refuse(req, loop,
                      call->error == KV_DENIED ? GRANTS_VERDICT_DENIED : GRANTS_VERDICT_UNKNOWN,
                      call->rights_lacked);
        break;
    case KV_LEASE_DENIED:
        snprintf(message, sizeof(message),
                 "%s lacks the right write for this lease or session: it is another user's, it has "
                 "keys that the caller may not write, or its maker may not write the new key",
                 call->identity->name);
        respond_error(req, loop, 403, "forbidden", message, RESPOND_OUTCOME_NOT_APPLIED);
        break;
    case KV_TOO_MANY_WAITERS:
        waiter_refuse_crowded(req, loop);
        break;
    case KV_UNCERTAIN:
        respond_unavailable(req, loop, "unavailable",
                            "the changes were made, but their results cannot be told",
                            RESPOND_OUTCOME_UNKNOWN);
        break;
    case KV_NO_ROOM:
        snprintf(
            message, sizeof(message),
            "the answer needs more than the %zu MiB that this node has for one request: ask for "
            "less, or raise memory_bytes or buffers_bytes_max",
            budget_request_max(loop->server->budget) >> 20);
        respond_error(req, loop, 413, "too_large", message, RESPOND_OUTCOME_NOT_APPLIED);
        break;
    default:
        respond_error(req, loop, 413, "too_large", "the request or its answer is too large",
                      RESPOND_OUTCOME_NOT_APPLIED);
    }
}
