/* Implements kv_txn(): optimistic transactions.
 *
 * The state machine can check "guards", which are conditions on the metadata of keys. But it has no
 * `else` branch, and returns no keys. So this node runs the transaction's logic, the "plan"
 * (txn.h). One attempt has these steps:
 *
 * - Read the keys that the plan asks for, until the plan has decided.
 * - Submit a command with the plan's changes, and with guards that the reads are still valid.
 * - If a guard fails, nothing was changed, and a new attempt begins. After a few conflicts, the
 *   leader makes competing writes wait; see kv_submit().
 * - After the commit, let the plan build the response.
 *
 * The first command also guards the keys that are only returned in the response. If many clients
 * read and write the same keys, only one of them would then succeed in each round. So later
 * attempts guard only the decision. After the commit, they "rebase" the returned rows: they apply
 * the changes that others made between the read and the command. The replica has those in memory or
 * in the history. If it does not, the call fails with KV_UNCERTAIN. Even the first command has no
 * guard for a large range, or for the queue of a lock.
 *
 * A decision that writes nothing needs no command. Its keys are read after a Raft read index, and
 * all reads are rebased to the revision of the latest one. Without a history, a command of only
 * guards proves that the reads are consistent.
 *
 * With a request id, every decision needs a command, so that the state machine saves its revision.
 * A retried request gets that saved result, whatever it has decided itself. It then reads the keys
 * as they were before that revision, and so reproduces the original decision and response. It
 * submits that command too, to get the numbers of deleted keys.
 *
 * The caller may lose rights at any time. So they are checked again before each command, and before
 * a response that contains rows.
 */
#include "core/kv/txn.h"

#include "core/kv/cached_rows.h"
#include "core/kv/kv.h"
#include "core/kv/lease/lease.h"
#include "core/kv/list_accesses.h"

#include <assert.h>
#include <xxhash.h>

/* Estimated size of the field names and numbers of one row in a response. */
#define ENCODED_OVERHEAD_BYTES 192

/* A single-key lookup is fast, but also loads a short value. A transaction with more reads than
 * this uses range reads for the keys whose values it does not need. */
#define LOOKUPS_MAX 16
/* The state machine visits every key of a guarded range, and holds up all writes meanwhile. A range
 * with more than this many keys beyond the returned ones is rather read again after the commit. */
#define GUARDED_SURPLUS_MAX 64

static enum kv_step attempt_begin(struct kv_call *call);
static enum kv_step decide(struct kv_call *call);

static enum kv_step plan_failed(struct kv_call *call, enum kv_error error)
{
    if (error == KV_NO_ROOM) {
        return kv_fail_memory(call);
    }
    return kv_fail(call, error);
}

/* Returns whether the request has an id, and a retry must reproduce its reads in order to give the
 * same response. */
static bool must_be_replayable(const struct kv_call *call)
{
    return call->request_id.n > 0 && !call->txn.is_final;
}

/* ---- Functions that the plan calls ---- */

static bool is_same(const struct kv_read *a, const struct kv_read *b)
{
    return a->at == b->at && a->search == b->search && a->span.empty == b->span.empty &&
           a->span.single == b->span.single && a->skips_hidden == b->skips_hidden &&
           kv_bytes_compare(a->span.from, b->span.from) == 0 &&
           kv_bytes_compare(a->span.to, b->span.to) == 0;
}

static struct kv_read **place_of(const struct kv_txn *txn, const struct kv_read *need)
{
    const uint64_t hash =
        XXH3_64bits_withSeed(need->span.from.at, need->span.from.n,
                             XXH3_64bits(need->span.to.at, need->span.to.n) + need->at);
    struct kv_read **place = &txn->table[hash & txn->table_mask];

    while (*place != NULL && !is_same(*place, need)) {
        place = &(*place)->next;
    }
    return place;
}

void kv_txn_mark_written(struct kv_call *call, const struct kv_span *span)
{
    struct kv_read *read = *place_of(&call->txn, &(struct kv_read){.span = *span});

    if (read != NULL) {
        read->is_written = true;
    }
}

struct kv_read *kv_txn_read(struct kv_call *call, const struct kv_read *need)
{
    struct kv_txn *txn = &call->txn;
    struct kv_read **place = place_of(txn, need);
    struct kv_read *read = *place;

