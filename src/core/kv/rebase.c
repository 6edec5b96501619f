/* Converts rows from one revision to another with the changes in the history (interface in
 * rebase.h).
 *
 * Forward: each changed key gets the row of its last change. This needs only the newest part of the
 * history.
 *
 * Back:
 *
 * - If no key of the span was deleted after the target revision, the rows say which keys existed.
 *   Narrow the span to the rows that need an earlier version.
 * - Ask the history for the first change of each key after the target revision. That change says
 *   whether the key existed, and usually includes the version that it replaced.
 * - Where that version is missing, ask the history for that key alone.
 *
 * If the history has dropped the changes, it may still know all deletes. A key that was not deleted
 * then existed if it was created early enough. For a deleted key, the history must either have the
 * wanted version, or show that the key was created after the target revision.
 *
 * If the history cannot decide, or does not work, the rebase ends with `is_lost`.
 */
#include "core/kv/rebase.h"

#include "base/number.h"
#include "core/kv/call.h"
#include "core/kv/secret.h"

#include <stdlib.h>

#define CHANGES_BYTES_MAX (256u << 10)

/* Markers that replace a row's mod_revision during a rebase. ROW_WANTED: the key existed at the
 * target revision, and its version must be looked up. ROW_ABSENT: the key did not exist. */
#define ROW_WANTED 0
#define ROW_ABSENT UINT64_MAX
/* Marker in mod_revision for a key that may or may not have existed at the target revision. The
 * row's `version` then holds the revision of the key's first known change after the target, or 0.
 */
#define ROW_DOUBTED (UINT64_MAX - 1)

static bool is_judged(const struct rebase *rebase, const struct kv_row *row)
{
    return row->mod_revision <= rebase->after || row->mod_revision >= ROW_DOUBTED;
}

static enum kv_step rebase_end(struct kv_call *call, bool is_lost)
{
    call->rebase.is_lost = is_lost;
    return kv_go(call, call->rebase.then, KV_STEP_AGAIN);
}

bool rebase_lacks_history(struct kv_call *call)
{
    call->cause = call->status;
    return call->status == REPLICA_NO_HISTORY || call->status == REPLICA_HISTORY_FAILED;
}

static enum kv_step history_failed(struct kv_call *call)
{
    if (call->rebase.is_optional || rebase_lacks_history(call)) {
        return rebase_end(call, true);
    }
    return kv_fail(call, KV_REPLICA);
}

/* Replaces the row's value and metadata by those of `to`, but keeps its key, `heat` and `is_gone`.
 * Keeps its tier too, except that a row that is rebased forward counts as hot. Returns false if out
 * of memory. */
static bool row_set(const struct rebase *rebase, struct kv_row *row, struct kv_row to)
{
    to.key = row->key;
    to.tier = rebase->way == REBASE_FORWARD ? TIERS_TIER_HOT : row->tier;
    to.heat = row->heat;
    to.is_gone = row->is_gone;
    to.value_bytes = (uint32_t)to.value.n;
    to.value.n = rebase->values ? to.value.n : 0;
    to.value.at = arena_copy(rebase->arena, to.value.at, to.value.n);
    *row = to;
    return to.value.at != NULL;
}

static void absent_drop(struct kv_rows *rows)
{
    size_t kept = 0;

    for (size_t i = 0; i < rows->n; i++) {
        if (rows->rows[i].mod_revision != ROW_ABSENT) {
            rows->rows[kept++] = rows->rows[i];
        }
    }
    rows->n = kept;
}

/* ---- Looking up the earlier versions of single keys ---- */

static enum kv_step version_taken(struct kv_call *call);

static enum kv_step version_ask(struct kv_call *call)
{
    struct rebase *rebase = &call->rebase;

    for (; rebase->next < rebase->rows->n; rebase->next++) {
        const struct kv_row *row = &rebase->rows->rows[rebase->next];
        const bool is_kept = rebase->next < rebase->keep;
        if ((row->mod_revision == ROW_WANTED && is_kept) ||
            (row->mod_revision == ROW_DOUBTED && (is_kept || rebase->counts))) {
            return kv_submit(call,
                             replica_history_new(row->key.at, row->key.n, rebase->after + 1, 1, 1),
                             version_taken);
        }
    }
    return rebase_end(call, false);
}

static enum kv_step absence_note(struct kv_call *call)
{
    struct rebase *rebase = &call->rebase;

    rebase->rows->rows[rebase->next].mod_revision = ROW_ABSENT;
    absent_drop(rebase->rows);
    return version_ask(call);
}

