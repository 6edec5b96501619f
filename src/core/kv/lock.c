/* See lock.h.
 *
 * Taking a lock: look whether the key holds data; make a lease, unless the client has one; write the key with the
 * lease as its holder; look up the token. If another lease holds the lock, the leader lets the write wait
 * (replica/write/locks.h). A guard keeps the write from data that has come since the look.
 *
 * Failure: a lease that was made here ends again. That also takes back the lock of a client that has gone away.
 * But a request with an id will be repeated, and needs the same lease: only a refusal ends that one. A client whose
 * right has ended while it waited gives the lock back, and gets no token. */
#include "core/kv/lock.h"

#include "core/kv/lease.h"

static bool permit(struct kv_call *call)
{
    const struct kv_lock *lock = call->context;

    return kv_permit(call, RIGHT_LOCK, scope_key(lock->key.at, lock->key.n));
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

/* Deletes the key if the lease holds it. */
static struct replica_operation *release_new(const struct kv_lock *lock)
{
    return kv_write_operation(
        &(struct kv_write){.guards = {{lock->key, KV_COMPARE_HOLDER, KV_EQUAL, lock->lease}},
                           .n_guards = 1},
        &(struct kv_change){.type = KV_CHANGE_DELETE, .key = lock->key}, 1);
}

/* ---- Taking ---- */

/* A lock ends with its holder. A key that a session of Consul holds, or once held, does not. */
static bool is_data(const struct tiers_record *record)
{
    if (record == NULL) {
        return false;
    }
    const struct tiers_claims claims = row_of_record(record).claims;
    return claims.holder == 0 || claims.holder != claims.lease;
}

/* -> call->record, at that revision; 0: now. */
static enum kv_step key_read(struct kv_call *call, uint64_t at, kv_resume *then)
{
    const struct kv_lock *lock = call->context;

    kv_attempt(call, NULL);
    call->fetch = (struct fetch){.at = at, .avoids_value = true, .peeks = true};
    return span_make(&call->arena, lock->key, (struct kv_bytes){0}, &call->fetch.span)
               ? fetch_key(call, then)
               : kv_fail_memory(call);
}

static enum kv_step outcome_found(struct kv_call *call)
{
    struct kv_lock *lock = call->context;
    const struct tiers_claims claims =
        call->record != NULL ? row_of_record(call->record).claims : (struct tiers_claims){0};

    if (call->fetch.is_lost) { /* The lease may still hold it */
        return key_read(call, 0, outcome_found);
    }
    if (!lock->is_repeated && (is_data(call->record) || claims.holder != lock->lease)) {
        return end(call, is_data(call->record) ? KV_LOCK_DATA : KV_LOCK_OTHER);
    }
    /* Without the version, the revision will do: it is the token, unless the lease had the lock before. */
    const bool is_same =
        claims.holder == lock->lease && (!lock->is_repeated || claims.lock_token <= call->revision);
    lock->token = is_same ? claims.lock_token : call->revision;
    farewell_set(call, NULL);
    return end(call, KV_LOCK_DONE);
}

static enum kv_step lock_replied(struct kv_call *call)
{
    struct kv_lock *lock = call->context;
    /* The refusal of an earlier request with this id has ended its lease. */
    const bool is_refused =
        call->status == REPLICA_REFUSED ||
        (call->status == REPLICA_NO_LEASE && lock->is_made && call->request_id.n > 0);
    const bool is_permitted = permit(call);

    if (!is_permitted || (is_refused && lock->is_made)) {
        farewell_set(call, lock->is_made ? replica_lease_end_new(lock->lease) : release_new(lock));
    }
    if (!is_permitted) {
        return KV_STEP_DONE;
    }
    if (call->status != 0 && !is_refused) {
        return kv_fail_with(call, KV_REPLICA, call->status);
    }
    if (call->status == REPLICA_REFUSED && lock->wait_ms == 0 && call->reply->refused_at == 0) {
        return end(call, KV_LOCK_DATA); /* By the guard, perhaps that of an earlier request */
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

static enum kv_step looked(struct kv_call *call)
{
    struct kv_lock *lock = call->context;
    const bool has_id = call->request_id.n > 0;

    if (is_data(call->record) && !has_id) { /* A repetition may have had the lock before */
        return call->is_confirmed ? end(call, KV_LOCK_DATA) : kv_confirm(call, look);
    }
    lock->is_made = lock->lease == 0;
    if (lock->is_made) {
        lock->lease = lease_id_choose(call);
        farewell_set(call, has_id ? NULL : replica_lease_end_new(lock->lease));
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
    return permit(call) ? key_read(call, 0, looked) : KV_STEP_DONE;
}

static enum kv_step lock_begin(struct kv_call *call)
{
    return permit(call) ? kv_fresh(call, look) : KV_STEP_DONE;
}

void kv_lock(struct kv_call *call, struct kv_lock *lock)
{
    call->context = lock;
    call->resume = lock_begin;
}

/* ---- Giving back ---- */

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
    farewell_set(call, lock->is_made ? replica_lease_end_new(lock->lease) : NULL);
    return end(call, KV_LOCK_DONE);
}

static enum kv_step release_send(struct kv_call *call)
{
    return kv_submit(call, release_new(call->context), released);
}

/* The caller may not end the lease's other keys. */
static enum kv_step lease_spare(struct kv_call *call)
{
    struct kv_lock *lock = call->context;

    lock->is_made = false;
    return release_send(call);
}

static enum kv_step kind_found(struct kv_call *call)
{
    static const struct kv_bytes kind = {LEASE_KIND_LOCK, sizeof(LEASE_KIND_LOCK) - 1};
    struct kv_lock *lock = call->context;

    lock->is_made = call->lease.exists && bytes_compare(call->lease.kind, kind) == 0;
    call->leasing->one = (struct kv_lease_use){.lease = lock->lease, .denied = lease_spare};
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