    if (read == NULL) {
        assert(txn->n_reads < txn->options.reads_max);
        read = arena_copy(&call->work, need, sizeof(*need));
        if (read == NULL ||
            (need->skips_hidden && !view_make(&call->work, call->host->grants(call), call->identity,
                                              &need->span, &read->view))) {
            return NULL;
        }
        return *place = txn->reads[txn->n_reads++] = read;
    }
    read->is_known = read->is_known && (read->values || !need->values) && read->keep >= need->keep;
    read->values = read->values || need->values;
    read->is_shown = read->is_shown || need->is_shown;
    read->is_asked = read->is_asked || need->is_asked;
    read->may_be_folder = read->may_be_folder || need->may_be_folder;
    read->keep = read->keep > need->keep ? read->keep : need->keep;
    return read;
}

struct kv_row kv_read_row(const struct kv_read *read)
{
    assert(read->is_known && read->span.single);
    return read->rows.n > 0 ? read->rows.rows[0] : (struct kv_row){.key = read->span.from};
}

/* Appends an operation to the command. If the array is full, only n_ops grows, so that
 * command_make() can detect the overflow. */
static void op_add(struct kv_txn *txn, struct command_op op)
{
    if (txn->n_ops < txn->ops_max) {
        txn->ops[txn->n_ops] = op;
    }
    txn->n_ops++;
}

void kv_txn_guard(struct kv_call *call, const struct kv_guard *guard)
{
    assert(call->txn.n_changes == 0);
    op_add(&call->txn, write_guard(guard));
}

static void range_guard(struct kv_txn *txn, const struct kv_span *span, uint64_t count,
                        uint64_t newest)
{
    struct command_op op = write_change(
        &(struct kv_change){.type = KV_CHANGE_DELETE_RANGE, .key = span->from, .value = span->to});

    assert(txn->n_changes == 0);
    op.type = COMMAND_OP_GUARD_RANGE;
    op.flags = count;
    op.expires_ms = newest;
    op_add(txn, op);
}

void kv_txn_guard_span(struct kv_call *call, const struct kv_span *span, uint64_t newest)
{
    range_guard(&call->txn, span, COMMAND_ANY_NUMBER, newest);
}

void kv_txn_guard_read(struct kv_call *call, struct kv_read *read)
{
    const struct kv_rows *rows = &read->rows;

    assert(read->is_known && !read->is_unreadable);
    if (read->is_guarded || read->at != 0 || read->span.empty) {
        return;
    }
    read->is_guarded = true;
    if (read->skips_hidden) {
        /* Guard only the readable parts, so that changes of forbidden keys have no effect. */
        for (size_t i = 0; i < read->view.n; i++) {
            const struct kv_span *part = &read->view.parts[i];
            const size_t end =
                part->to.n > 0 ? kv_rows_before(rows->rows, rows->n, part->to) : rows->n;
            range_guard(&call->txn, part, end - kv_rows_before(rows->rows, rows->n, part->from),
                        read->revision);
        }
    } else if (read->span.single && rows->n == read->count) {
        kv_txn_guard(call, &(struct kv_guard){read->span.from, KV_COMPARE_MOD, KV_EQUAL,
                                              kv_read_row(read).mod_revision});
    } else {
        range_guard(&call->txn, &read->span, read->count, read->revision);
    }
}

size_t kv_txn_change(struct kv_call *call, const struct kv_change *change)
{
    op_add(&call->txn, write_change(change));
    return call->txn.n_changes++;
}

bool kv_txn_show(struct kv_call *call, const struct kv_row *row)
{
    struct kv_txn *txn = &call->txn;
    const size_t bytes = row->key.n + row->value.n;

    txn->shown_bytes += bytes + ROW_OVERHEAD_BYTES;
    txn->answer_bytes +=
        ENCODED_OVERHEAD_BYTES +
        (txn->options.encoded_bytes != NULL ? txn->options.encoded_bytes(row) : bytes + bytes / 3);
    if (!txn->is_committed) {
        return txn->shown_bytes <= txn->options.bytes_max;
    }
    /* After the commit, allow twice the limit, because a larger response is better than none. The
     * memory budget can no longer refuse an allocation, so its limit is checked here. */
    const struct budget *budget = call->account.budget;
    return txn->shown_bytes / 2 <= txn->options.bytes_max &&
           (budget == NULL || txn->shown_bytes / 2 <= budget_request_max(budget));
}

