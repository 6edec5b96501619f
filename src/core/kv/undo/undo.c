/* Runs one step of an undo (undo.h):
 *
 * 1. Find the next keys with chosen changes, and judge them (undo_search.c).
 * 2. Check the quotas (undo_quotas.c) and the other rules (undo_schemas.c).
 * 3. Write the changes, each on the condition that its key is unchanged.
 *
 * If a condition fails, the step begins again. The key that has changed is then overwritten, so it
 * stays. A busy key thus costs one attempt. If other keys keep failing, the leader holds back their
 * writers for one attempt (kv_submit()).
 *
 * An undo with more than one step first checks all of them. So whatever can be foreseen refuses it
 * before anything is written.
 *
 * A *repeated* step has the request id of one that has written. It searches again only to report the
 * keys of that write, and where the next step begins.
 */
#include "core/kv/undo/undo.h"

#include "base/clock.h"
#include "base/number.h"
#include "core/kv/saved_result.h"
#include "state/rules/rules.h"

static enum kv_step attempt(struct kv_call *call);
static enum kv_step begin(struct kv_call *call);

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
    undo->next.n_changes += undo_changes_count(&undo->findings);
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
    /* An earlier attempt has overtaken this one, and may have written other keys. */
    if (call->request_id.n > 0 &&
        (call->status == REPLICA_FORGOTTEN ||
         (call->status == 0 && (call->reply->marks & COMMAND_REPEATED) != 0))) {
        return begin(call);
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

/* Ends a step that has nothing to write, unless an earlier attempt has written it during the search. */
static enum kv_step empty_step_end(struct kv_call *call)
{
    return call->recalled != 0 ? begin(call) : step_end(call);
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
    struct kv_undo *undo = call->context;
    const bool has_quotas = (call->host->rules(call)->kinds & RULE_QUOTA) != 0;
    const bool asks_leader =
        writes(undo) || (has_quotas && is_only_step(undo) && !undo->is_unchecked);

    if (kv_grants_changed(call)) {
        return kv_go(call, attempt, KV_STEP_AGAIN);
    }
    /* The command and the response each take about as much as the findings. */
    if (!budget_account_reserve(&call->account, undo->findings_memory)) {
        return kv_fail_memory(call);
    }
    for (size_t i = 0; i < undo->findings.n && undo->written != 0; i++) {
        struct undo_entry *entry = &undo->findings.entries[i];
        if (undo_entry_writes(entry) && !entry->is_written) {
            undo_search_hold(&undo->findings, entry, "changed");
        }
    }
    if (undo_changes_count(&undo->findings) == 0 && writes(undo) && undo->written == 0) {
        return kv_saved_result_recall(call, empty_step_end);
    }
    if (undo_changes_count(&undo->findings) == 0 || !asks_leader || undo->written != 0) {
        return step_end(call);
    }
    struct command_op *ops =
        arena_take(&call->work, (2 + 2 * undo_changes_count(&undo->findings)) * sizeof(*ops));
    if (ops == NULL) {
        return kv_fail_memory(call);
    }
    struct replica_operation *operation =
        replica_command_new(COMMAND_TXN, ops, command_build(undo, ops));
    if (operation != NULL) {
        operation->is_dry = !writes(undo);
        operation->skips_formats = undo->schemas != NULL;
    }
    return kv_submit(call, operation, command_replied);
}

/* ---- Finding and checking the step ---- */

static enum kv_step schemas_check(struct kv_call *call)
{
    const struct kv_undo *undo = call->context;

    if (undo->is_checking || (call->host->rules(call)->kinds & RULE_FORMAT) == 0) {
        return command_send(call);
    }
    return undo_schemas_check(call, command_send);
}

static enum kv_step any_key_taken(struct kv_call *call)
{
    struct kv_undo *undo = call->context;

    undo->has_no_keys = call->fetch.rows.n == 0 && call->fetch.next.n == 0;
    return command_send(call);
}

/* Looks whether a prefix without changes has a key at all. Otherwise it is probably mistyped. */
static enum kv_step any_key_ask(struct kv_call *call)
{
    const struct kv_undo *undo = call->context;

    call->fetch = (struct fetch){.span = undo->span,
                                 .view = &undo->view,
                                 .keep = 1,
                                 .bytes_max = SIZE_MAX,
                                 .peeks = true,
                                 .ignores_changes = true,
                                 .then = any_key_taken};
    return fetch_begin(call);
}

static enum kv_step step_found(struct kv_call *call)
{
    struct kv_undo *undo = call->context;
    const struct undo_cursor *cursor = &undo->cursor;
    const uint64_t n_changes = cursor->n_changes + undo_changes_count(&undo->findings);

    if (!undo->in_steps && undo->written == 0 &&
        (n_changes > UNDO_KEYS_MAX ||
         (n_changes > 1 && cursor->bytes + undo->findings.bytes > undo->bytes_max))) {
        return kv_fail(call, KV_TOO_MANY_OPS);
    }
    undo->findings_memory = call->kept.bytes;
    undo->is_unchecked = undo->right == UNDO_WRITES_NONE && undo_changes_count(&undo->findings) > 0;
    if (undo->is_unchecked && !undo->is_dry &&
        !kv_permit_span(call, GRANTS_RIGHT_WRITE, &undo->span)) {
        return KV_STEP_DONE;
    }
    if (is_only_step(undo) && undo->only.n == 0 && undo->written == 0 && undo->scope != UNDO_KEY &&
        undo->findings.n + undo->findings.counts[UNDO_NOTHING] + undo->findings.n_unchosen == 0) {
        return any_key_ask(call);
    }
    if (cursor->pass != UNDO_CHECKING || undo->written != 0) {
        return schemas_check(call);
    }
    undo->is_checking = !undo->is_dry && !is_only_step(undo);
    if (is_only_step(undo) || undo->is_unchecked) {
        return schemas_check(call);
    }
    return undo_quotas_check(call, schemas_check);
}

/* Sets undo->span to the keys that the undo may concern. Returns false if out of memory. */
static bool span_choose(struct kv_call *call)
{
    struct kv_undo *undo = call->context;
    const struct kv_rows *only = &undo->only;

    if (undo->scope == UNDO_KEY) {
        return span_make(&call->kept, undo->key, (struct kv_bytes){0}, &undo->span);
    }
    if (only->n == 0) {
        return span_of_prefix(&call->kept, undo->key, &undo->span);
    }
    undo->span = (struct kv_span){.from = only->rows[0].key};
    return span_behind(&call->kept, only->rows[only->n - 1].key, &undo->span.to);
}

/* Finds out which keys of undo->span the caller may read and write. Returns false if out of memory. */
static bool rights_find(struct kv_call *call)
{
    struct kv_undo *undo = call->context;
    const struct grants_scope all = span_scope(&undo->span);
    struct kv_view writable = {0};

    undo->view = writable;
    undo->is_partial = !kv_has(call, GRANTS_RIGHT_READ, all);
    if (undo->scope != UNDO_KEY &&
        (!view_make(&call->kept, call->host->grants(call), call->identity, &undo->span,
                    &undo->view) ||
         !view_make_for(&call->work, call->host->grants(call), call->identity, GRANTS_RIGHT_WRITE,
                        &undo->span, &writable))) {
        return false;
    }
    undo->right = kv_has(call, GRANTS_RIGHT_WRITE, all) ? UNDO_WRITES_ALL
                  : writable.n > 0                      ? UNDO_WRITES_SOME
                                                        : UNDO_WRITES_NONE;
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
    undo->schemas = NULL;
    undo->is_checking = undo->has_no_keys = false;
    undo->next = *cursor;
    undo->next.n_growths = 0;
    if (!span_choose(call) || !rights_find(call)) {
        return kv_fail_memory(call);
    }
    if (undo->view.n == 0 && !kv_permit_span(call, GRANTS_RIGHT_READ, &undo->span)) {
        return KV_STEP_DONE;
    }
    call->again = attempt;
    undo->search = (struct undo_search){
        .span = undo->span,
        .findings = &undo->findings,
        .may_pause = undo->is_dry || (undo->in_steps && (undo->written == 0 || undo->is_continued)),
        .only_shrinks = cursor->pass == UNDO_SHRINKING,
        .then = step_found};
    if (span_contains(&undo->span, cursor->from)) {
        undo->search.span.from = cursor->from;
    }
    return undo_search_begin(call);
}

static enum kv_step recalled(struct kv_call *call)
{
    struct kv_undo *undo = call->context;

    call->revision = kv_applied(call);
    undo->until = undo->cursor.until != 0 ? undo->cursor.until : call->revision;
    undo->written = call->recalled;
    if (undo->written != 0) {
        /* The present, and the revisions of ages, have moved on since the first attempt. */
        undo->until = number_min(undo->until, undo->written - 1);
        undo->cursor.since = number_min(undo->cursor.since, undo->until);
    }
    if (undo->cursor.since > undo->until || undo->until > call->revision) {
        return kv_fail(call, KV_FUTURE_REVISION);
    }
    return attempt(call);
}

static enum kv_step confirmed(struct kv_call *call)
{
    return kv_saved_result_recall(call, recalled);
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
