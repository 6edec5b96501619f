/* Finds out whether an earlier request with the same request id has succeeded. saved_result.h lists
 * the outcomes. */
#include "core/kv/saved_result.h"

/* ---- Before a write, or after a failure on damaged data ---- */

static enum kv_step recall_send(struct kv_call *call);

static enum kv_step recall_end(struct kv_call *call)
{
    kv_resume *then = call->after_recall;

    call->after_recall = NULL;
    return then(call);
}

static enum kv_step recall_replied(struct kv_call *call)
{
    if (call->status == REPLICA_REFUSED) {
        return recall_send(call);
    }
    call->recalled = call->status == 0 ? call->reply->revision : 0;
    if (call->status == 0 && call->after_recall != NULL) {
        return recall_end(call);
    }
    return kv_fail_with(call, KV_REPLICA, call->status == 0 ? REPLICA_FORGOTTEN : call->status);
}

static enum kv_step recall_send(struct kv_call *call)
{
    struct replica_operation *operation = replica_recall_new(0);

    if (operation != NULL) {
        operation->only_repeats = true;
        operation->deletes = true; /* So a full disk does not refuse it */
    }
    return kv_submit(call, operation, recall_replied);
}

enum kv_step kv_saved_result_recall(struct kv_call *call, kv_resume *then)
{
    if (call->request_id.n == 0) {
        return then(call);
    }
    call->after_recall = then;
    return recall_send(call);
}

/* Catches up with the leader first, because this node looks for the saved result in its own state.
 */
static enum kv_step recall_begin(struct kv_call *call)
{
    return kv_confirm(call, recall_send);
}

bool kv_saved_result_look_up(struct kv_call *call)
{
    if (call->error != KV_TIERS || call->cause != TIERS_CORRUPT || call->request_id.n == 0 ||
        call->has_no_result) {
        return false;
    }
    kv_attempt(call, NULL);
    call->error = KV_OK;
    call->conflicts = 0;
    call->resume = recall_begin;
    return true;
}

enum kv_step kv_saved_result_missed(struct kv_call *call)
{
    call->has_no_result = true;
    if (call->after_recall != NULL) {
        return recall_end(call);
    }
    return kv_fail_with(call, KV_TIERS, TIERS_CORRUPT);
}

/* ---- After a failure that retries must meet too ---- */

/* The position at which kv_saved_result_settle() is refused: behind the guards of any write. */
#define GIVEN_UP_AT KV_WRITE_GUARDS_MAX

static enum kv_step settle_replied(struct kv_call *call)
{
    if (call->status == REPLICA_REFUSED) {
        call->written =
            (struct kv_written){.guard = call->reply->refused_at, .present = call->reply->present};
        return kv_fail_with(call, KV_REFUSED, call->status);
    }
    return kv_operated(call);
}

static enum kv_step settle_begin(struct kv_call *call)
{
    return kv_submit(call, replica_recall_new(GIVEN_UP_AT), settle_replied);
}

void kv_saved_result_settle(struct kv_call *call)
{
    call->error = KV_OK;
    call->reply = NULL;
    call->again = NULL;
    call->resume = settle_begin;
}

bool kv_saved_result_is_given_up(const struct kv_call *call, const struct kv_write *write)
{
    return call->error == KV_REFUSED && call->written.guard >= write->n_guards;
}
