/* Checks that the caller may use the leases of a request, by the rules in lease_rule.h. For each
 * lease it reads the lease's row, checks the caller's rights on the lease's keys, and then checks
 * the keys to be attached. A denial ends the call with KV_LEASE_DENIED.
 *
 * This node may lag: it may not yet have the lease, or a key that protects the lease from other
 * users. So it first waits for a Raft read index, unless the caller created the lease. A renewal
 * cannot wait for this node to catch up, so it asks the leader for the lease's creator and keys
 * instead.
 *
 * If a user attaches many keys to one lease, checking all earlier keys each time would be slow. So
 * each thread caches a few large leases in "memos", with the revision up to which their keys were
 * checked. The replica's recent changes in memory then show which keys were added since.
 */
#include "core/kv/lease/lease.h"

#include <stdlib.h>

/* A lease with more keys than this counts as large, and the result of its check is cached. */
#define KEYS_FEW          128
#define CHANGES_BYTES_MAX (256u << 10)
#define MEMOS_MAX         16

struct memo {
    const struct replica *replica;
    uint64_t lease, grants_version, revision;
    struct grants_identity identity;
};

static thread_local struct memo memos[MEMOS_MAX];

static struct memo *memo_of(const struct kv_call *call)
{
    return &memos[(call->lease.id * UINT64_C(0x9e3779b97f4a7c15) >> 32) % MEMOS_MAX];
}

static bool memo_fits(struct kv_call *call, const struct memo *memo)
{
    const struct grants_identity *a = &memo->identity, *b = call->identity;

    return memo->replica == call->replica && memo->lease == call->lease.id &&
           memo->grants_version == call->host->grants(call)->version && a->kind == b->kind &&
           a->trusted == b->trusted && a->proof == b->proof && a->session == b->session &&
           strcmp(a->name, b->name) == 0;
}

static enum kv_step refuse(struct kv_call *call, struct grants_scope lack)
{
    if (call->leasing->use->denied != NULL) {
        return kv_go(call, call->leasing->use->denied, KV_STEP_AGAIN);
    }
    (void)kv_permit(call, LEASE_RIGHTS, lack); /* Called to record the denial in the audit log */
    call->error = call->error == KV_UNKNOWN_CALLER ? KV_UNKNOWN_CALLER : KV_LEASE_DENIED;
    return KV_STEP_DONE;
}

static enum kv_step use_begin(struct kv_call *call);

/* Checks the keys that the request attaches to call->lease, and then continues with the next lease.
 */
static enum kv_step use_end(struct kv_call *call)
{
    struct kv_leasing *leasing = call->leasing;

    for (; leasing->use < leasing->end && leasing->use->lease == call->lease.id; leasing->use++) {
        if (leasing->use->key.n > 0 && call->lease.exists &&
            !lease_rule_allows_key(call, &call->lease, leasing->use->key) &&
            !lease_rule_is_settled(call, &call->lease)) {
            return refuse(call, LEASE_ALL_KEYS);
        }
    }
    return kv_go(call, use_begin, KV_STEP_AGAIN);
}

/* ---- Checking the keys that a lease already has ---- */

static enum kv_step keys_permitted(struct kv_call *call)
{
    const struct kv_leasing *leasing = call->leasing;

    if (leasing->n_keys == 0 && !lease_rule_allows_empty(call, &call->lease)) {
        return refuse(call, LEASE_ALL_KEYS);
    }
    if (leasing->n_keys > KEYS_FEW &&
        leasing->grants_version == call->host->grants(call)->version) {
        *memo_of(call) = (struct memo){call->replica, call->lease.id, leasing->grants_version,
                                       call->revision, *call->identity};
    }
    return use_end(call);
}

static enum kv_step keys_read(struct kv_call *call);

/* Checks the keys that were added to the lease since the cached check. Falls back to reading all
 * its keys if the changes are incomplete, or if one of them is not permitted. */
static enum kv_step changes_taken(struct kv_call *call)
{
    const struct history_changes *found = call->status == 0 ? call->reply->changes : NULL;

    if (found == NULL || found->upto < call->revision) {
        /* The reply lacks some changes since the cached check. Drop the memo, and check all keys of
         * the lease. */
        memo_of(call)->replica = NULL;
        call->leasing->reads_all = true;
        return keys_read(call);
    }
    for (size_t i = 0; i < found->n; i++) {
        const struct history_change *change = &found->changes[i];
        const struct grants_scope scope = grants_scope_key(change->key, change->key_len);
        if (!change->deleted && !kv_has(call, LEASE_RIGHTS, scope) &&
            (change->claims.lease == call->lease.id || change->claims.holder == call->lease.id)) {
            /* Do not deny yet: the key may have left the lease since. */
            call->leasing->reads_all = true;
            return keys_read(call);
        }
    }
    return keys_permitted(call);
}

static enum kv_step changes_ask(struct kv_call *call, uint64_t after)
{
    struct replica_operation *operation =
        replica_changes_new(NULL, 0, NULL, 0, after, CHANGES_BYTES_MAX);