/* ---- Reading the keys that the plan has asked for ---- */

static enum kv_step read_fetch(struct kv_call *call, uint64_t at, kv_resume *then)
{
    const struct kv_txn *txn = &call->txn;
    const struct kv_read *read = txn->reads[txn->next];
    const size_t shown = txn->shown_bytes, most = txn->options.bytes_max;

    call->fetch = (struct fetch){.span = read->span,
                                 .view = read->skips_hidden ? &read->view : NULL,
                                 .at = at,
                                 .is_at_own = at != read->at && !txn->is_replay,
                                 .values = read->values,
                                 .is_past = read->at != 0 && read->values,
                                 .keep = read->keep,
                                 .search = read->search,
                                 .bytes_max = !read->is_shown || txn->is_committed ? SIZE_MAX
                                              : shown < most                       ? most - shown
                                                                                   : 0,
                                 .counts = !read->skips_hidden,
                                 .peeks = read->is_written && !read->is_asked,
                                 .wants_absence = txn->is_fresh,
                                 .avoids_value = !read->values && txn->n_reads > LOOKUPS_MAX,
                                 .tolerates_damage = read->tolerates_damage,
                                 .ignores_changes = at == 0 && call->losses > 1,
                                 .then = then};
    if (txn->options.is_read_only && read->may_be_folder) {
        return cached_rows_fetch(call);
    }
    return fetch_begin(call);
}

static void read_take(struct kv_txn *txn, const struct fetch *fetch)
{
    struct kv_read *read = txn->reads[txn->next];

    read->rows = fetch->rows;
    read->count = fetch->count;
    read->revision = fetch->revision;
    read->has_moment =
        fetch->wants_absence || fetch->avoids_value || fetch->count > 0 || !read->span.single;
    read->is_inexact = fetch->is_inexact && fetch->ignores_changes;
    read->is_cut = fetch->is_cut;
    read->is_counted = fetch->is_cached;
    read->is_unreadable = fetch->is_unreadable;
    read->is_known = true;
    txn->shown_bytes += read->is_shown ? fetch->bytes : 0;
}

/* Advances txn->next to the next read that must be done or repeated. Returns false if there is
 * none. */
static bool read_find(struct kv_txn *txn)
{
    for (; txn->next < txn->n_reads; txn->next++) {
        const struct kv_read *read = txn->reads[txn->next];
        if (!read->is_known || (!read->has_moment && txn->is_fresh)) {
            return true;
        }
    }
    return false;
}

static enum kv_step read_fetched(struct kv_call *call);

static enum kv_step reads_continue(struct kv_call *call)
{
    struct kv_txn *txn = &call->txn;

    if (!read_find(txn)) {
        return decide(call);
    }
    const uint64_t at = txn->reads[txn->next]->at;
    return read_fetch(call, at == 0 && txn->is_replay ? txn->before : at, read_fetched);
}

static enum kv_step read_fetched(struct kv_call *call)
{
    if (call->fetch.is_lost) {
        if (call->txn.is_replay) {
            return kv_fail_with(call, KV_REPLICA, REPLICA_FORGOTTEN);
        }
        return fetch_lost(call, attempt_begin);
    }
    read_take(&call->txn, &call->fetch);
    return reads_continue(call);
}

/* ---- Building the response ---- */

/* Lets the plan build its results, and reserves the memory for encoding them. */
static enum kv_error answer_note(struct kv_call *call)
{
    struct kv_txn *txn = &call->txn;

    txn->shown_bytes = txn->answer_bytes = 0;
    if (txn->plan->answer != NULL) {
        const enum kv_error error = txn->plan->answer(call);
        if (error != KV_OK) {
            return error;
        }
    }
    if (!budget_account_reserve(&call->account, txn->answer_bytes)) {
        return KV_NO_ROOM;
    }
    return KV_OK;
}

