/* See call.h. */
#include "kv/call.h"

#include <assert.h>
#include <stdatomic.h>

/* Of KV_STEP_WAIT, after REPLICA_TOO_EARLY. */
#define WAITS_MAX 30

void kv_call_open(struct kv_call *call)
{
    call->arena = (struct arena){.account = &call->account, .forces = true};
    call->work = call->read = call->scratch = (struct arena){.account = &call->account};
}

void kv_attempt(struct kv_call *call, kv_resume *again)
{
    if (call->record != NULL) {
        tiers_record_release(call->record);
        call->record = NULL;
    }
    blob_release(call->page.blob);
    blob_release(call->page.keys);
    call->page = (struct kv_page){0};
    if (call->work.bytes + call->read.bytes + call->scratch.bytes > 0) {
        arena_clear(&call->work);
        arena_clear(&call->read);
        arena_clear(&call->scratch);
    }
    call->again = again;
}

void kv_call_close(struct kv_call *call)
{
    kv_attempt(call, NULL);
    arena_clear(&call->arena);
    assert(call->account.used == 0);
    account_settle(&call->account);
}

enum kv_step kv_next(struct kv_call *call)
{
    for (;;) {
        const enum kv_step step = call->resume(call);
        if (step == KV_STEP_DONE && call->error == KV_OK && call->then != NULL) {
            call->resume = call->then;
            call->then = call->again = NULL; /* A lack of memory must not repeat what is done */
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
    account_settle(&call->account);
    call->resume = call->again;
    return true;
}

void kv_call_answered(struct kv_call *call)
{
    kv_attempt(call, NULL);
    account_settle(&call->account);
}

struct blob *kv_call_blob(struct kv_call *call, struct text *text)
{
    call->account.forces = true; /* It exists already */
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

/* ---- Failures ---- */

enum kv_step kv_fail(struct kv_call *call, enum kv_error error)
{
    assert(error != KV_OK);
    if (call->account.lacked != 0 && call->again != NULL) {
        kv_attempt(call, call->again);
        if (account_wait(&call->account)) {
            return kv_go(call, call->again, KV_STEP_ROOM);
        }
        error = KV_NO_ROOM;
    }
    /* Any other error would tell the client that nothing was changed. */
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

/* ---- The replica ---- */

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
    if (operation == NULL) { /* Or there is no memory for it */
        return kv_fail_with(call, KV_REPLICA, REPLICA_TOO_LARGE);
    }
    operation->forward = operation->forward || !call->redirects;
    call->operation = operation;
    return kv_go(call, replied, KV_STEP_SUBMIT);
}

enum kv_step kv_too_early(struct kv_call *call, kv_resume *again)
{
    return call->awaits_upgrade && call->waits++ < WAITS_MAX
               ? kv_go(call, again, KV_STEP_WAIT)
               : kv_fail_with(call, KV_REPLICA, REPLICA_TOO_EARLY);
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

/* A node that has just started lacks what was written meanwhile. Clients would take that for deleted keys. */
static bool is_young_enough(struct kv_call *call)
{
    const struct kv_freshness *freshness = &call->freshness;
    const uint64_t age_ms = call->host->state_age_ms(call);
    struct tiers_position position;

    if (!replica_is_leader(call->replica) &&
        (freshness->is_bounded ? age_ms == UINT64_MAX || age_ms > freshness->age_ms_max
                               : call->host->lacks_state(call))) {
        return false;
    }
    tiers_position_applied(call->tiers, &position);
    call->stale.index = position.index;
    call->stale.age_ms = age_ms;
    return true;
}

/* Why this node does not ask the leader: a REPLICA_ code, or 0. A leader without its lease asks, since it
 * knows no better node. */
static int confirm_obstacle(const struct kv_call *call)
{
    const bool hurries = call->freshness.level == KV_STALE && call->freshness.hurries;
    struct replica_status status;

    if ((!call->redirects && !hurries) || replica_is_leader(call->replica)) {
        return 0;
    }
    replica_status(call->replica, &status);
    if (call->redirects && status.role != REPLICA_LEADER) {
        return REPLICA_NOT_LEADER;
    }
    return hurries && status.leader_id == 0 ? REPLICA_NO_LEADER : 0;
}

enum kv_step kv_fresh(struct kv_call *call, kv_resume *then)
{
    const enum kv_level level = call->freshness.level;

    call->is_confirmed = false;
    call->stale.index = 0;
    if (level == KV_STALE ? is_young_enough(call)
                          : level == KV_LEADER && replica_is_leader(call->replica)) {
        return kv_go(call, then, KV_STEP_AGAIN);
    }
    const int obstacle = confirm_obstacle(call);
    return obstacle == 0 ? kv_confirm(call, then) : kv_fail_with(call, KV_REPLICA, obstacle);
}

/* ---- Rights ---- */

bool kv_permit(struct kv_call *call, unsigned rights, struct scope scope)
{
    const enum verdict verdict = call->host->check(call, rights, scope);

    if (verdict != VERDICT_ALLOWED) {
        call->rights_lacked = rights;
        call->error = call->txn.is_committed       ? KV_UNCERTAIN
                      : verdict == VERDICT_UNKNOWN ? KV_UNKNOWN_CALLER
                                                   : KV_DENIED;
    }
    return verdict == VERDICT_ALLOWED;
}

bool kv_permit_span(struct kv_call *call, unsigned rights, const struct kv_span *span)
{
    return kv_permit(call, rights, span_scope(span));
}

bool kv_has(struct kv_call *call, unsigned rights, struct scope scope)
{
    return authorize(call->host->grants(call), call->identity, rights, scope) == VERDICT_ALLOWED;
}

bool kv_grants_changed(struct kv_call *call)
{
    const uint64_t before = call->grants_version;

    call->grants_version = call->host->grants(call)->version + 1;
    return call->grants_version != before;
}