/* Handles the version that a key had before its first known change. If that version was created
 * after the target revision, the key was absent. Otherwise the rebase fails. */
static enum kv_step later_taken(struct kv_call *call)
{
    if (call->status != 0) {
        return history_failed(call);
    }
    const struct history_versions *found = &call->reply->history->versions;
    if (found->n == 0 || found->versions[0].created <= call->rebase.after) {
        return rebase_end(call, true);
    }
    return absence_note(call);
}

/* Applies the version that the history has found to the current row, and continues with the next
 * row. */
static enum kv_step version_taken(struct kv_call *call)
{
    struct rebase *rebase = &call->rebase;

    if (call->status != 0) {
        return history_failed(call);
    }
    const struct history_versions *found = &call->reply->history->versions;
    const struct history_version *version = found->versions;
    struct kv_row *row = &rebase->rows->rows[rebase->next];
    call->oldest = found->oldest;
    if (found->n == 0 && found->oldest > 1) {
        if (row->mod_revision != ROW_DOUBTED || row->version == 0) {
            return rebase_end(call, true);
        }
        return kv_submit(call, replica_history_new(row->key.at, row->key.n, row->version, 1, 1),
                         later_taken);
    }
    if (found->n == 0 || version->deleted) {
        return absence_note(call);
    }
    if (rebase->values && !secret_permit(call, row->key, version->value_len)) {
        return KV_STEP_DONE;
    }
    const struct kv_row earlier = {.value = {version->value, version->value_len},
                                   .create_revision = version->created,
                                   .mod_revision = version->revision,
                                   .version = version->version,
                                   .flags = version->flags,
                                   .expires_ms = version->expires_ms,
                                   .claims = version->claims};
    if (!row_set(rebase, row, earlier)) {
        return kv_fail_memory(call);
    }
    return version_ask(call);
}

/* ---- Fetching the changes from the history, and applying them to the rows ---- */

static struct kv_bytes key_of(const struct history_change *change)
{
    return (struct kv_bytes){change->key, change->key_len};
}

static int changes_compare(const void *left, const void *right)
{
    const struct history_change *a = left, *b = right;
    const int order = kv_bytes_compare(key_of(a), key_of(b));

    return order != 0 ? order : (a->revision > b->revision) - (a->revision < b->revision);
}

static struct kv_row row_of_change(const struct history_change *change)
{
    return (struct kv_row){.value = {change->value != NULL ? change->value : "", change->value_len},
                           .create_revision = change->created,
                           .mod_revision = change->deleted ? ROW_ABSENT : change->revision,
                           .version = change->version,
                           .flags = change->flags,
                           .expires_ms = change->expires_ms,
                           .claims = change->claims};
}

/* Returns whether `change` includes the key's version at the target revision, ready for use. A
 * secret value is never taken from here: version_taken() checks access to it, and only for rows
 * that are returned. */
static bool has_version(struct kv_call *call, const struct history_change *change)
{
    const struct history_change *previous = change->previous;

    return previous != NULL && previous->revision <= call->rebase.after &&
           (!call->rebase.values || (previous->value != NULL &&
                                     !(call->fetch.is_past && secret_hides(call, key_of(change)))));
}

/* Updates or adds the row of one key, given its first and its last change. Only the first
 * `n_sorted` rows are sorted and searched. Returns false if out of memory. */
static bool key_rebase(struct kv_call *call, size_t n_sorted, const struct history_change *first,
                       const struct history_change *last)
{
    const struct rebase *rebase = &call->rebase;
    struct kv_rows *rows = rebase->rows;
    struct kv_row *row = kv_rows_find(rows->rows, n_sorted, key_of(first));

    if (first->revision > rebase->upto && call->reply->changes->kind != HISTORY_DELETES) {
        return true;
    }
    if (rebase->view != NULL && !view_contains(rebase->view, key_of(first))) {
        return true;
    }
    /* An absent key needs a row only to hide its changes in a later batch. */
    if (row == NULL && rebase->way == REBASE_BACK && !first->existed &&
        call->reply->changes->upto >= rebase->upto) {
        return true;
    }
    if (row == NULL) {
        struct kv_row added = {.key = key_of(first),
                               .mod_revision = rebase->upto,
                               .is_gone = rebase->way == REBASE_BACK};
        if (!row_keep(rebase->arena, &added) || !kv_rows_add(rebase->arena, rows, added)) {
            return false;
        }
        row = &rows->rows[rows->n - 1];
    }
    if (rebase->way == REBASE_FORWARD) {
        return row_set(rebase, row, row_of_change(last));
    }
    if (is_judged(rebase, row)) {
        return true;
    }
    if (first->existed && rebase->keep > 0 && has_version(call, first)) {
        return row_set(rebase, row, row_of_change(first->previous));
    }
    row->mod_revision = !first->existed       ? ROW_ABSENT
                        : rebase->is_abridged ? ROW_DOUBTED
                                              : ROW_WANTED;
    row->version = first->revision;
    return true;
}

