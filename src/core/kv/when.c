/* Asks the history for the revision at a time, and judges its answer (history/query/instant.h). */
#include "core/kv/when.h"

static enum kv_step replied(struct kv_call *call)
{
    const struct when *when = call->context;

    if (call->status != 0) {
        return kv_fail_with(call, KV_REPLICA, call->status);
    }
    const struct history_instant *instant = &call->reply->changes->instant;
    if (instant->is_future) {
        return kv_fail(call, KV_FUTURE_TIME);
    }
    if (instant->stepped_ago_ms != 0) {
        call->oldest = instant->stepped_ago_ms;
        return kv_fail(call, KV_AMBIGUOUS_AGE);
    }
    call->revision = instant->early;
    /* If the clock has shown the time twice, an age means the second. */
    if (instant->early == instant->late ||
        (instant->early > instant->late && when->kind == WHEN_AGE)) {
        return KV_STEP_DONE;
    }
    call->oldest = instant->late;
    return kv_fail(call, instant->early < instant->late ? KV_FORGOTTEN_TIME : KV_AMBIGUOUS_TIME);
}

static enum kv_step ask(struct kv_call *call)
{
    const struct when *when = call->context;
    if (when->kind != WHEN_REVISION) {
        struct replica_operation *operation = replica_changes_new("", 0, "", 0, 0, 0);
        if (operation != NULL) {
            operation->changes->kind = HISTORY_INSTANT;
            operation->changes->instant.when = *when;
        }
        return kv_submit(call, operation, replied);
    }
    call->revision = kv_applied(call);
    if (when->value > call->revision) {
        return kv_fail(call, KV_FUTURE_REVISION);
    }
    call->revision = when->value;
    return KV_STEP_DONE;
}

static enum kv_step begin(struct kv_call *call)
{
    return kv_fresh(call, ask);
}

void kv_when(struct kv_call *call, struct when *when)
{
    call->context = when;
    call->resume = begin;
}
