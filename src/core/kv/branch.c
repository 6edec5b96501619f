/* Implements kv_branch(), the "if, then, else" transaction, as a plan for kv_txn() (see txn.h). The
 * steps are:
 *
 * - Flatten and validate the request (branch_layout.c).
 * - Check the caller's rights for both branches: permit().
 * - Evaluate the comparisons, choose the operations that run, and request their reads: decide().
 * - Build the command for the Raft log (branch_command.c).
 * - Build the result of each operation (branch_results.c).
 *
 * Comparisons in nested transactions see the keys as they were before the outermost transaction. No
 * I/O.
 */
#include "core/kv/branch.h"

#include "core/kv/list_accesses.h"
#include "core/kv/select.h"

#include <assert.h>
#include <stdckdint.h>

/* A search reads its whole range if it follows more writes into that range than this. */
#define SEARCH_WRITES_MAX 16

/* ---- Rights: they depend only on the request, so a denial reveals nothing about the keys ---- */

static bool op_permit(struct kv_call *call, const struct branch_op *op)
{
    const struct kv_op *request = op->request;
    const unsigned to_write =
        GRANTS_RIGHT_WRITE | (call->branching->options.assumes_write ? GRANTS_RIGHT_READ : 0);
    bool reads = true;

    switch (request->type) {
    case KV_BRANCH:
        return true;
    /* A put that keeps the old value or lease needs the read right, because it reveals whether the
     * key exists. */
    case KV_PUT:
        reads = request->put.prev_kv || request->put.ignore_value || request->put.ignore_lease;
        break;
    case KV_DELETE:
        reads = request->delete_range.prev_kv;
        break;
    case KV_RANGE:
        break;
    }
    return (request->type == KV_RANGE || kv_permit_span(call, to_write, &op->span)) &&
           (!reads || kv_permit_span(call, GRANTS_RIGHT_READ, &op->span));
}

static enum kv_error permit(struct kv_call *call)
{
    const struct kv_branching *branching = call->branching;

    if (branching->options.is_permitted ||
        !grants_identity_is_checked(call->host->grants(call), call->identity)) {
        return KV_OK;
    }
    for (size_t i = 0; i < branching->n_compares; i++) {
        const struct branch_compare *compare = &branching->compares[i];
        const bool is_token = compare->request->target == KV_COMPARE_TOKEN;
        if (!kv_permit_span(call,
                            is_token ? GRANTS_RIGHT_READ | GRANTS_RIGHT_LOCK : GRANTS_RIGHT_READ,
                            &compare->span)) {
            return call->error;
        }
    }
    for (const struct branch_op *op = branching->ops; op < branching->end; op++) {
        if (!op_permit(call, op)) {
            return call->error;
        }
    }
    return KV_OK;
}

/* ---- Evaluating the comparisons ---- */

static bool result_holds(enum kv_compare_result result, int order)
{
    switch (result) {
    case KV_EQUAL:
        return order == 0;
    case KV_GREATER:
        return order > 0;
    case KV_LESS:
        return order < 0;
    case KV_NOT_EQUAL:
        return order != 0;
    }
    return false;
}

static bool key_passes(const struct kv_compare *compare, const struct kv_row *kv)
{
    int64_t number = 0;

    switch (compare->target) {
    case KV_COMPARE_VALUE:
        return result_holds(compare->result, kv_bytes_compare(kv->value, compare->value));
    case KV_COMPARE_VERSION:
        number = (int64_t)kv->version;
        break;
    case KV_COMPARE_CREATE:
        number = (int64_t)kv->create_revision;
        break;
    case KV_COMPARE_MOD:
        number = (int64_t)kv->mod_revision;
        break;
    case KV_COMPARE_LEASE:
        number = (int64_t)kv->claims.lease;
        break;
    case KV_COMPARE_PREFIX:
    case KV_COMPARE_TOKEN:
    case KV_COMPARE_HOLDER:
    case KV_COMPARE_IS_DATA:
        assert(!"the row of a key does not tell it");
    }
    return result_holds(compare->result, (number > compare->number) - (number < compare->number));
}

/* If no key was written since the named revision, each key existed then. So a key was deleted if
 * and only if there were more keys. */
static bool prefix_is_unchanged(const struct branch_compare *compare)
{
    return compare->read->rows.n == 0 &&
           (compare->past == NULL || compare->past->count == compare->read->count);
}

static bool compare_holds(const struct branch_compare *evaluated)
{
    static const struct kv_row absent;
    const struct kv_compare *compare = evaluated->request;
    const struct kv_read *read = evaluated->read;

    if (compare->target == KV_COMPARE_PREFIX) {
        return result_holds(compare->result, !prefix_is_unchanged(evaluated));
    }
    if (read->rows.n == 0) {
        return compare->target == KV_COMPARE_VALUE ? compare->holds_if_absent
                                                   : key_passes(compare, &absent);
    }
    for (size_t i = 0; i < read->rows.n; i++) {
        if (!key_passes(compare, &read->rows.rows[i])) {
            return false;
        }
    }
    return true;
}

