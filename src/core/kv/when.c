/* Asks the history for the revision at a time, and judges its answer (cluster/history/instant.h). */
#include "core/kv/when.h"

#include <assert.h>

enum kv_step kv_when_ask(struct kv_call *call, struct when when, kv_resume *replied)
{
    assert(when.kind != WHEN_REVISION);
    struct replica_operation *operation = replica_changes_new("", 0, "", 0, 0, 0);
    if (operation == NULL) {
        return kv_fail_memory(call);
    }
    operation->changes->instant.when = when;
    return kv_submit(call, operation, replied);
}

bool kv_when_take(struct kv_call *call, uint64_t *ret_revision)
{
    if (call->status != 0) {
        call->error = KV_REPLICA;
        call->cause = call->status;
        return false;
    }
    const struct history_instant *instant = &call->reply->changes->instant;
    if (instant->is_future) {
        call->error = KV_FUTURE_TIME;
        return false;
    }
    if (instant->early != instant->late) {
        call->error = instant->early < instant->late ? KV_FORGOTTEN_TIME : KV_AMBIGUOUS_TIME;
        call->oldest = instant->late;
        call->revision = instant->early;
        return false;
    }
    *ret_revision = instant->early;
    return true;
}

static enum kv_step replied(struct kv_call *call)
{
    (void)kv_when_take(call, &call->revision);
    return KV_STEP_DONE;
}

static enum kv_step ask(struct kv_call *call)
{
    const struct when *when = call->context;
    if (when->kind != WHEN_REVISION) {
        return kv_when_ask(call, *when, replied);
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