    if (operation != NULL) {
        operation->changes->is_of_present = operation->changes->spares_disk = true;
    }
    return kv_submit(call, operation, changes_taken);
}

static enum kv_step key_permit(struct kv_call *call, const struct tiers_row *row)
{
    struct kv_leasing *leasing = call->leasing;
    const struct grants_scope scope = grants_scope_key(row->value, row->value_len);
    const struct memo *memo = memo_of(call);

    if (!kv_has(call, LEASE_RIGHTS, scope)) {
        return refuse(call, scope);
    }
    if (++leasing->n_keys != KEYS_FEW + 1 || leasing->reads_all || !memo_fits(call, memo)) {
        return KV_STEP_AGAIN;
    }
    if (memo->revision >= call->revision) {
        return kv_go(call, use_end, KV_STEP_AGAIN);
    }
    return changes_ask(call, memo->revision);
}

static enum kv_step keys_read(struct kv_call *call)
{
    call->leasing->n_keys = 0;
    call->leasing->grants_version = call->host->grants(call)->version;
    return lease_rows_read(call, LEASE_ROW_KEYS, call->lease.id, KEYS_FEW + 1, key_permit,
                           keys_permitted);
}

/* ---- Checking each lease in turn ---- */

static enum kv_step use_confirmed(struct kv_call *call)
{
    call->leasing->is_confirmed = true;
    return use_begin(call);
}

/* Checks a renewal against the creator and keys that the leader has reported. If the leader has no
 * such lease, or has not sent all keys, waits for a read index and checks locally. */
static enum kv_step leader_told(struct kv_call *call)
{
    if (call->status != 0 && call->status != REPLICA_NO_LEASE) {
        return kv_fail_with(call, KV_REPLICA, call->status);
    }
    const struct replica_lease *told = call->status == 0 ? call->reply->lease : NULL;
    if (told == NULL || told->more_keys) {
        return kv_confirm(call, use_confirmed);
    }
    struct kv_lease lease = {.id = call->lease.id, .exists = true};
    lease_text_read(told->text, told->text_len, &lease);
    if (lease_rule_is_settled(call, &lease)) {
        return use_end(call);
    }
    for (size_t i = 0; i < told->n_keys; i++) {
        const struct grants_scope scope = grants_scope_key(told->keys[i].bytes, told->keys[i].len);
        if (!kv_has(call, LEASE_RIGHTS, scope)) {
            return refuse(call, scope);
        }
    }
    if (told->n_keys == 0 && !lease_rule_allows_empty(call, &lease)) {
        return refuse(call, LEASE_ALL_KEYS);
    }
    return use_end(call);
}

static enum kv_step lease_found(struct kv_call *call)
{
    const struct kv_lease *lease = &call->lease;

    if (!call->leasing->is_confirmed && !(lease->exists && lease_is_own(call, lease))) {
        if (call->leasing->renews && !replica_is_leader(call->replica)) {
            return kv_submit(call, replica_lease_new(REPLICA_LEASE_GET, lease->id), leader_told);
        }
        return kv_confirm(call, use_confirmed);
    }
    call->leasing->reads_all = false;
    if (!lease->exists || lease_rule_is_settled(call, lease)) {
        return use_end(call);
    }
    return keys_read(call);
}

static enum kv_step use_begin(struct kv_call *call)
{
    const struct kv_leasing *leasing = call->leasing;

    if (leasing->use == leasing->end) {
        return leasing->permitted(call);
    }
    kv_attempt(call, use_begin);
    return lease_find(call, leasing->use->lease, lease_found);
}

static int uses_compare(const void *left, const void *right)
{
    const struct kv_lease_use *a = left, *b = right;

    return (a->lease > b->lease) - (a->lease < b->lease);
}

enum kv_step lease_permit(struct kv_call *call, struct kv_lease_use *uses, size_t n,
                          kv_resume *then)
{
    for (size_t i = 0; i < n; i++) {
        if (!lease_id_permit(call, uses[i].lease)) {
            return KV_STEP_DONE;
        }
    }
    if (n == 0 || kv_has(call, LEASE_RIGHTS, LEASE_ALL_KEYS)) {
        return then(call);
    }
    if (!kv_leasing_open(call)) {
        return kv_fail_memory(call);
    }
    qsort(uses, n, sizeof(*uses), uses_compare);
    call->leasing->use = uses;
    call->leasing->end = uses + n;
    call->leasing->permitted = then;
    call->leasing->is_confirmed = false;
    return use_begin(call);
}

static enum kv_step permit_begin(struct kv_call *call)
{
    return lease_permit(call, &call->leasing->one, call->leasing->one.lease != 0, kv_done);
}

void kv_lease_permit(struct kv_call *call, struct kv_lease_use use)
{
    call->resume = kv_fail_memory;
    if (kv_leasing_open(call)) {
        call->leasing->one = use;
        call->resume = permit_begin;
    }
}
