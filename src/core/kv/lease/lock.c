/* Acquires and releases the locks of the native API. To acquire a lock:
 *
 * - Check that the key does not hold ordinary data.
 * - Create a lease, unless the client has named one.
 * - Write the key with that lease as its holder. A condition in the write protects data that was
 *   stored since the check. If another lease holds the lock, the leader queues the write
 *   (replica/write/locks.h).
 * - Read the key to get the fencing token.
 *
 * On failure, a lease that was created here is revoked through call->farewell. This also releases
 * the lock of a client that has disconnected. A request with a request id will be retried and needs
 * the same lease, so its lease is revoked only after a refusal. If the client has lost its
 * permission while it waited, the lock is released, and the client gets no token.
 */
#include "core/kv/lease/lock.h"

#include "core/kv/lease/lease.h"

static bool permit(struct kv_call *call)
{
    const struct kv_lock *lock = call->context;

    return kv_permit(call, GRANTS_RIGHT_LOCK, grants_scope_key(lock->key.at, lock->key.n));
}

static enum kv_step end(struct kv_call *call, enum kv_lock_outcome outcome)
{
    struct kv_lock *lock = call->context;

    lock->outcome = outcome;
    return KV_STEP_DONE;
}

static void farewell_set(struct kv_call *call, struct replica_operation *operation)
{
    replica_operation_free(call->farewell);
    call->farewell = operation;
}

/* Builds a write that deletes the lock's key if lock->lease holds it. */
static struct replica_operation *release_new(const struct kv_lock *lock)
{
    return kv_write_operation(
        &(struct kv_write){.guards = {{lock->key, KV_COMPARE_HOLDER, KV_EQUAL, lock->lease}},
                           .n_guards = 1},
        &(struct kv_change){.type = KV_CHANGE_DELETE, .key = lock->key}, 1);
}

/* ---- Acquiring ---- */

/* Returns whether the record is ordinary data and not a lock. A lock's key is deleted when its
 * holder's lease ends. A key that a Consul session holds, or once held, outlives the holder, so it
 * counts as data. */
static bool is_data(const struct tiers_record *record)
{
    if (record == NULL) {
        return false;
    }
    const struct tiers_claims claims = row_of_record(record).claims;
    return claims.holder == 0 || claims.holder != claims.lease;
}

/* Reads the lock's key into call->record, at revision `at` (0 for the current one), and continues
 * with `then`. */
static enum kv_step key_read(struct kv_call *call, uint64_t at, kv_resume *then)
{
    const struct kv_lock *lock = call->context;

    kv_attempt(call, NULL);
    call->fetch = (struct fetch){.at = at, .values = true, .avoids_value = true, .peeks = true};
    if (!span_make(&call->arena, lock->key, (struct kv_bytes){0}, &call->fetch.span)) {
        return kv_fail_memory(call);
    }
    return fetch_key(call, then);
}

/* Derives the outcome and the fencing token from the key as it was read after the write. */
static enum kv_step outcome_found(struct kv_call *call)
{
    struct kv_lock *lock = call->context;
    const struct tiers_claims claims =
        call->record != NULL ? row_of_record(call->record).claims : (struct tiers_claims){0};

    if (call->fetch.is_lost) {
        /* The history lacks that revision. Read the current version, because the lease may still
         * hold the lock. */
        return key_read(call, 0, outcome_found);
    }
    if (!lock->is_repeated && (is_data(call->record) || claims.holder != lock->lease)) {
        return end(call, is_data(call->record) ? KV_LOCK_DATA : KV_LOCK_OTHER);
    }
    /* If the version that took the lock is gone, use the write's revision as the token. That
     * revision equals the real token unless the lease already held the lock before the write. */
    const bool is_same =
        claims.holder == lock->lease && (!lock->is_repeated || claims.lock_token <= call->revision);
    lock->token = is_same ? claims.lock_token : call->revision;
    farewell_set(call, NULL);
    return end(call, KV_LOCK_DONE);
}

/* Handles the result of the locking write. Checks the caller's right again, arranges the clean-up
 * after a failure, and then reads the key to learn the outcome. */
static enum kv_step lock_replied(struct kv_call *call)
{
    struct kv_lock *lock = call->context;
    /* If this call creates the lease itself and has a request id, treat REPLICA_NO_LEASE as "lock
     * not acquired" too. It means that an earlier request with the same id did not get the lock,
     * and revoked the lease. */
    const bool is_refused =
        call->status == REPLICA_REFUSED ||
        (call->status == REPLICA_NO_LEASE && lock->is_made && call->request_id.n > 0);
    const bool is_permitted = !lock->is_dismissed && permit(call);

    if (lock->is_made && (!is_permitted || is_refused)) {
        farewell_set(call, replica_lease_end_new(lock->lease));
    } else if (!is_permitted) {
        farewell_set(call, release_new(lock));
    }
    if (!is_permitted) {
        return KV_STEP_DONE;
    }
    if (call->status != 0 && !is_refused) {
        return kv_fail_with(call, KV_REPLICA, call->status);
    }
    if (call->status == REPLICA_REFUSED && lock->wait_ms == 0 && call->reply->refused_at == 0) {
        /* The write's condition has failed: the key held ordinary data. This may be the saved
         * result of an earlier request with the same id. */
        return end(call, KV_LOCK_DATA);
    }
    call->revision = call->reply->revision;
    lock->is_repeated = call->status == 0 && (call->reply->marks & COMMAND_REPEATED) != 0;
    return key_read(call, lock->is_repeated ? call->revision : 0, outcome_found);
}

