/* The life cycle of a call, which is the work on one request (see call.h). Also has the helpers
 * that all calls share: failing, submitting an operation to the replica, waiting until this node's
 * state is fresh enough for a read, and checking rights. */
#include "core/kv/call.h"

#include "core/kv/kv.h"
#include "core/kv/level.h"

#include <assert.h>
#include <stdatomic.h>

/* A conflict means that a concurrent write made the call's command fail. After this many conflicts
 * in a row, the call asks the leader to hold back other writes of its keys. Most calls end sooner:
 * on the retry they find their condition false, and write nothing. */
#define CONFLICTS_BEFORE_PRECEDENCE 2

void kv_call_open(struct kv_call *call)
{
    call->arena = (struct arena){.account = &call->account, .forces = true};
    call->work = call->read = call->scratch = call->kept =
        (struct arena){.account = &call->account};
}

void kv_attempt(struct kv_call *call, kv_resume *again)
{
    kv_record_drop(call);
    blob_release(call->page.blob);
    blob_release(call->page.keys);
    call->page = (struct kv_page){0};
    if (call->work.bytes + call->read.bytes + call->scratch.bytes + call->kept.bytes > 0) {
        arena_clear(&call->work);
        arena_clear(&call->read);
        arena_clear(&call->scratch);
        arena_clear(&call->kept);
    }
    call->again = again;
}

void kv_call_close(struct kv_call *call)
{
    kv_attempt(call, NULL);
    replica_operation_free(call->farewell);
    arena_clear(&call->arena);
    assert(call->account.used == 0);
    budget_account_settle(&call->account);
}

enum kv_step kv_next(struct kv_call *call)
{
    for (;;) {
        const enum kv_step step = call->resume(call);
        if (step == KV_STEP_DONE && call->error == KV_OK && call->then != NULL) {
            call->resume = call->then;
            /* Also clear `again`, the function that restarts the call after a wait for memory.
             * Otherwise such a restart would repeat the work that has just finished. */
            call->then = call->again = NULL;
            call->account.forces = call->txn.is_committed = false;
        } else if (step != KV_STEP_AGAIN) {
            return step;
        }
    }
}

bool kv_call_rewind(struct kv_call *call)
{
    if (call->again == NULL || call->account.forces || call->txn.is_committed) {
        return false;
    }
    kv_attempt(call, call->again);
    budget_account_settle(&call->account);
    call->resume = call->again;
    return true;
}

struct replica_operation *kv_call_withdraw(struct kv_call *call)
{
    if (call->contender == 0) {
        return NULL;
    }
    struct replica_operation *operation = kv_write_operation(&(struct kv_write){0}, NULL, 0);
    if (operation != NULL) {
        operation->contender = call->contender;
        operation->forward = true;
    }
    return operation;
}

void kv_call_answered(struct kv_call *call)
{
    kv_attempt(call, NULL);
    budget_account_settle(&call->account);
}

struct blob *kv_call_blob(struct kv_call *call, struct text *text)
{
    call->account.forces = true; /* The text is already allocated, so the budget must accept it */
    struct blob *blob = blob_new(&call->account);
    if (blob == NULL || !blob_add(blob, text)) {
        blob_release(blob);
        blob = NULL;
    } else {
        blob_complete(blob);
    }
    call->account.forces = false;
    kv_call_answered(call);
    return blob;
}

/* ---- Ending a call with an error ---- */

enum kv_step kv_fail(struct kv_call *call, enum kv_error error)
{
    assert(error != KV_OK);
    if (call->account.lacked != 0 && call->again != NULL) {
        kv_attempt(call, call->again);
        if (budget_account_wait(&call->account)) {
            return kv_go(call, call->again, KV_STEP_ROOM);
        }
        error = KV_NO_ROOM;
    }
    /* After a commit, report KV_UNCERTAIN. Any other error would tell the client that nothing was
     * changed. */
    call->error = call->txn.is_committed ? KV_UNCERTAIN : error;
    return KV_STEP_DONE;
}