/* Ends the call with `error`, which is the result of answer_note(). On success, reports the listed
 * keys to the tiers as accesses. */
static enum kv_step answer_end(struct kv_call *call, enum kv_error error)
{
    if (error != KV_OK) {
        return plan_failed(call, error);
    }
    for (size_t i = 0; i < call->txn.n_reads; i++) {
        const struct kv_read *read = call->txn.reads[i];
        if (read->may_be_folder && read->is_shown && read->values && !read->is_counted) {
            const struct list_accesses_answer answer = {.span = &read->span,
                                                        .rows = &read->rows,
                                                        .count = read->count,
                                                        .filter = read->search != NULL ||
                                                                  read->skips_hidden,
                                                        .more = read->rows.n < read->count};
            list_accesses_count(call, read->rows.rows, read->rows.n,
                                list_accesses_judge(call, &answer));
        }
    }
    return KV_STEP_DONE;
}

/* Builds the response after the commit. Rows that were rebased since then may be newer than a
 * change of users or roles, so rights are checked again in that case. */
static enum kv_step committed_answer(struct kv_call *call)
{
    const struct kv_txn *txn = &call->txn;
    enum kv_error error = KV_OK;

    call->revision = txn->committed;
    if (txn->is_rebased && kv_grants_changed(call)) {
        error = txn->plan->permit(call);
        for (size_t i = 0; i < txn->n_reads; i++) {
            error = txn->reads[i]->skips_hidden ? KV_DENIED : error;
        }
    }
    if (error != KV_OK) {
        return plan_failed(call, error);
    }
    return answer_end(call, answer_note(call));
}

/* ---- Rebasing the reads to txn->before ---- */

/* Returns whether the transaction searches a range into which it writes, as in a lock's "put my key,
 * and get the oldest". A crowd of others may be doing the same, however small the range is now. */
static bool is_of_queue(const struct kv_read *read)
{
    return read->search != NULL && read->is_written;
}

/* Returns whether an outdated read is repeated instead of rebased. A part of a range cannot be
 * rebased, and rebasing a queue would copy the keys of the whole crowd. */
static bool is_read_again(const struct kv_read *read)
{
    return read->rows.n < read->count || is_of_queue(read);
}

/* Advances txn->next to the next read that may be out of date. Returns false if there is none. */
static bool stale_find(struct kv_txn *txn)
{
    for (; txn->next < txn->n_reads; txn->next++) {
        const struct kv_read *read = txn->reads[txn->next];
        if (read->at == 0 && (read->revision < txn->before || read->is_inexact) &&
            !read->is_guarded && (read->is_shown || !txn->is_committed)) {
            return true;
        }
    }
    return false;
}

static enum kv_step stale_continue(struct kv_call *call);

static enum kv_step stale_lost(struct kv_call *call)
{
    call->txn.is_unaided = true;
    call->txn.is_contended = false;
    if (call->txn.is_committed) {
        return kv_fail(call, KV_UNCERTAIN);
    }
    return attempt_begin(call);
}

static enum kv_step stale_rebased(struct kv_call *call)
{
    struct kv_read *read = call->txn.reads[call->txn.next];

    read->count = read->rows.n;
    read->revision = call->txn.before;
    read->is_inexact = false;
    if (call->rebase.is_lost) {
        return stale_lost(call);
    }
    return stale_continue(call);
}

static enum kv_step stale_fetched(struct kv_call *call)
{
    read_take(&call->txn, &call->fetch);
    if (call->fetch.is_lost) {
        return stale_lost(call);
    }
    return stale_continue(call);
}

/* Brings the next outdated read to the revision txn->before. When none is left, builds the
 * response, or before a commit lets the plan decide again. */
static enum kv_step stale_continue(struct kv_call *call)
{
    struct kv_txn *txn = &call->txn;

    if (!stale_find(txn)) {
        if (txn->is_committed) {
            return committed_answer(call);
        }
        return decide(call);
    }
    struct kv_read *read = txn->reads[txn->next];
    txn->is_rebased = txn->is_committed;
    if (is_read_again(read)) {
        return read_fetch(call, txn->before, stale_fetched);
    }
    call->rebase = (struct rebase){.way = REBASE_FORWARD,
                                   .span = read->span,
                                   .view = read->skips_hidden ? &read->view : NULL,
                                   .after = read->revision,
                                   .upto = txn->before,
                                   .rows = &read->rows,
                                   .arena = &call->work,
                                   .values = read->values,
                                   .then = stale_rebased};
    return rebase_begin(call);
}