static const struct branch_compare *first_failed(const struct branch_op *op)
{
    for (size_t i = 0; i < op->request->txn.n_compares; i++) {
        if (!compare_holds(&op->compares[i])) {
            return &op->compares[i];
        }
    }
    return NULL;
}

/* ---- Choosing the operations that run ---- */

/* Requests the number of keys that a compared prefix had at the named revision, if the outcome
 * depends on it. Returns false if out of memory. */
static bool request_past_count(struct kv_call *call, struct branch_compare *compare)
{
    const struct kv_compare *request = compare->request;

    compare->past = NULL;
    if (request->target != KV_COMPARE_PREFIX || request->number == 0 || !compare->read->is_known ||
        compare->read->rows.n > 0) {
        return true;
    }
    compare->past = kv_txn_read(
        call, &(struct kv_read){.span = compare->span, .at = (uint64_t)request->number});
    if (compare->past == NULL) {
        return false;
    }
    call->txn.is_undecided |= !compare->past->is_known;
    return true;
}

/* Requests the reads for all comparisons, and sets txn.is_undecided if any of them is still
 * pending. Returns false if out of memory. */
static bool request_compare_reads(struct kv_call *call)
{
    const struct kv_branching *branching = call->branching;

    for (size_t i = 0; i < branching->n_compares; i++) {
        struct branch_compare *compare = &branching->compares[i];
        compare->read = kv_txn_read(
            call, &(struct kv_read){.span = compare->span,
                                    .keep = SIZE_MAX,
                                    .search = compare->newer,
                                    .values = compare->request->target == KV_COMPARE_VALUE});
        if (compare->read == NULL || !request_past_count(call, compare)) {
            return false;
        }
        call->txn.is_undecided |= !compare->read->is_known;
    }
    for (const struct branch_op *op = branching->ops; call->txn.is_undecided && op < branching->end;
         op++) {
        if (branch_op_writes(op)) {
            kv_txn_mark_written(call, &op->span);
        }
    }
    return true;
}

static bool may_change(const struct branch_op *op, const struct branch_op *reader)
{
    return branch_op_writes(op) && (span_contains(&reader->span, op->span.from) ||
                                    span_contains(&op->span, reader->span.from));
}

/* Returns whether an operation that runs before `reader` may change one of the keys that `reader`
 * reads. */
static bool follows_change(const struct kv_branching *branching, const struct branch_op *reader)
{
    for (const struct branch_op *op = branching->ops; op < reader; op++) {
        if (op->runs && may_change(op, reader)) {
            return true;
        }
    }
    return false;
}

/* Spares a search with a limit from reading its whole range after a few writes of single keys, as
 * in a lock's "put my key, and get the oldest". Each write can displace at most one row. So `need`
 * asks for that many more rows, and the written keys are read singly. Leaves `need` unchanged if
 * there are other writes. Returns false if out of memory. */
static bool search_widen(struct kv_call *call, struct branch_op *reader, struct kv_read *need)
{
    struct branch_op *const ops = call->branching->ops;
    struct kv_range range = reader->request->range;
    int64_t n_writes = 0;

    /* Count the writes that do not run too, so that every decision asks for the same read. */
    for (const struct branch_op *op = ops; op < reader; op++) {
        if (may_change(op, reader) && (!op->span.single || ++n_writes > SEARCH_WRITES_MAX)) {
            return true;
        }
    }
    if (ckd_add(&range.limit, range.limit, n_writes)) {
        return true;
    }
    if (reader->widened == NULL) {
        reader->widened = arena_copy(&call->arena, &range, sizeof(range));
    }
    need->search = reader->widened;
    need->is_written = true;
    for (struct branch_op *op = ops; op < reader; op++) {
        if (!op->runs || !may_change(op, reader)) {
            continue;
        }
        op->stored = kv_txn_read(call, &(struct kv_read){.span = op->span,
                                                         .keep = SIZE_MAX,
                                                         .values = need->values,
                                                         .is_shown = true,
                                                         .is_written = true});
        if (op->stored == NULL) {
            return false;
        }
    }
    return reader->widened != NULL;
}

/* Requests the read that an operation needs, if any, and stores it in op->read. Returns false if
 * out of memory. */