enum kv_step kv_fail_with(struct kv_call *call, enum kv_error error, int cause)
{
    call->cause = cause;
    return kv_fail(call, error);
}

enum kv_step kv_fail_memory(struct kv_call *call)
{
    return kv_fail_with(call, KV_REPLICA, REPLICA_NO_MEMORY);
}

/* ---- Submitting operations to the replica, and waiting for fresh data ---- */

uint64_t kv_applied(const struct kv_call *call)
{
    return tiers_revision_applied(call->tiers);
}

uint64_t kv_floor(const struct kv_call *call)
{
    return call->floor != NULL ? atomic_load_explicit(call->floor, memory_order_relaxed) : 0;
}

enum kv_step kv_submit(struct kv_call *call, struct replica_operation *operation,
                       kv_resume *replied)
{
    if (operation == NULL) { /* The command was too large, or its allocation failed */
        return kv_fail_with(call, KV_REPLICA, REPLICA_TOO_LARGE);
    }
    operation->forward = operation->forward || !call->redirects;
    if (call->conflicts >= CONFLICTS_BEFORE_PRECEDENCE && !call->gives_way &&
        operation->type == REPLICA_WRITE) {
        if (call->contender == 0) {
            call->contender = kv_lease_id_new();
        }
        operation->contender = call->contender;
    }
    call->operation = operation;
    return kv_go(call, replied, KV_STEP_SUBMIT);
}

static enum kv_step confirmed(struct kv_call *call)
{
    if (call->status != 0) {
        return kv_fail_with(call, KV_REPLICA, call->status);
    }
    call->is_confirmed = true;
    return call->confirmed(call);
}

enum kv_step kv_confirm(struct kv_call *call, kv_resume *then)
{
    call->confirmed = then;
    return kv_go(call, confirmed, KV_STEP_CONFIRM);
}

enum kv_step kv_fresh(struct kv_call *call, kv_resume *then)
{
    const struct kv_freshness *freshness = &call->freshness;
    struct kv_age age = {0};
    struct tiers_position position;

    call->is_confirmed = false;
    call->stale.index = 0;
    if (freshness->level == KV_STALE) {
        age = (struct kv_age){call->host->state_age_ms(call), call->host->lacks_state(call)};
    }
    if (!kv_level_is_met(freshness, call->replica, age)) {
        const int obstacle = kv_level_obstacle(freshness, call->replica, call->redirects);
        if (obstacle != 0) {
            return kv_fail_with(call, KV_REPLICA, obstacle);
        }
        return kv_confirm(call, then);
    }
    if (freshness->level == KV_STALE) {
        tiers_position_applied(call->tiers, &position);
        call->stale.index = position.index;
        call->stale.age_ms = age.ms;
    }
    return kv_go(call, then, KV_STEP_AGAIN);
}

/* ---- Checking the client's rights ---- */

bool kv_permit(struct kv_call *call, unsigned rights, struct grants_scope scope)
{
    const enum grants_verdict verdict = call->host->check(call, rights, scope);

    if (verdict != GRANTS_VERDICT_ALLOWED) {
        call->rights_lacked = rights;
        call->error = call->txn.is_committed              ? KV_UNCERTAIN
                      : verdict == GRANTS_VERDICT_UNKNOWN ? KV_UNKNOWN_CALLER
                                                          : KV_DENIED;
    }
    return verdict == GRANTS_VERDICT_ALLOWED;
}

bool kv_permit_span(struct kv_call *call, unsigned rights, const struct kv_span *span)
{
    return kv_permit(call, rights, span_scope(span));
}

bool kv_has(struct kv_call *call, unsigned rights, struct grants_scope scope)
{
    return authorize(call->host->grants(call), call->identity, rights, scope) ==
           GRANTS_VERDICT_ALLOWED;
}

bool kv_grants_changed(struct kv_call *call)
{
    const uint64_t before = call->grants_version;

    call->grants_version = call->host->grants(call)->version + 1;
    return call->grants_version != before;
}