/* ---- Building and submitting the command, and handling its result ---- */

static bool has_history(const struct kv_call *call)
{
    struct replica_status status;

    replica_status(call->replica, &status);
    return status.history_oldest != 0 && !status.history_failing &&
           status.cold_disk.state != REPLICA_COLD_HANGS;
}

/* Records the command's revision and its counts of deleted keys. Then updates the unguarded reads,
 * and builds the response. */
static enum kv_step command_committed(struct kv_call *call)
{
    struct kv_txn *txn = &call->txn;
    const size_t first = txn->n_ops - txn->n_changes;
    const uint32_t *counts = call->reply->counts != NULL ? call->reply->counts + first : NULL;
    bool has_changed = false;

    for (size_t i = 0; i < txn->n_changes; i++) {
        const enum command_op_type type = txn->ops[first + i].type;
        has_changed = has_changed || (counts != NULL && counts[i] > 0) ||
                      (type != COMMAND_OP_DELETE && type != COMMAND_OP_DELETE_RANGE);
    }
    txn->committed = call->reply->revision;
    txn->before = txn->committed - has_changed;
    call->account.forces = txn->is_committed = txn->n_changes > 0 || must_be_replayable(call);
    txn->next = txn->is_committed ? 0 : txn->n_reads;
    if (counts != NULL &&
        (txn->counts = arena_copy(&call->work, counts, txn->n_changes * sizeof(*counts))) == NULL) {
        return kv_fail_memory(call);
    }
    if (txn->is_committed) {
        return stale_continue(call);
    }
    return committed_answer(call);
}

/* Handles the result of the command: a saved result of an earlier request, a success, an error, or
 * a conflict that leads to another attempt. */
static enum kv_step command_replied(struct kv_call *call)
{
    struct kv_txn *txn = &call->txn;
    const size_t first = txn->n_ops - txn->n_changes;

    if (must_be_replayable(call) && !txn->is_replay &&
        (call->status == 0 || call->status == REPLICA_FORGOTTEN) &&
        (call->reply->marks & COMMAND_REPEATED) != 0) {
        txn->is_replay = txn->is_fresh = true;
        txn->before = call->reply->revision - ((call->reply->marks & COMMAND_CHANGED) != 0);
        return attempt_begin(call);
    }
    txn->is_replay = false;
    if (call->status == 0) {
        call->contender = 0;
        return command_committed(call);
    }
    if (call->status != REPLICA_REFUSED && call->status != REPLICA_NO_LEASE) {
        return kv_fail_with(call, KV_REPLICA, call->status);
    }
    call->revision = call->reply->revision;
    /* With a request id, treat every refusal by the state machine as a failed guard. The refusal
     * may be the saved result of an earlier, different command with this id. So `refused_at`, the
     * index of the refused operation, is unreliable. */
    const bool is_guard = call->reply->refused_at < first || must_be_replayable(call);
    txn->refused_at = is_guard ? SIZE_MAX : call->reply->refused_at - first;
    if (call->status == REPLICA_NO_LEASE || txn->refused_at != SIZE_MAX || txn->is_final) {
        return kv_fail_with(call, KV_REFUSED, call->status);
    }
    /* Retry after the conflict. This node has applied the refused command, so its state is as fresh
     * as after a read index. */
    call->conflicts++;
    txn->is_fresh = true;
    txn->is_contended = !txn->is_unaided && has_history(call);
    return attempt_begin(call);
}

/* Returns whether a read whose rows go into the response is rebased after the commit, instead of
 * being guarded. A read is rebased after a conflict, if it has too many keys for a guard, or if it is
 * that of a queue. In all cases, the history must be available. */
static bool is_rebased_later(const struct kv_call *call, const struct kv_read *read)
{
    const struct kv_txn *txn = &call->txn;
    const bool is_costly = read->count > COMMAND_RANGE_KEYS_MAX ||
                           read->count > read->rows.n + GUARDED_SURPLUS_MAX || is_of_queue(read);

    return (txn->writes || must_be_replayable(call)) &&
           (txn->is_contended || (is_costly && !txn->is_unaided && has_history(call)));
}

