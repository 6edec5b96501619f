/* Lays a transaction out, and checks what etcd checks before it begins one: see txn.h. No I/O. */
#include "api/etcd/call.h"

#include <stdlib.h>

static enum etcd_error put_check(const struct call *call, const struct etcd_put *put)
{
    if (put->ignore_value && put->value.n > 0) {
        return ETCD_VALUE_PROVIDED;
    }
    if (put->ignore_lease && put->lease != 0) {
        return ETCD_LEASE_PROVIDED;
    }
    return put->key.n > TIERS_KEY_BYTES_MAX || put->value.n > call->value_bytes_max ? ETCD_TOO_LARGE
                                                                                    : ETCD_OK;
}

/* ---- The layout ---- */

/* Adds the operations and compares of a transaction, those of inner ones included. */
static void txn_measure(const struct etcd_txn *request, size_t *n_ops, size_t *n_compares)
{
    const struct etcd_ops *branches[] = {&request->success, &request->failure};

    *n_compares += request->n_compares;
    for (size_t b = 0; b < 2; b++) {
        *n_ops += branches[b]->n;
        for (size_t i = 0; i < branches[b]->n; i++) {
            if (branches[b]->ops[i].type == ETCD_TXN) {
                txn_measure(&branches[b]->ops[i].txn, n_ops, n_compares);
            }
        }
    }
}

static enum etcd_error span_check(struct call *call, struct etcd_bytes key,
                                  struct etcd_bytes range_end, struct span *ret_span)
{
    if (key.n == 0) {
        return ETCD_EMPTY_KEY;
    }
    return span_make(&call->arena, key, range_end, ret_span) ? ETCD_OK : ETCD_BUSY;
}

static enum etcd_error op_add(struct call *call, const struct etcd_op *request,
                              struct txn_op *parent);

static enum etcd_error txn_add(struct call *call, struct txn_op *op)
{
    struct txn *txn = &call->txn;
    const struct etcd_txn *request = &op->request->txn;
    enum etcd_error error = ETCD_OK;

    op->compares = &txn->compares[txn->n_compares];
    txn->n_compares += request->n_compares;
    for (size_t i = 0; i < request->n_compares && error == ETCD_OK; i++) {
        const struct etcd_compare *compare = &request->compares[i];
        op->compares[i].request = compare;
        error = span_check(call, compare->key, compare->range_end, &op->compares[i].span);
    }
    for (size_t i = 0; i < request->success.n && error == ETCD_OK; i++) {
        error = op_add(call, &request->success.ops[i], op);
    }
    op->failure = txn->end;
    for (size_t i = 0; i < request->failure.n && error == ETCD_OK; i++) {
        error = op_add(call, &request->failure.ops[i], op);
    }
    op->end = txn->end;
    return error;
}

static enum etcd_error op_add(struct call *call, const struct etcd_op *request,
                              struct txn_op *parent)
{
    struct txn_op *op = call->txn.end++;
    enum etcd_error error;

    *op = (struct txn_op){.request = request, .parent = parent};
    switch (request->type) {
    case ETCD_PUT:
        error = span_check(call, request->put.key, (struct etcd_bytes){0}, &op->span);
        return error == ETCD_OK ? put_check(call, &request->put) : error;
    case ETCD_RANGE:
        return span_check(call, request->range.key, request->range.range_end, &op->span);
    case ETCD_DELETE_RANGE:
        return span_check(call, request->delete_range.key, request->delete_range.range_end,
                          &op->span);
    case ETCD_TXN:
        break;
    }
    return txn_add(call, op);
}

/* ---- Keys that are written twice ---- */

/* False: they lie in different branches of some transaction. */
static bool may_both_run(const struct txn_op *a, const struct txn_op *b)
{
    const struct txn_op *common = a->parent;

    while (b < common || b >= common->end) {
        common = common->parent;
    }
    return (a < common->failure) == (b < common->failure);
}

/* By key, then by place. If any two puts of a key may both run, two neighbours in this order may. */
static int puts_compare(const void *left, const void *right)
{
    const struct txn_op *a = *(const struct txn_op *const *)left;
    const struct txn_op *b = *(const struct txn_op *const *)right;
    int order = bytes_compare(a->span.from, b->span.from);

    return order != 0 ? order : (a > b) - (a < b);
}

static bool deletes_a_put(const struct txn_op *op, const struct txn_op **puts, size_t n)
{
    size_t from = 0, to = n;

    while (from < to) {
        size_t middle = from + (to - from) / 2;
        if (bytes_compare(puts[middle]->span.from, op->span.from) < 0) {
            from = middle + 1;
        } else {
            to = middle;
        }
    }
    for (; from < n && span_contains(&op->span, puts[from]->span.from); from++) {
        if (may_both_run(op, puts[from])) {
            return true;
        }
    }
    return false;
}

/* No path may put a key twice, nor put and delete it. */
static enum etcd_error branch_check(struct call *call, const struct txn_op *ops,
                                    const struct txn_op *end)
{
    size_t n = 0;

    if (end - ops < 2) {
        return ETCD_OK;
    }
    if (end - ops > COMMAND_OPS_MAX) {
        return ETCD_TOO_MANY_OPS;
    }
    const struct txn_op **puts = arena_take(&call->arena, (size_t)(end - ops) * sizeof(*puts));
    if (puts == NULL) {
        return ETCD_BUSY;
    }
    for (const struct txn_op *op = ops; op < end; op++) {
        if (op->request->type == ETCD_PUT) {
            puts[n++] = op;
        }
    }
    qsort(puts, n, sizeof(*puts), puts_compare);
    for (size_t i = 1; i < n; i++) {
        if (bytes_compare(puts[i - 1]->span.from, puts[i]->span.from) == 0 &&
            may_both_run(puts[i - 1], puts[i])) {
            return ETCD_DUPLICATE_KEY;
        }
    }
    for (const struct txn_op *op = ops; op < end; op++) {
        if (op->request->type == ETCD_DELETE_RANGE && deletes_a_put(op, puts, n)) {
            return ETCD_DUPLICATE_KEY;
        }
    }
    return ETCD_OK;
}

enum etcd_error txn_check(struct call *call)
{
    struct txn *txn = &call->txn;
    size_t n_ops = 0, n_compares = 0;

    txn_measure(&txn->request.txn, &n_ops, &n_compares);
    if (n_compares > COMMAND_OPS_MAX || n_ops > 2 * COMMAND_OPS_MAX) {
        return ETCD_TOO_MANY_OPS;
    }
    txn->ops = txn->end = arena_take(&call->arena, (n_ops + 1) * sizeof(*txn->ops));
    txn->compares = arena_take(&call->arena, n_compares * sizeof(*txn->compares));
    if (txn->ops == NULL || txn->compares == NULL) {
        return ETCD_BUSY;
    }
    enum etcd_error error = op_add(call, &txn->request, NULL);
    error = error == ETCD_OK ? branch_check(call, txn->ops + 1, txn->ops->failure) : error;
    return error == ETCD_OK ? branch_check(call, txn->ops->failure, txn->end) : error;
}
