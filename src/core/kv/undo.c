/* Runs one step of an undo (undo.h):
 *
 * 1. Find the next keys with chosen changes, and judge them (undo_search.c).
 * 2. Check the rights on the keys to write, the quotas (undo_quotas.c), and the whole documents that
 *    the keys belong to (undo_schemas.c).
 * 3. Write the changes, each on the condition that its key is unchanged. A step that only checks
 *    sends them as a dry run.
 *
 * If a condition fails, the step begins again. The key that has changed is then overwritten, so it
 * stays. A busy key thus costs one attempt. If other keys keep failing, the leader holds back their
 * writers for one attempt (kv_submit()).
 *
 * An undo with more than one step first checks all of them. So whatever can be foreseen refuses it
 * before anything is written.
 */
#include "core/kv/undo.h"

#include "base/clock.h"
#include "state/rules/rules.h"

static enum kv_step attempt(struct kv_call *call);

static size_t changes_of(const struct kv_undo *undo)
{
    return undo->findings.counts[UNDO_PUT] + undo->findings.counts[UNDO_DELETE];
}

static bool is_only_step(const struct kv_undo *undo)
{
    return !undo->is_continued && undo->findings.next.n == 0;
}

/* Sets the cursor of the next step. */
static enum kv_step step_end(struct kv_call *call)
{
    struct kv_undo *undo = call->context;

    undo->next.until = undo->until;
    undo->next.from = undo->findings.next;
    undo->next.n_changes += changes_of(undo);
    undo->next.bytes += undo->findings.bytes;
    undo->has_next =
        undo->findings.next.n > 0 || undo->is_checking || undo->cursor.pass == UNDO_SHRINKING;
    if (undo->findings.next.n == 0) {
        undo->next.pass =
            undo->is_checking && undo->next.shrinks_first ? UNDO_SHRINKING : UNDO_WRITING;
        undo->next.n_changes = undo->next.bytes = 0;
    }
    return KV_STEP_DONE;
}

/* ---- Writing the step ---- */

static bool writes(const struct kv_undo *undo)
{
    return !undo->is_dry && !undo->is_checking;
}

static enum kv_step command_replied(struct kv_call *call)
{
    struct kv_undo *undo = call->context;

    if (call->status == REPLICA_REFUSED) {
        call->conflicts++;
        return kv_go(call, attempt, KV_STEP_AGAIN);
    }
    if (call->status != 0) {
        return kv_fail_with(call, KV_REPLICA, call->status);
    }
    if (writes(undo)) {
        call->contender = 0;
        call->revision = undo->written = call->reply->revision;
    }
    return step_end(call);
}

/* Builds the step's command. Returns its number of operations. */
static size_t command_build(const struct kv_undo *undo, struct command_op *ret_ops)
{
    const struct undo_findings *findings = &undo->findings;
    const uint64_t wall_ms = clock_wall_ms();
    size_t n = kv_write_first(&undo->origin);

    write_origin(&undo->origin, ret_ops);
    for (size_t i = 0; i < findings->n && writes(undo); i++) {
        const struct undo_entry *entry = &findings->entries[i];
        if (undo_entry_writes(entry)) {
            ret_ops[n++] = write_guard(
                &(struct kv_guard){entry->key, KV_COMPARE_MOD, KV_EQUAL, entry->now.mod_revision});
        }
    }
    for (size_t i = 0; i < findings->n; i++) {
        if (undo_entry_writes(&findings->entries[i])) {
            const struct kv_change change = undo_verdict_change(&findings->entries[i], wall_ms);
            ret_ops[n++] = write_change(&change);
        }
    }
    return n;
}

static enum kv_step command_send(struct kv_call *call)
{
    const struct kv_undo *undo = call->context;
    const unsigned kinds = call->host->rules(call)->kinds;
    const bool asks_leader =
        writes(undo) || ((kinds & RULE_ROOM) != 0 && is_only_step(undo) && !undo->is_unchecked);

    if (kv_grants_changed(call)) {
        return kv_go(call, attempt, KV_STEP_AGAIN);
    }
    /* The command and the response each take about as much as the findings. */
    if (!budget_account_reserve(&call->account, undo->findings_memory)) {
        return kv_fail_memory(call);
    }
    if (changes_of(undo) == 0 || (!asks_leader && (kinds & RULE_FORM) == 0)) {
        return step_end(call);
    }
    struct command_op *ops = arena_take(&call->work, (2 + 2 * changes_of(undo)) * sizeof(*ops));
    if (ops == NULL) {
        return kv_fail_memory(call);
    }
    struct replica_operation *operation =
        replica_command_new(COMMAND_TXN, ops, command_build(undo, ops));
    if (operation != NULL) {
        operation->is_dry = !writes(undo);
        operation->ends_after_forms = !asks_leader;
    }
    return kv_submit(call, operation, command_replied);
}