static bool request_op_read(struct kv_call *call, struct branch_op *op)
{
    const struct kv_op *request = op->request;
    struct kv_read need = {.span = op->span, .keep = SIZE_MAX, .is_written = branch_op_writes(op)};
    bool reads = false;

    switch (request->type) {
    case KV_RANGE:
        reads = need.is_shown = need.is_asked = true;
        need.at = request->range.revision > 0 ? (uint64_t)request->range.revision : 0;
        need.values = select_values(&request->range);
        need.may_be_folder = list_accesses_is_list(&request->range, &op->span);
        /* Apply the request's limit and filters during the read if the transaction writes nothing,
         * if the read is at a given revision, or if it is a range with a limit that no earlier
         * write of this transaction affects. Otherwise read all rows, because the result may have
         * to show those writes. */
        if (!call->txn.writes || need.at != 0 ||
            (request->range.limit > 0 && !op->span.single &&
             !follows_change(call->branching, op))) {
            need.keep = select_keep(&request->range);
            need.search =
                select_is_search(&request->range) && !op->span.single ? &request->range : NULL;
        } else if (request->range.limit > 0 && !op->span.single &&
                   select_is_search(&request->range) && !search_widen(call, op, &need)) {
            return false;
        }
        break;
    case KV_PUT:
        need.is_shown = request->put.prev_kv;
        need.values = need.is_shown || request->put.ignore_value;
        reads = need.values || request->put.ignore_lease;
        break;
    case KV_DELETE:
        reads = need.is_shown = need.values = request->delete_range.prev_kv;
        break;
    case KV_BRANCH:
        break;
    }
    if (!reads) {
        op->read = NULL;
        return true;
    }
    op->read = kv_txn_read(call, &need);
    return op->read != NULL;
}

static bool lacks_key(const struct branch_op *op)
{
    const struct kv_put *put = &op->request->put;

    return op->request->type == KV_PUT && (put->ignore_value || put->ignore_lease) &&
           op->read != NULL && op->read->is_known && op->read->count == 0;
}

/* Evaluates the comparisons, marks the operations that run, and requests their reads. kv_txn()
 * calls it again until all reads are done. */
static enum kv_error decide(struct kv_call *call)
{
    struct kv_branching *branching = call->branching;
    struct kv_txn *txn = &call->txn;

    txn->is_final = txn->writes = branching->options.is_direct;
    if (!txn->is_final && !request_compare_reads(call)) {
        return KV_NO_ROOM;
    }
    if (txn->is_undecided) {
        return KV_OK;
    }
    for (struct branch_op *op = branching->ops; op < branching->end; op++) {
        const struct branch_op *parent = op->parent;
        const bool is_wanted =
            !branching->options.is_dry || (txn->options.is_dry && branch_op_writes(op));
        op->runs = parent == NULL || (parent->runs && is_wanted &&
                                      (op < parent->failure) == (parent->failed == NULL));
        op->failed =
            op->runs && op->request->type == KV_BRANCH && !txn->is_final ? first_failed(op) : NULL;
        txn->writes = txn->writes || (op->runs && branch_op_writes(op));
    }
    branching->lacks_key = false;
    for (struct branch_op *op = branching->ops; op < branching->end; op++) {
        if (op->runs && !request_op_read(call, op)) {
            return KV_NO_ROOM;
        }
        branching->lacks_key = branching->lacks_key || (op->runs && lacks_key(op));
    }
    txn->writes = txn->writes && !branching->lacks_key;
    return KV_OK;
}

/* ---- Entry point ---- */

/* Derives the remaining transaction options from the flattened request: the leases that it uses,
 * its size limits, and whether stale reads suffice. Returns false if out of memory. */
static bool options_complete(struct kv_call *call)
{
    struct kv_branching *branching = call->branching;
    struct kv_txn_options *options = &branching->options.txn;
    const size_t n_ops = (size_t)(branching->end - branching->ops);
    bool is_serializable = n_ops > 1;
    size_t capacity = 0;

    for (const struct branch_op *op = branching->ops + 1; op < branching->end; op++) {
        const struct kv_op *request = op->request;
        is_serializable =
            is_serializable && request->type == KV_RANGE && request->range.serializable;
        if (request->type != KV_PUT || request->put.lease == 0) {
            continue;
        }
        if (!arena_reserve(&call->arena, &options->uses, options->n_uses, &capacity,
                           sizeof(*options->uses))) {
            return false;
        }
        options->uses[options->n_uses++] =
            (struct kv_lease_use){.lease = (uint64_t)request->put.lease, .key = request->put.key};
    }
    /* A search needs another read if a later decision runs a write into its range. */
    options->reads_max = 2 * (branching->n_compares + n_ops);
    options->ops_max = branching->n_compares + 3 * n_ops;
    options->is_read_only |= is_serializable;
    if (is_serializable) {
        call->freshness = (struct kv_freshness){.level = KV_STALE};
    }
    return true;
}

static enum kv_step branch_begin(struct kv_call *call)
{
    static const struct kv_plan plan = {permit, decide, branch_command, branch_results};
    const enum kv_error error = branch_layout(call);

    if (error == KV_NO_ROOM || (error == KV_OK && !options_complete(call))) {
        return kv_fail_memory(call);
    }
    if (error != KV_OK) {
        return kv_fail(call, error);
    }
    kv_txn(call, &plan, &call->branching->options.txn);
    return KV_STEP_AGAIN;
}

void kv_branch(struct kv_call *call, const struct kv_branch *branch,
               const struct kv_branch_options *options)
{
    const struct kv_branching branching = {.request = {.type = KV_BRANCH, .txn = *branch},
                                           .options = *options};

    call->branching = arena_copy(&call->arena, &branching, sizeof(branching));
    call->resume = call->branching != NULL ? branch_begin : kv_fail_memory;
}
