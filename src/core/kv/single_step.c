/* Implements the calls of kv.h that need at most one request to the replica: kv_catch_up(),
 * kv_operate() and kv_write(). */
#include "core/kv/kv.h"

#include "core/watch/ranges.h"

static enum kv_step catch_up_begin(struct kv_call *call)
{
    return kv_fresh(call, kv_done_at_applied);
}

void kv_catch_up(struct kv_call *call)
{
    call->resume = catch_up_begin;
}

/* ---- kv_operate() ---- */

enum kv_step kv_operated(struct kv_call *call)
{
    if (call->status != 0) {
        return kv_fail_with(call, KV_REPLICA, call->status);
    }
    call->revision = call->reply->revision;
    return KV_STEP_DONE;
}

static enum kv_step operate_begin(struct kv_call *call)
{
    return kv_submit(call, call->operation, kv_operated);
}

void kv_operate(struct kv_call *call, struct replica_operation *operation)
{
    call->operation = operation;
    call->reply = NULL;
    call->again = NULL;
    call->resume = operate_begin;
}

/* ---- kv_write() ---- */

static enum kv_step write_replied(struct kv_call *call)
{
    struct kv_written *written = &call->written;

    if (call->status == REPLICA_REFUSED) {
        written->guard = call->reply->refused_at - written->first_guard;
        written->present = call->reply->present;
        return kv_fail_with(call, KV_REFUSED, call->status);
    }
    if (call->status == 0 && call->reply->counts != NULL) {
        written->deleted = call->reply->counts[written->first_change];
    }
    return kv_operated(call);
}

static enum kv_step write_begin(struct kv_call *call)
{
    if (call->error != KV_OK) {
        return KV_STEP_DONE;
    }
    return kv_submit(call, call->operation, write_replied);
}

/* Checks GRANTS_RIGHT_WRITE on the keys of a change. A prefix of the maximum key length matches
 * only one key, so deleting it needs the right on that key only. */
static bool change_permit(struct kv_call *call, const struct kv_change *change)
{
    const struct kv_bytes key = change->key, to = change->value;
    unsigned char end[TIERS_LONG_KEY_BYTES_MAX + 1];
    bool is_one = change->type != KV_CHANGE_DELETE_RANGE;

    if (!is_one && key.n == TIERS_LONG_KEY_BYTES_MAX) {
        const size_t end_len = range_prefix_end(key.at, key.n, end);
        is_one = key_compare(end, end_len, to.at, to.n) == 0;
    }
    return kv_permit(call, GRANTS_RIGHT_WRITE,
                     is_one ? grants_scope_key(key.at, key.n)
                            : grants_scope_keys(key.at, key.n, to.at, to.n));
}

void kv_write(struct kv_call *call, const struct kv_write *write, const struct kv_change *changes,
              size_t n)
{
    const size_t first = kv_write_first(&write->origin);
    size_t n_permitted = 0;

    while (n_permitted < n && change_permit(call, &changes[n_permitted])) {
        n_permitted++;
    }
    struct replica_operation *operation = NULL;
    if (n_permitted == n) {
        operation = kv_write_operation(write, changes, n);
    }
    kv_operate(call, operation);
    call->written =
        (struct kv_written){.first_guard = first, .first_change = first + write->n_guards};
    call->resume = write_begin;
}