static enum kv_step lock_send(struct kv_call *call)
{
    const struct kv_lock *lock = call->context;
    struct replica_operation *operation = kv_write_operation(
        &(struct kv_write){.guards = {{lock->key, KV_COMPARE_IS_DATA, KV_EQUAL, 0}}, .n_guards = 1},
        &(struct kv_change){.type = KV_CHANGE_LOCK,
                            .key = lock->key,
                            .value = lock->value,
                            .lease = lock->lease,
                            .ends_with_holder = true},
        1);

    if (operation != NULL) {
        operation->wait_ms = lock->wait_ms;
        operation->waited_ms = lock->waited_ms;
    }
    return kv_submit(call, operation, lock_replied);
}

static enum kv_step look(struct kv_call *call);

/* Refuses a key that holds data. Otherwise creates a lease or checks access to the client's lease,
 * and continues with lock_send(). */
static enum kv_step looked(struct kv_call *call)
{
    struct kv_lock *lock = call->context;
    const bool has_id = call->request_id.n > 0;

    if (is_data(call->record) && !has_id) {
        /* The key holds ordinary data. Refuse the request now only if it has no request id. With an
         * id, it may be the retry of a request that got the lock before the data was written. */
        if (call->is_confirmed) {
            return end(call, KV_LOCK_DATA);
        }
        return kv_confirm(call, look);
    }
    lock->is_made = lock->lease == 0;
    if (lock->is_made) {
        lock->lease = lease_id_choose(call);
        if (has_id) {
            farewell_set(call, NULL);
        } else {
            farewell_set(call, replica_lease_end_new(lock->lease));
        }
        kv_lease_grant(
            call,
            &(struct kv_grant){.id = lock->lease, .ttl_ms = lock->ttl_ms, .kind = LEASE_KIND_LOCK});
    } else {
        kv_lease_permit(call, (struct kv_lease_use){.lease = lock->lease, .key = lock->key});
    }
    call->then = lock_send;
    return KV_STEP_AGAIN;
}

static enum kv_step look(struct kv_call *call)
{
    if (!permit(call)) {
        return KV_STEP_DONE;
    }
    return key_read(call, 0, looked);
}

static enum kv_step lock_begin(struct kv_call *call)
{
    if (!permit(call)) {
        return KV_STEP_DONE;
    }
    return kv_fresh(call, look);
}

void kv_lock(struct kv_call *call, struct kv_lock *lock)
{
    call->context = lock;
    call->resume = lock_begin;
}

enum grants_verdict kv_lock_check_waiter(struct kv_call *call)
{
    struct kv_lock *lock = call->context;

    if (call->resume != lock_replied || lock->wait_ms == 0 || !lock->is_made ||
        lock->is_dismissed) {
        return GRANTS_VERDICT_ALLOWED;
    }
    const enum grants_verdict verdict =
        call->host->check(call, GRANTS_RIGHT_LOCK, grants_scope_key(lock->key.at, lock->key.n));
    lock->is_dismissed = verdict != GRANTS_VERDICT_ALLOWED;
    if (lock->is_dismissed) {
        farewell_set(call, replica_lease_end_new(lock->lease));
    }
    return verdict;
}

/* ---- Releasing ---- */

static enum kv_step released(struct kv_call *call)
{
    const struct kv_lock *lock = call->context;

    if (call->status == REPLICA_REFUSED) {
        return end(call, KV_LOCK_OTHER);
    }
    if (call->status != 0) {
        return kv_fail_with(call, KV_REPLICA, call->status);
    }
    call->revision = call->reply->revision;
    if (lock->is_made) {
        farewell_set(call, replica_lease_end_new(lock->lease));
    } else {
        farewell_set(call, NULL);
    }
    return end(call, KV_LOCK_DONE);
}

static enum kv_step release_send(struct kv_call *call)
{
    return kv_submit(call, release_new(call->context), released);
}

/* Releases the lock but keeps its lease, because the caller may not delete the lease's other keys.
 */
static enum kv_step release_and_keep_lease(struct kv_call *call)
{
    struct kv_lock *lock = call->context;

    lock->is_made = false;
    return release_send(call);
}

static enum kv_step kind_found(struct kv_call *call)
{
    static const struct kv_bytes kind = {LEASE_KIND_LOCK, sizeof(LEASE_KIND_LOCK) - 1};
    struct kv_lock *lock = call->context;

    lock->is_made = call->lease.exists && kv_bytes_compare(call->lease.kind, kind) == 0;
    call->leasing->one =
        (struct kv_lease_use){.lease = lock->lease, .denied = release_and_keep_lease};
    return lease_permit(call, &call->leasing->one, lock->is_made, release_send);
}

static enum kv_step unlock_begin(struct kv_call *call)
{
    const struct kv_lock *lock = call->context;

    if (!permit(call)) {
        return KV_STEP_DONE;
    }
    kv_lease_find(call, lock->lease);
    call->then = kind_found;
    return KV_STEP_AGAIN;
}

void kv_unlock(struct kv_call *call, struct kv_lock *lock)
{
    call->context = lock;
    call->resume = unlock_begin;
}
