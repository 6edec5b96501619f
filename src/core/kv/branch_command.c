/* Builds the Raft command for the selected operations of an "if, then, else" transaction.
 *
 * The command has guards: conditions that the state machine checks before it applies the changes.
 * They ensure that the comparisons still have the same outcome. The guards are as weak as possible,
 * so that concurrent writes rarely force a retry. No I/O.
 */
#include "core/kv/branch.h"

/* ---- Adding guards to the command ---- */

static void key_guard(struct kv_call *call, const struct kv_span *span,
                      enum kv_compare_target target, enum kv_compare_result result, uint64_t number)
{
    kv_txn_guard(call, &(struct kv_guard){span->from, target, result, number});
}

/* Adds a guard that requires the comparison to still have the outcome `holds`. Returns false if no
 * guard can express that. The state machine sees no values, compares numbers as unsigned, and can
 * check only the newest revision of a range. */
static bool outcome_guard(struct kv_call *call, const struct branch_compare *compare, bool holds)
{
    const struct kv_compare *request = compare->request;
    const struct kv_span *span = &compare->span;
    const enum kv_compare_target target = request->target;
    const uint64_t number = (uint64_t)request->number;
    const bool less = request->result == KV_LESS, greater = request->result == KV_GREATER;

    if (target == KV_COMPARE_VALUE ||
        ((less || greater) && (target == KV_COMPARE_LEASE || request->number < less))) {
        return false;
    }
    if (!span->single) {
        if (!holds || !less || target != KV_COMPARE_MOD) {
            return false;
        }
        kv_txn_guard_span(call, span, number - 1);
    } else if (less) {
        key_guard(call, span, target, holds ? KV_LESS : KV_GREATER, number - !holds);
    } else if (greater) {
        key_guard(call, span, target, holds ? KV_GREATER : KV_LESS, number + !holds);
    } else {
        const bool equal = (request->result == KV_EQUAL) == holds;
        key_guard(call, span, target, equal ? KV_EQUAL : KV_NOT_EQUAL, number);
    }
    return true;
}

/* Guards the outcome of a comparison. If that is impossible, requires instead that the compared
 * keys are unchanged. compare->read is NULL with the option `is_direct`, which reads nothing. */
static void compare_guard(struct kv_call *call, const struct branch_compare *compare, bool holds)
{
    if ((compare->read == NULL || !compare->read->is_guarded) && !compare->span.empty &&
        !outcome_guard(call, compare, holds)) {
        kv_txn_guard_read(call, compare->read);
    }
}

/* Adds guards for the state that an operation depends on: the comparisons of a branch, or the value
 * or lease that a put keeps. A put needs at most two guards, and a branch one for each comparison.
 */
static void op_guard(struct kv_call *call, const struct branch_op *op)
{
    const struct kv_op *request = op->request;

    if (op->failed != NULL) {
        compare_guard(call, op->failed, false);
    } else if (request->type == KV_BRANCH) {
        for (size_t i = 0; i < request->txn.n_compares; i++) {
            compare_guard(call, &op->compares[i], true);
        }
    } else if (request->type != KV_PUT || op->read == NULL || op->read->is_guarded) {
        return;
    } else if (request->put.ignore_value || call->branching->lacks_key) {
        kv_txn_guard_read(call, op->read);
    } else if (request->put.ignore_lease) {
        key_guard(call, &op->span, KV_COMPARE_MOD, KV_GREATER, 0);
        key_guard(call, &op->span, KV_COMPARE_LEASE, KV_EQUAL, kv_read_row(op->read).claims.lease);
    }
}

/* ---- Adding puts and deletes to the command ---- */

struct kv_change branch_put_change(const struct branch_op *op)
{
    const struct kv_put *put = &op->request->put;

    return (struct kv_change){.type = KV_CHANGE_PUT,
                              .key = put->key,
                              .value = put->ignore_value ? kv_read_row(op->read).value : put->value,
                              .flags = put->flags,
                              .expires_ms = put->expires_ms,
                              .lease = put->ignore_lease ? kv_read_row(op->read).claims.lease
                                                         : (uint64_t)put->lease,
                              .keeps_flags = !put->sets_flags,
                              .names_flags = put->names_flags,
                              .keeps_lease = put->keeps_lease,
                              .keeps_expiry = put->keeps_expiry};
}

static struct kv_change delete_change(const struct kv_span *span)
{
    return span->single ? (struct kv_change){.type = KV_CHANGE_DELETE, .key = span->from}
                        : (struct kv_change){
                              .type = KV_CHANGE_DELETE_RANGE, .key = span->from, .value = span->to};
}

enum kv_error branch_command(struct kv_call *call)
{
    const struct kv_branching *branching = call->branching;

    for (const struct branch_op *op = branching->ops; op < branching->end; op++) {
        if (op->runs) {
            op_guard(call, op);
        }
    }
    for (struct branch_op *op = branching->ops; op < branching->end && call->txn.writes; op++) {
        if (op->runs && branch_op_writes(op)) {
            const struct kv_change change =
                op->request->type == KV_PUT ? branch_put_change(op) : delete_change(&op->span);
            op->change = kv_txn_change(call, &change);
        }
    }
    return KV_OK;
}