/* Applies `changes` to the rows, key by key. Sorts `changes` in place. Returns false if out of
 * memory. */
static bool rows_rebase(struct kv_call *call, struct history_change *changes, size_t n)
{
    const struct rebase *rebase = &call->rebase;
    const size_t n_sorted = rebase->rows->n;

    if (!call->reply->changes->is_by_key) {
        qsort(changes, n, sizeof(*changes), changes_compare);
    }
    for (size_t first = 0, last = 0; last < n; last++) {
        if (last + 1 < n &&
            kv_bytes_compare(key_of(&changes[last]), key_of(&changes[last + 1])) == 0) {
            continue;
        }
        if (!key_rebase(call, n_sorted, &changes[first], &changes[last])) {
            return false;
        }
        first = last + 1;
    }
    if (rebase->rows->n > n_sorted) {
        kv_rows_sort(rebase->rows);
    }
    return true;
}

/* Sets ROW_ABSENT or ROW_WANTED in the rows that were modified after the target revision, but for
 * which the history has no change left. The history knows all deletes, so these keys were not
 * deleted, and their create_revision says whether they existed. */
static void mark_rows_without_changes(const struct rebase *rebase)
{
    for (size_t i = 0; i < rebase->rows->n; i++) {
        struct kv_row *row = &rebase->rows->rows[i];
        if (!is_judged(rebase, row) && span_contains(&rebase->span, row->key)) {
            row->mod_revision = row->create_revision > rebase->after ? ROW_ABSENT : ROW_WANTED;
        }
    }
}

static enum kv_step changes_taken(struct kv_call *call);

static enum kv_step changes_ask(struct kv_call *call, uint64_t after, bool deletes_only)
{
    const struct rebase *rebase = &call->rebase;
    const struct kv_span *span = &rebase->span;
    const bool is_by_key = rebase->way == REBASE_BACK && !deletes_only;
    struct replica_operation *operation =
        replica_changes_new(span->from.at, span->from.n, span->to.at, span->to.n, after,
                            is_by_key ? rebase->bytes_enough : CHANGES_BYTES_MAX);

    if (operation != NULL) {
        operation->changes->with_erased = rebase->way != REBASE_FORWARD;
        operation->changes->kind = deletes_only                           ? HISTORY_DELETES
                                   : is_by_key && rebase->keys_enough > 0 ? HISTORY_PAGE
                                                                          : HISTORY_ALL_CHANGES;
        operation->changes->keys_max = rebase->keys_enough;
        operation->changes->detail = !is_by_key || rebase->keep == 0 ? HISTORY_EXISTENCE
                                     : rebase->values                ? HISTORY_VALUES
                                                                     : HISTORY_METADATA;
        /* On its first attempt, a list at the current revision uses only changes that are in
         * memory. If these do not suffice, the list restarts, and may then wait for the history on
         * the cold disk. */
        operation->changes->spares_disk =
            rebase->is_optional || (call->fetch.at == 0 && call->losses == 0 &&
                                    rebase->way != REBASE_COUNT && call->listing != NULL);
        operation->changes->is_of_present = rebase->is_optional || rebase->way == REBASE_FORWARD ||
                                            call->fetch.at == 0 || call->fetch.is_at_own;
    }
    return kv_submit(call, operation, changes_taken);
}

/* Returns whether to restart a read of the current data, because it needs a value that `change` has
 * overwritten and that is not in memory. The query for the changes has made the engine keep
 * overwritten values in memory for a while. So one restart is preferred to waiting for the
 * history's disk. */
static bool misses_value(const struct kv_call *call, const struct history_change *change)
{
    return call->rebase.way == REBASE_BACK && call->rebase.values && call->fetch.at == 0 &&
           call->losses == 0 && change->previous != NULL && change->previous->value == NULL;
}

/* Shortens the span and the rows so that they end with the key `last`. Returns false if out of
 * memory. */
