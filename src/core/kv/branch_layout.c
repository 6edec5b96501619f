/* Flattens a nested "if, then, else" transaction into the arrays of branch.h, and validates it
 * before any key is read. No I/O. */
#include "core/kv/branch.h"

#include <stdlib.h>

static enum kv_error put_check(const struct kv_call *call, const struct kv_put *put)
{
    if (put->ignore_value && put->value.n > 0) {
        return KV_VALUE_PROVIDED;
    }
    if (put->ignore_lease && put->lease != 0) {
        return KV_LEASE_PROVIDED;
    }
    if (put->key.n > TIERS_LONG_KEY_BYTES_MAX) {
        return KV_KEY_TOO_LONG;
    }
    return put->value.n > call->value_bytes_max ? KV_TOO_LARGE : KV_OK;
}

/* ---- Flattening ---- */

/* Counts the operations and comparisons of a transaction, including nested ones, and adds them to
 * *n_ops and *n_compares. */
static void branch_measure(const struct kv_branch *request, size_t *n_ops, size_t *n_compares)
{
    const struct kv_ops *branches[] = {&request->success, &request->failure};

    *n_compares += request->n_compares;
    for (size_t b = 0; b < 2; b++) {
        *n_ops += branches[b]->n;
        for (size_t i = 0; i < branches[b]->n; i++) {
            if (branches[b]->ops[i].type == KV_BRANCH) {
                branch_measure(&branches[b]->ops[i].txn, n_ops, n_compares);
            }
        }
    }
}

static enum kv_error span_check(struct kv_call *call, struct kv_bytes key,
                                struct kv_bytes range_end, struct kv_span *ret_span)
{
    if (key.n == 0) {
        return KV_EMPTY_KEY;
    }
    return span_make(&call->arena, key, range_end, ret_span) ? KV_OK : KV_NO_ROOM;
}

static enum kv_error prefix_check(struct kv_call *call, struct kv_bytes prefix,
                                  struct kv_span *ret_span)
{
    return span_of_prefix(&call->arena, prefix, ret_span) ? KV_OK : KV_NO_ROOM;
}

static enum kv_error compare_add(struct kv_call *call, const struct kv_compare *request,
                                 struct branch_compare *compare)
{
    *compare = (struct branch_compare){.request = request};
    if (request->target != KV_COMPARE_PREFIX) {
        return span_check(call, request->key, request->range_end, &compare->span);
    }
    const struct kv_range newer = {.limit = 1, .min_mod_revision = request->number + 1};
    compare->newer = arena_copy(&call->arena, &newer, sizeof(newer));
    if (compare->newer == NULL) {
        return KV_NO_ROOM;
    }
    return prefix_check(call, request->key, &compare->span);
}

static enum kv_error op_add(struct kv_call *call, const struct kv_op *request,
                            struct branch_op *parent);

static enum kv_error branch_add(struct kv_call *call, struct branch_op *op)
{
    struct kv_branching *branching = call->branching;
    const struct kv_branch *request = &op->request->txn;

    op->compares = &branching->compares[branching->n_compares];
    branching->n_compares += request->n_compares;
    for (size_t i = 0; i < request->n_compares; i++) {
        const enum kv_error error = compare_add(call, &request->compares[i], &op->compares[i]);
        if (error != KV_OK) {
            return error;
        }
    }
    for (size_t i = 0; i < request->success.n; i++) {
        const enum kv_error error = op_add(call, &request->success.ops[i], op);
        if (error != KV_OK) {
            return error;
        }
    }
    op->failure = branching->end;
    for (size_t i = 0; i < request->failure.n; i++) {
        const enum kv_error error = op_add(call, &request->failure.ops[i], op);
        if (error != KV_OK) {
            return error;
        }
    }
    op->end = branching->end;
    return KV_OK;
}

static enum kv_error op_add(struct kv_call *call, const struct kv_op *request,
                            struct branch_op *parent)
{
    struct branch_op *op = call->branching->end++;
    enum kv_error error;

