/* An atomic read-modify-write of one key. Each attempt reads the key, edits the value, and sends a
 * command with these parts (a guard is a condition that the state machine checks):
 *
 *   the caller's guards | a guard that the key is unchanged | the put, or guards for a failure
 *
 * If the key has changed, a new attempt begins. The state machine saves the first result of each
 * request id, even a refusal. So each attempt has its own id, derived from the request's id and the
 * number of conflicts. A retried request, on any node, gets the same saved conflicts and then the
 * saved final result. An id is used only after all earlier ones were refused, so at most one
 * attempt succeeds.
 *
 * Even an attempt that cannot edit the value sends a command, because an earlier request with this
 * id may have succeeded while the value could still be edited. The outcome with the number N is
 * encoded as N guards, of which the last is always false. The position of the failed guard then
 * gives a retry the same outcome.
 */
#include "core/kv/update.h"

#define ORIGIN_OPS_MAX 2
#define UPDATE_OPS_MAX (ORIGIN_OPS_MAX + KV_WRITE_GUARDS_MAX + 1 + KV_UPDATE_TOO_LARGE)

static enum kv_step update_attempt(struct kv_call *call);

/* Decodes the outcome from the position of the failed guard, or starts another attempt after a
 * conflict. */
static enum kv_step update_replied(struct kv_call *call)
{
    struct kv_update *update = call->context;
    const size_t first = kv_write_first(&update->write.origin);
    const size_t unchanged = first + update->write.n_guards;

    if (call->status != 0 && call->status != REPLICA_REFUSED) {
        return kv_fail_with(call, KV_REPLICA, call->status);
    }
    const size_t at = call->reply->refused_at;
    call->revision = call->reply->revision;
    if (call->status == 0) {
        update->outcome = KV_UPDATE_DONE;
        call->contender = 0;
    } else if (at == unchanged) {
        call->conflicts++;
        return kv_go(call, update_attempt, KV_STEP_AGAIN);
    } else if (at > unchanged && at - unchanged < KV_UPDATE_GUARDED) {
        update->outcome = (enum kv_update_outcome)(at - unchanged);
    } else {
        update->outcome = KV_UPDATE_GUARDED;
        update->guard = at - first;
        update->present = call->reply->present;
    }
    return KV_STEP_DONE;
}

static struct command_op revision_guard(const struct kv_row *row, enum kv_compare_result result)
{
    return write_guard(&(struct kv_guard){row->key, KV_COMPARE_MOD, result, row->mod_revision});
}

/* Builds the command of one attempt. `row` has the key's metadata as it was read, and the new
 * value. */
static struct replica_operation *update_operation(const struct kv_update *update,
                                                  const struct kv_row *row,
                                                  enum kv_update_outcome outcome)
{
    struct command_op ops[UPDATE_OPS_MAX];
    size_t n = kv_write_first(&update->write.origin);

    write_origin(&update->write.origin, ops);
    for (size_t i = 0; i < update->write.n_guards; i++) {
        ops[n++] = write_guard(&update->write.guards[i]);
    }
    ops[n++] = revision_guard(row, KV_EQUAL);
    for (unsigned i = 1; i <= outcome; i++) {
        ops[n++] = revision_guard(row, i < outcome ? KV_EQUAL : KV_NOT_EQUAL);
    }
    if (outcome == KV_UPDATE_DONE) {
        ops[n++] = write_change(&(struct kv_change){.key = row->key,
                                                    .value = row->value,
                                                    .keeps_expiry = true,
                                                    /* The rules for the key's prefix check the
                                                     * flags, so pass the old flags explicitly. */
                                                    .flags = row->flags,
                                                    .keeps_lease = true});
    }
    struct replica_operation *operation = replica_command_new(COMMAND_TXN, ops, n);
    if (operation != NULL) {
        operation->is_dry = update->is_dry;
    }
    return operation;
}

static enum kv_step update_fetch(struct kv_call *call, bool values);

/* Whether the update has a guard on the key's revision that `row` fails. */
static bool is_ruled_out(const struct kv_update *update, const struct kv_row *row)
{
    for (size_t i = 0; i < update->write.n_guards; i++) {
        const struct kv_guard *guard = &update->write.guards[i];
        if (guard->target == KV_COMPARE_MOD && guard->result == KV_EQUAL &&
            guard->number != row->mod_revision && kv_bytes_compare(guard->key, row->key) == 0) {
            return true;
        }
    }
    return false;
}

static enum kv_step update_fetched(struct kv_call *call)
{
    const struct kv_update *update = call->context;
    enum kv_update_outcome outcome = KV_UPDATE_ABSENT;
    struct kv_row row = {.key = update->key};

    if (call->fetch.is_lost) {
        return fetch_lost(call, update_attempt);
    }
    if (kv_grants_changed(call)) {
        return kv_go(call, update_attempt, KV_STEP_AGAIN);
    }
    if (call->fetch.rows.n > 0) {
        row = call->fetch.rows.rows[0];
    }
    /* The command of an update that is ruled out changes nothing, and reports the failed guard. */
    if (call->fetch.rows.n > 0 && !is_ruled_out(update, &row)) {
        if (!call->fetch.values) {
            return update_fetch(call, true);
        }
        outcome = update->edit(call, &row.value);
    }
    if (outcome == KV_UPDATE_DONE && row.value.at == NULL) {
        return kv_fail_memory(call);
    }
    return kv_submit(call, update_operation(update, &row, outcome), update_replied);
}

static enum kv_step update_attempt(struct kv_call *call)
{
    const struct kv_update *update = call->context;
    const struct grants_scope scope = grants_scope_key(update->key.at, update->key.n);

    kv_attempt(call, update_attempt);
    (void)kv_grants_changed(call);
    if (!kv_permit(call, GRANTS_RIGHT_WRITE, scope) || !kv_permit(call, GRANTS_RIGHT_READ, scope)) {
        return KV_STEP_DONE;
    }
    return update_fetch(call, update->write.n_guards == 0);
}

static enum kv_step update_fetch(struct kv_call *call, bool values)
{
    const struct kv_update *update = call->context;

    call->fetch = (struct fetch){.values = values,
                                 .peeks = true,
                                 .keep = SIZE_MAX,
                                 .bytes_max = SIZE_MAX,
                                 .then = update_fetched};
    if (!span_make(&call->work, update->key, (struct kv_bytes){0}, &call->fetch.span)) {
        return kv_fail_memory(call);
    }
    return fetch_begin(call);
}

void kv_update(struct kv_call *call, struct kv_update *update)
{
    call->context = update;
    call->conflicts = 0;
    call->resume = update_attempt;
}