static bool span_cut(struct kv_call *call, struct kv_bytes last)
{
    struct rebase *rebase = &call->rebase;

    if (!span_behind(&call->work, last, &rebase->span.to)) {
        return false;
    }
    rebase->is_cut = rebase->span.to.n > 0;
    if (rebase->is_cut) {
        rebase->rows->n = kv_rows_before(rebase->rows->rows, rebase->rows->n, rebase->span.to);
    }
    return true;
}

/* Applies one batch of changes from the history, and asks for more until `upto` is reached. Going
 * back, it falls back to the list of deletes if the changes were dropped, and finally looks up the
 * missing versions. */
static enum kv_step changes_taken(struct kv_call *call)
{
    struct rebase *rebase = &call->rebase;
    size_t n = 0;

    if (call->status != 0) {
        return history_failed(call);
    }
    const struct history_changes *found = call->reply->changes;
    call->oldest = found->kind == HISTORY_DELETES ? call->oldest : found->oldest;
    if (found->upto <= found->after) {
        if (rebase->way != REBASE_BACK || found->kind == HISTORY_DELETES) {
            return rebase_end(call, true);
        }
        return changes_ask(call, found->after, true);
    }
    rebase->is_abridged = rebase->is_abridged || found->kind == HISTORY_DELETES;
    if (found->is_cut && !span_cut(call, key_of(&found->changes[found->n - 1]))) {
        return kv_fail_memory(call);
    }
    for (; n < found->n && (found->kind == HISTORY_DELETES || found->is_by_key ||
                            found->changes[n].revision <= rebase->upto);
         n++) {
        const struct history_change *change = &found->changes[n];
        if (!change->deleted && change->version == 0 && rebase->way != REBASE_BACK) {
            return rebase_end(call, true);
        }
        if (misses_value(call, change)) {
            return rebase_end(call, true);
        }
        rebase->grown += (int)!change->deleted - (int)change->existed;
    }
    if (n > 0 && rebase->way != REBASE_COUNT && !rows_rebase(call, found->changes, n)) {
        return kv_fail_memory(call);
    }
    if (found->upto < rebase->upto) {
        return changes_ask(call, found->upto, false);
    }
    if (rebase->is_abridged) {
        mark_rows_without_changes(rebase);
    }
    if (rebase->way != REBASE_COUNT) {
        absent_drop(rebase->rows);
    }
    if (rebase->way == REBASE_BACK) {
        return version_ask(call);
    }
    return rebase_end(call, false);
}

/* ---- Going back in a span without deletes ---- */

static bool may_have_deletes(const struct kv_call *call)
{
    const struct kv_span *span = &call->rebase.span;

    return tiers_range_revision_deleted(call->tiers, span->from.at, span->from.n, span->to.at,
                                        span->to.n) > call->rebase.after;
}

static void newer_drop(const struct rebase *rebase)
{
    for (size_t i = 0; i < rebase->rows->n; i++) {
        struct kv_row *row = &rebase->rows->rows[i];
        if (row->create_revision > rebase->after) {
            row->mod_revision = ROW_ABSENT;
        }
    }
    absent_drop(rebase->rows);
}

/* Asks only for the changes from the first to the last row that needs an earlier version. Without
 * such a row, one query for any key remains. It makes a revision that the history lacks fail with
 * and without deletes. */
static enum kv_step changed_rows_ask(struct kv_call *call)
{
    struct rebase *rebase = &call->rebase;
    const struct kv_row *rows = rebase->rows->rows;
    size_t first = 0, end = number_min(rebase->rows->n, rebase->keep);

    while (first < end && rows[first].mod_revision <= rebase->after) {
        first++;
    }
    while (first < end && rows[end - 1].mod_revision <= rebase->after) {
        end--;
    }
    if (first == end && rebase->is_known) {
        return rebase_end(call, false);
    }
    if (first < end) {
        rebase->span.from = rows[first].key;
    }
    const struct kv_bytes last = first < end ? rows[end - 1].key : rebase->span.from;
    if (!span_behind(&call->work, last, &rebase->span.to)) {
        return kv_fail_memory(call);
    }
    return changes_ask(call, rebase->after, false);
}

enum kv_step rebase_begin(struct kv_call *call)
{
    const struct rebase *rebase = &call->rebase;

    if (rebase->after >= rebase->upto || rebase->span.empty) {
        return rebase_end(call, false);
    }
    if (rebase->way == REBASE_BACK && !may_have_deletes(call)) {
        newer_drop(rebase);
        return changed_rows_ask(call);
    }
    return changes_ask(call, rebase->after, false);
}