    *op = (struct branch_op){.request = request, .parent = parent};
    switch (request->type) {
    case KV_PUT:
        error = span_check(call, request->put.key, (struct kv_bytes){0}, &op->span);
        if (error != KV_OK) {
            return error;
        }
        return put_check(call, &request->put);
    case KV_RANGE:
        if (request->range.is_prefix) {
            return prefix_check(call, request->range.key, &op->span);
        }
        return span_check(call, request->range.key, request->range.range_end, &op->span);
    case KV_DELETE:
        if (request->delete_range.is_prefix) {
            return prefix_check(call, request->delete_range.key, &op->span);
        }
        return span_check(call, request->delete_range.key, request->delete_range.range_end,
                          &op->span);
    case KV_BRANCH:
        break;
    }
    return branch_add(call, op);
}

/* ---- Keys that are written twice ---- */

/* Returns whether both operations can run in the same request. They cannot if one is in the success
 * part of a transaction and the other is in its failure part. */
static bool may_both_run(const struct branch_op *a, const struct branch_op *b)
{
    const struct branch_op *common = a->parent;

    while (b < common || b >= common->end) {
        common = common->parent;
    }
    return (a < common->failure) == (b < common->failure);
}

/* Orders puts by key, then by position in the request. If any two puts of a key can both run, then
 * two adjacent puts in this order can, so only neighbours need to be compared. */
static int puts_compare(const void *left, const void *right)
{
    const struct branch_op *a = *(const struct branch_op *const *)left;
    const struct branch_op *b = *(const struct branch_op *const *)right;
    int order = kv_bytes_compare(a->span.from, b->span.from);

    return order != 0 ? order : (a > b) - (a < b);
}

static bool deletes_a_put(const struct branch_op *op, const struct branch_op **puts, size_t n)
{
    size_t from = 0, to = n;

    while (from < to) {
        size_t middle = from + (to - from) / 2;
        if (kv_bytes_compare(puts[middle]->span.from, op->span.from) < 0) {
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

/* Checks that the operations from `ops` to `end` are not too many. With `refuses_duplicates`, or if
 * they read a range, also checks that they can never put a key twice, or both put and delete it. */
static enum kv_error duplicates_check(struct kv_call *call, const struct branch_op *ops,
                                      const struct branch_op *end)
{
    size_t n = 0;

    if (end - ops < 2) {
        return KV_OK;
    }
    if (end - ops > COMMAND_OPS_MAX) {
        return KV_TOO_MANY_OPS;
    }
    bool refuses = call->branching->options.refuses_duplicates;
    for (const struct branch_op *op = ops; op < end; op++) {
        refuses |= op->request->type == KV_RANGE && !op->span.single;
    }
    if (!refuses) {
        return KV_OK;
    }
    const struct branch_op **puts = arena_take(&call->arena, (size_t)(end - ops) * sizeof(*puts));
    if (puts == NULL) {
        return KV_NO_ROOM;
    }
    for (const struct branch_op *op = ops; op < end; op++) {
        if (op->request->type == KV_PUT) {
            puts[n++] = op;
        }
    }
    qsort(puts, n, sizeof(*puts), puts_compare);
    for (size_t i = 1; i < n; i++) {
        if (kv_bytes_compare(puts[i - 1]->span.from, puts[i]->span.from) == 0 &&
            may_both_run(puts[i - 1], puts[i])) {
            return KV_DUPLICATE_KEY;
        }
    }
    for (const struct branch_op *op = ops; op < end; op++) {
        if (op->request->type == KV_DELETE && deletes_a_put(op, puts, n)) {
            return KV_DUPLICATE_KEY;
        }
    }
    return KV_OK;
}

enum kv_error branch_layout(struct kv_call *call)
{
    struct kv_branching *branching = call->branching;
    size_t n_ops = 0, n_compares = 0;

    branch_measure(&branching->request.txn, &n_ops, &n_compares);
    if (n_compares > COMMAND_OPS_MAX || n_ops > 2 * COMMAND_OPS_MAX) {
        return KV_TOO_MANY_OPS;
    }
    branching->ops = branching->end =
        arena_take(&call->arena, (n_ops + 1) * sizeof(*branching->ops));
    branching->compares = arena_take(&call->arena, n_compares * sizeof(*branching->compares));
    if (branching->ops == NULL || branching->compares == NULL) {
        return KV_NO_ROOM;
    }
    enum kv_error error = op_add(call, &branching->request, NULL);
    if (error != KV_OK) {
        return error;
    }
    error = duplicates_check(call, branching->ops + 1, branching->ops->failure);
    if (error != KV_OK) {
        return error;
    }
    return duplicates_check(call, branching->ops->failure, branching->end);
}