/* Builds the command in txn->ops: the write's author and note, guards for the rows of the response,
 * and then the plan's guards and changes. */
static enum kv_error command_make(struct kv_call *call)
{
    struct kv_txn *txn = &call->txn;
    const size_t first = kv_write_first(&txn->options.origin);

    txn->ops_max = first + txn->options.ops_max + 1;
    for (size_t i = 0; i < txn->n_reads; i++) {
        txn->ops_max += txn->reads[i]->skips_hidden ? txn->reads[i]->view.n : 1;
    }
    txn->ops = arena_take(&call->work, txn->ops_max * sizeof(*txn->ops));
    if (txn->ops == NULL) {
        return KV_NO_ROOM;
    }
    write_origin(&txn->options.origin, txn->ops);
    txn->n_ops = first;
    for (size_t i = 0; i < txn->n_reads; i++) {
        if (txn->reads[i]->is_shown && !is_rebased_later(call, txn->reads[i])) {
            kv_txn_guard_read(call, txn->reads[i]);
        }
    }
    const enum kv_error error = txn->plan->command(call);
    if (txn->n_ops == first) {
        kv_txn_guard(call, &write_no_guard);
    }
    assert(txn->n_ops <= txn->ops_max);
    if (error != KV_OK) {
        return error;
    }
    return txn->n_ops - txn->n_changes - first > COMMAND_OPS_MAX ? KV_TOO_MANY_OPS : KV_OK;
}

static bool shows_keys(const struct kv_txn *txn)
{
    for (size_t i = 0; i < txn->n_reads; i++) {
        if (txn->reads[i]->is_shown) {
            return true;
        }
    }
    return false;
}

static enum kv_step command_send(struct kv_call *call)
{
    struct kv_txn *txn = &call->txn;
    enum kv_error error = command_make(call);

    if (error == KV_OK && (txn->writes || must_be_replayable(call)) && shows_keys(txn)) {
        error = answer_note(call);
    }
    if (error != KV_OK) {
        return plan_failed(call, error);
    }
    struct replica_operation *operation = replica_command_new(COMMAND_TXN, txn->ops, txn->n_ops);
    if (operation != NULL) {
        operation->is_dry = txn->options.is_dry;
    }
    return kv_submit(call, operation, command_replied);
}

/* Sends the command, after one preparation. The response may include a range that no guard
 * protects, and that is read again after the commit, as it was just before the command. This needs
 * the values that the command overwrites. So first send a dummy query for overwritten values, which
 * makes the engine keep such values in memory. */
static enum kv_step command_prepare(struct kv_call *call)
{
    for (size_t i = 0; i < call->txn.n_reads; i++) {
        const struct kv_read *read = call->txn.reads[i];
        if (read->at == 0 && read->is_shown && read->values && is_read_again(read) &&
            is_rebased_later(call, read)) {
            struct replica_operation *operation =
                replica_changes_new(NULL, 0, NULL, 0, UINT64_MAX, 0);
            if (operation != NULL) {
                operation->changes->is_of_present = true;
                operation->changes->detail = HISTORY_VALUES;
            }
            return kv_submit(call, operation, command_send);
        }
    }
    return command_send(call);
}

/* ---- Running one attempt of the transaction ---- */

static enum kv_step attempt_fresh(struct kv_call *call)
{
    call->txn.is_fresh = true;
    return attempt_begin(call);
}

static uint64_t latest_read(const struct kv_call *call)
{
    uint64_t latest = 0;

    for (size_t i = 0; i < call->txn.n_reads; i++) {
        const struct kv_read *read = call->txn.reads[i];
        /* The pages of an inexact read come from different revisions. read->revision is that of the
         * first page, but later rows may be as new as the applied revision. */
        const uint64_t newest = read->is_inexact ? kv_applied(call) : read->revision;
        latest = read->at == 0 && newest > latest ? newest : latest;
    }
    return latest != 0 ? latest : kv_applied(call);
}

