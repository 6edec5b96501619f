/* Builds the result of each operation of an "if, then, else" transaction. A read returns the keys
 * as they were before the transaction, with the changes of the preceding operations applied. No
 * I/O. */
#include "core/kv/branch.h"
#include "core/kv/select.h"
#include "runtime/expiry_time.h"

static void apply_delete(struct kv_rows *rows, const struct kv_span *span)
{
    size_t kept = 0;

    for (size_t i = 0; i < rows->n; i++) {
        if (!span_contains(span, rows->rows[i].key)) {
            rows->rows[kept++] = rows->rows[i];
        }
    }
    rows->n = kept;
}

/* Applies a put to `rows`: updates the key's row, or appends a new one. The key keeps its lock.
 * Only the first `n_sorted` rows are sorted and searched. Returns false if out of memory. */
static bool apply_put(struct kv_call *call, struct kv_rows *rows, size_t n_sorted,
                      const struct branch_op *op)
{
    const struct kv_change put = branch_put_change(op);
    struct kv_row *old = kv_rows_find(rows->rows, n_sorted, put.key);
    struct kv_row row = old != NULL ? *old : (struct kv_row){.create_revision = call->revision};

    row.key = put.key;
    row.value = put.value;
    row.mod_revision = call->revision;
    row.version++;
    row.flags = write_flags_after(&put, row.flags);
    row.expires_ms = put.keeps_expiry ? row.expires_ms : expiry_time_from_unix(put.expires_ms);
    row.claims.lease = put.keeps_lease ? row.claims.lease : put.lease;
    if (old != NULL) {
        *old = row;
    }
    return old != NULL || kv_rows_add(&call->work, rows, row);
}

/* Adds the stored rows of the keys that were written before a widened search, where its own rows
 * lack them. Returns false if out of memory. */
static bool written_add(struct kv_call *call, const struct branch_op *reader, struct kv_rows *rows)
{
    for (const struct branch_op *op = call->branching->ops; op < reader; op++) {
        if (!op->runs || !branch_op_writes(op) || !span_contains(&reader->span, op->span.from) ||
            op->stored->rows.n == 0 || kv_rows_find(rows->rows, rows->n, op->span.from) != NULL) {
            continue;
        }
        if (!kv_rows_add(&call->work, rows, op->stored->rows.rows[0])) {
            return false;
        }
        kv_rows_sort(rows);
    }
    return true;
}

/* Sets *rows to the keys that `reader` sees: the rows that were read, with the changes of the
 * preceding operations applied. Returns false if out of memory.
 *
 * For a single key, the changes are applied in order. For a range, all deletes are applied first.
 * That is correct because ranges are read only in branches that write no key twice.
 */
static bool build_visible_rows(struct kv_call *call, struct branch_op *reader, struct kv_rows *rows)
{
    const struct kv_branching *branching = call->branching;
    const struct kv_read *read = reader->read;
    const bool is_single = read->span.single;

    rows->n = rows->capacity = read->rows.n;
    rows->rows = arena_copy(&call->work, read->rows.rows, rows->n * sizeof(*rows->rows));
    if (rows->rows == NULL || !call->txn.writes || read->at != 0 ||
        reader->request->type == KV_PUT) {
        return rows->rows != NULL;
    }
    if (reader->widened != NULL && read->search == reader->widened &&
        !written_add(call, reader, rows)) {
        return false;
    }
    reader->n_stored_rows = rows->n;
    for (const struct branch_op *op = branching->ops; op < reader && !is_single; op++) {
        if (op->runs && op->request->type == KV_DELETE) {
            apply_delete(rows, &op->span);
        }
    }
    const size_t n_sorted = rows->n;
    for (const struct branch_op *op = branching->ops; op < reader; op++) {
        if (op->runs && op->request->type == KV_DELETE && is_single) {
            apply_delete(rows, &op->span);
        } else if (op->runs && op->request->type == KV_PUT &&
                   span_contains(&read->span, op->span.from) &&
                   !apply_put(call, rows, is_single ? rows->n : n_sorted, op)) {
            return false;
        }
    }
    if (rows->n > n_sorted) {
        kv_rows_sort(rows);
    }
    return true;
}

/* Fills in the result of one operation. *revision is the revision after the preceding operations,
 * and is updated if this operation changes a key. Returns false if out of memory. */
static bool op_result(struct kv_call *call, struct branch_op *op, uint64_t *revision,
                      struct kv_result *result)
{
    const struct kv_op *request = op->request;

    *result = (struct kv_result){.type = request->type};
    switch (request->type) {
    case KV_BRANCH:
        op->answer = result;
        result->succeeded = op->failed == NULL;
        result->answers = arena_take(
            &call->work, (result->succeeded ? request->txn.success.n : request->txn.failure.n) *
                             sizeof(*result));
        return result->answers != NULL;
    case KV_PUT:
        result->revision = *revision = call->revision;
        return !request->put.prev_kv || build_visible_rows(call, op, &result->kvs);
    case KV_DELETE:
        result->count =
            branch_op_writes(op) && call->txn.counts != NULL ? call->txn.counts[op->change] : 0;
        result->revision = *revision = result->count > 0 ? call->revision : *revision;
        return !request->delete_range.prev_kv || build_visible_rows(call, op, &result->kvs);
    case KV_RANGE:
        break;
    }
    op->n_stored_rows = op->read->rows.n;
    if (!call->txn.writes && !select_changes_rows(&request->range)) {
        result->kvs = op->read->rows; /* Nothing changes these rows, so they need no copy */
    } else if (!build_visible_rows(call, op, &result->kvs)) {
        return false;
    }
    result->revision = *revision;
    select_keys(&request->range, result->kvs, op->read->count - op->n_stored_rows + result->kvs.n,
                op->read->is_cut, result);
    return true;
}

enum kv_error branch_results(struct kv_call *call)
{
    const struct kv_branching *branching = call->branching;
    uint64_t revision = call->txn.before;

    if (branching->lacks_key) {
        return KV_KEY_NOT_FOUND;
    }
    for (struct branch_op *op = branching->ops; op < branching->end; op++) {
        if (!op->runs) {
            continue;
        }
        struct kv_result *parent = op->parent != NULL ? op->parent->answer : NULL;
        struct kv_result *result = &call->result;
        if (parent != NULL) {
            result = &parent->answers[parent->n_answers++];
        }
        if (!op_result(call, op, &revision, result)) {
            return KV_NO_ROOM;
        }
        for (size_t i = 0; i < result->kvs.n; i++) {
            if (!kv_txn_show(call, &result->kvs.rows[i])) {
                return KV_ANSWER_TOO_LARGE;
            }
        }
    }
    return KV_OK;
}