/* ---- Finding and checking the step ---- */

/* Checks the right to write each key. A dry run only notes that it is missing. */
static bool changes_permit(struct kv_call *call)
{
    struct kv_undo *undo = call->context;

    if (kv_has(call, GRANTS_RIGHT_WRITE, span_scope(&undo->span))) {
        return true;
    }
    for (size_t i = 0; i < undo->findings.n; i++) {
        const struct undo_entry *entry = &undo->findings.entries[i];
        const struct grants_scope scope = grants_scope_key(entry->key.at, entry->key.n);
        if (!undo_entry_writes(entry) || kv_has(call, GRANTS_RIGHT_WRITE, scope)) {
            continue;
        }
        undo->is_unchecked = true;
        return undo->is_dry || kv_permit(call, GRANTS_RIGHT_WRITE, scope);
    }
    return true;
}

static enum kv_step schemas_check(struct kv_call *call)
{
    return undo_schemas_check(call, command_send);
}

static enum kv_step step_found(struct kv_call *call)
{
    struct kv_undo *undo = call->context;
    const struct undo_cursor *cursor = &undo->cursor;
    const uint64_t n_changes = cursor->n_changes + changes_of(undo);

    if (!undo->in_steps &&
        (n_changes > UNDO_KEYS_MAX ||
         (n_changes > 1 && cursor->bytes + undo->findings.bytes > undo->bytes_max))) {
        return kv_fail(call, KV_TOO_MANY_OPS);
    }
    undo->findings_memory = call->kept.bytes;
    if (!changes_permit(call)) {
        return KV_STEP_DONE;
    }
    if (cursor->pass != UNDO_CHECKING) {
        return command_send(call);
    }
    undo->is_checking = !undo->is_dry && !is_only_step(undo);
    if (is_only_step(undo) || undo->is_unchecked) {
        return schemas_check(call);
    }
    return undo_quotas_check(call, schemas_check);
}

/* Sets undo->span to the keys that the undo may concern, and checks the right to read them. */
static bool span_choose(struct kv_call *call)
{
    struct kv_undo *undo = call->context;
    const struct kv_rows *only = &undo->only;
    struct kv_span *span = &undo->span;
    const bool has_room = undo->scope == UNDO_KEY
                              ? span_make(&call->arena, undo->key, (struct kv_bytes){0}, span)
                              : span_of_prefix(&call->arena, undo->key, span);

    if (!has_room) {
        (void)kv_fail_memory(call);
        return false;
    }
    if (undo->scope != UNDO_ALL && !kv_permit_span(call, GRANTS_RIGHT_READ, span)) {
        return false;
    }
    if (only->n > 0) {
        span->from = only->rows[0].key;
        if (!span_behind(&call->arena, only->rows[only->n - 1].key, &span->to)) {
            (void)kv_fail_memory(call);
            return false;
        }
    }
    return true;
}

static enum kv_step attempt(struct kv_call *call)
{
    struct kv_undo *undo = call->context;
    const struct undo_cursor *cursor = &undo->cursor;

    kv_attempt(call, NULL);
    (void)kv_grants_changed(call);
    undo->findings = (struct undo_findings){0};
    undo->culprit = (struct kv_bytes){0};
    undo->is_unchecked = false;
    undo->next = *cursor;
    undo->next.n_growths = 0;
    if (!span_choose(call)) {
        return KV_STEP_DONE;
    }
    call->again = attempt;
    undo->search = (struct undo_search){.span = undo->span,
                                        .findings = &undo->findings,
                                        .may_pause = undo->is_dry || undo->in_steps,
                                        .then = step_found};
    if (span_contains(&undo->span, cursor->from)) {
        undo->search.span.from = cursor->from;
    }
    return undo_search_begin(call);
}

static enum kv_step confirmed(struct kv_call *call)
{
    struct kv_undo *undo = call->context;

    call->revision = kv_applied(call);
    undo->until = undo->cursor.until != 0 ? undo->cursor.until : call->revision;
    if (undo->cursor.since > undo->until || undo->until > call->revision) {
        return kv_fail(call, KV_FUTURE_REVISION);
    }
    return attempt(call);
}

static enum kv_step begin(struct kv_call *call)
{
    return kv_fresh(call, confirmed);
}

void kv_undo(struct kv_call *call, struct kv_undo *undo)
{
    call->context = undo;
    call->peeks = true;
    call->resume = begin;
}