/* Finishes a transaction that writes nothing, once all reads are done. First makes sure that all
 * reads are valid at one revision. */
static enum kv_step reads_answer(struct kv_call *call)
{
    struct kv_txn *txn = &call->txn;

    call->revision = txn->before = latest_read(call);
    txn->next = 0;
    if (stale_find(txn) && !txn->is_unaided) {
        return stale_continue(call);
    }
    /* The history lacks the changes for a rebase, so verify the reads with a command that has only
     * guards. A stale read skips this unless it needs a snapshot, and so works without a leader. */
    if (stale_find(txn) && (call->stale.index == 0 || txn->options.needs_snapshot)) {
        return command_send(call);
    }
    return answer_end(call, answer_note(call));
}

/* Lets the plan decide, and then does the missing reads, sends the command, or responds. Runs again
 * whenever the reads have changed, because the decision may change too. This terminates, because
 * the reads of all earlier decisions are kept. */
static enum kv_step decide(struct kv_call *call)
{
    struct kv_txn *txn = &call->txn;
    uint64_t past = 0; /* The highest revision that the client has named */

    if (kv_grants_changed(call)) {
        /* Start again, because the rows read so far may be newer than the change of rights. */
        call->grants_version = 0;
        return kv_go(call, attempt_begin, KV_STEP_AGAIN);
    }
    for (size_t i = 0; i < txn->n_reads; i++) {
        txn->reads[i]->is_shown = false;
    }
    txn->is_undecided = txn->writes = txn->is_final = false;
    const enum kv_error error = txn->plan->decide(call);
    if (error != KV_OK) {
        return plan_failed(call, error);
    }
    for (size_t i = 0; i < txn->n_reads; i++) {
        past = txn->reads[i]->at > past ? txn->reads[i]->at : past;
    }
    /* Wait for a read index if no write will verify the reads, or if the client has named a
     * revision. Afterwards this node has every revision that the client can know. */
    if (!txn->is_fresh && (past != 0 || (!txn->is_undecided && !txn->writes))) {
        return kv_confirm(call, attempt_fresh);
    }
    if (call->freshness.confirms_future && past > kv_applied(call) && call->stale.index != 0) {
        call->freshness.level = KV_CONFIRMED;
        return kv_fresh(call, attempt_fresh);
    }
    txn->next = 0;
    if (read_find(txn)) {
        return reads_continue(call);
    }
    assert(!txn->is_undecided);
    if (txn->writes || must_be_replayable(call)) {
        return command_prepare(call);
    }
    return reads_answer(call);
}

static enum kv_step attempt_begin(struct kv_call *call)
{
    struct kv_txn *txn = &call->txn;
    enum kv_error error = KV_OK;
    size_t places = 2;

    if (kv_grants_changed(call)) {
        error = txn->plan->permit(call);
    }
    kv_attempt(call, attempt_begin);
    if (error != KV_OK) {
        return plan_failed(call, error);
    }
    while (places < 2 * txn->options.reads_max) {
        places *= 2;
    }
    txn->n_reads = txn->n_ops = txn->n_changes = txn->shown_bytes = 0;
    txn->counts = NULL;
    txn->table_mask = places - 1;
    txn->table =
        arena_take_zeros(&call->work, places + txn->options.reads_max, sizeof(struct kv_read *));
    if (txn->table == NULL) {
        return kv_fail_memory(call);
    }
    txn->reads = txn->table + places;
    return decide(call);
}

static enum kv_step txn_begin(struct kv_call *call)
{
    struct kv_txn *txn = &call->txn;

    call->grants_version = call->losses = 0;
    call->stale.index = 0;
    (void)kv_grants_changed(call);
    const enum kv_error error = txn->plan->permit(call);
    if (error != KV_OK) {
        return plan_failed(call, error);
    }
    if (txn->options.is_read_only) {
        return kv_fresh(call, attempt_fresh);
    }
    return lease_permit(call, txn->options.uses, txn->options.n_uses, attempt_begin);
}

void kv_txn(struct kv_call *call, const struct kv_plan *plan, const struct kv_txn_options *options)
{
    call->txn = (struct kv_txn){.plan = plan, .options = *options};
    call->conflicts = 0;
    call->resume = txn_begin;
}
