/* The command for the chosen path of a transaction: see txn.h. Its guards ask as little as they can, so that
 * the writes of others rarely refuse it. No I/O. */
#include "api/etcd/call.h"

/* ---- Guards ---- */

static void key_guard(struct txn *txn, const struct span *span, enum command_field field,
                      enum command_comparison comparison, uint64_t number)
{
    txn->command[txn->n_command++] =
        (struct command_op){.type = COMMAND_OP_GUARD,
                            .options = COMMAND_GUARD(field, comparison),
                            .key = span->from.at,
                            .key_len = span->from.n,
                            .flags = number};
}

static void range_guard(struct txn *txn, const struct span *span, uint64_t count, uint64_t newest)
{
    txn->command[txn->n_command++] = (struct command_op){.type = COMMAND_OP_GUARD_RANGE,
                                                         .key = span->from.at,
                                                         .key_len = span->from.n,
                                                         .value = span->to.at,
                                                         .value_len = span->to.n,
                                                         .flags = count,
                                                         .expires_ms = newest};
}

/* No key of the read may have changed. */
static void read_guard(struct txn *txn, struct txn_read *read)
{
    if (read->guarded || read->at != 0 || read->span.empty) {
        return;
    }
    read->guarded = true;
    if (read->span.single && read->kvs.n == read->count) {
        key_guard(txn, &read->span, COMMAND_MOD_REVISION, COMMAND_EQUAL,
                  read->kvs.n > 0 ? read->kvs.kvs[0].mod_revision : 0);
    } else {
        range_guard(txn, &read->span, read->count, read->revision);
    }
}

/* The compare must hold, or fail, as it did here. False: the state machine cannot tell, because it sees no
 * values and orders numbers without their sign. */
static bool outcome_guard(struct txn *txn, const struct txn_compare *compare, bool holds)
{
    static const enum command_field fields[] = {[ETCD_COMPARE_VERSION] = COMMAND_VERSION,
                                                [ETCD_COMPARE_CREATE] = COMMAND_CREATE_REVISION,
                                                [ETCD_COMPARE_MOD] = COMMAND_MOD_REVISION,
                                                [ETCD_COMPARE_LEASE] = COMMAND_KEY_LEASE};
    const struct etcd_compare *request = compare->request;
    const struct span *span = &compare->span;
    enum command_field field = fields[request->target];
    uint64_t number = (uint64_t)request->number;
    bool less = request->result == ETCD_LESS, greater = request->result == ETCD_GREATER;

    if (request->target == ETCD_COMPARE_VALUE ||
        ((less || greater) && (request->target == ETCD_COMPARE_LEASE || request->number < less))) {
        return false;
    }
    if (!span->single) {
        if (!holds || !less || request->target != ETCD_COMPARE_MOD) {
            return false;
        }
        range_guard(txn, span, COMMAND_ANY_NUMBER, number - 1);
    } else if (less) {
        key_guard(txn, span, field, holds ? COMMAND_LESS : COMMAND_GREATER, number - !holds);
    } else if (greater) {
        key_guard(txn, span, field, holds ? COMMAND_GREATER : COMMAND_LESS, number + !holds);
    } else {
        bool equal = (request->result == ETCD_EQUAL) == holds;
        key_guard(txn, span, field, equal ? COMMAND_EQUAL : COMMAND_NOT_EQUAL, number);
    }
    return true;
}

static void compare_guard(struct txn *txn, const struct txn_compare *compare, bool holds)
{
    if (!compare->read->guarded && !compare->span.empty && !outcome_guard(txn, compare, holds)) {
        read_guard(txn, compare->read);
    }
}

/* What the path and the changes depend on. At most two guards, beside one for each compare. */
static void op_guard(struct txn *txn, const struct txn_op *op)
{
    const struct etcd_op *request = op->request;

    if (op->failed != NULL) {
        compare_guard(txn, op->failed, false);
    } else if (request->type == ETCD_TXN) {
        for (size_t i = 0; i < request->txn.n_compares; i++) {
            compare_guard(txn, &op->compares[i], true);
        }
    } else if (request->type != ETCD_PUT || op->read == NULL || op->read->guarded) {
        return;
    } else if (request->put.ignore_value || txn->lacks_key) {
        read_guard(txn, op->read);
    } else if (request->put.ignore_lease) {
        key_guard(txn, &op->span, COMMAND_MOD_REVISION, COMMAND_GREATER, 0);
        key_guard(txn, &op->span, COMMAND_KEY_LEASE, COMMAND_EQUAL, op->read->kvs.kvs[0].lease);
    }
}

/* ---- Changes ---- */

/* A put through etcd keeps the flags, of which etcd knows nothing. */
static struct command_op put_op(const struct etcd_put *put, const struct txn_read *read)
{
    struct command_op op = {.type = COMMAND_OP_PUT,
                            .options = COMMAND_KEEP_FLAGS,
                            .key = put->key.at,
                            .key_len = put->key.n,
                            .value = put->value.at,
                            .value_len = put->value.n,
                            .lease = (uint64_t)put->lease};

    if (put->ignore_value) {
        op.value = read->kvs.kvs[0].value.at;
        op.value_len = read->kvs.kvs[0].value.n;
    }
    if (put->ignore_lease) {
        op.lease = read->kvs.kvs[0].lease;
    }
    return op;
}

static struct command_op delete_op(const struct span *span)
{
    return (struct command_op){.type = span->single ? COMMAND_OP_DELETE : COMMAND_OP_DELETE_RANGE,
                               .key = span->from.at,
                               .key_len = span->from.n,
                               .value = span->to.at,
                               .value_len = span->single ? 0 : span->to.n};
}

enum etcd_error txn_command_make(struct call *call)
{
    struct txn *txn = &call->txn;
    size_t n_max = txn->n_compares + 3 * (size_t)(txn->end - txn->ops);

    txn->command = arena_take(&call->work, n_max * sizeof(*txn->command));
    txn->n_command = 0;
    if (txn->command == NULL) {
        return ETCD_ANSWER_TOO_LARGE;
    }
    for (size_t i = 0; i < txn->n_reads && !txn->contended; i++) {
        if (txn->reads[i]->shown) {
            read_guard(txn, txn->reads[i]);
        }
    }
    for (const struct txn_op *op = txn->ops; op < txn->end; op++) {
        if (op->runs) {
            op_guard(txn, op);
        }
    }
    if (txn->n_command > COMMAND_OPS_MAX) {
        return ETCD_TOO_MANY_OPS;
    }
    for (struct txn_op *op = txn->ops; op < txn->end && txn->writes; op++) {
        if (op->runs && txn_op_writes(op)) {
            op->command = txn->n_command++;
            txn->command[op->command] = op->request->type == ETCD_PUT
                                            ? put_op(&op->request->put, op->read)
                                            : delete_op(&op->span);
        }
    }
    return ETCD_OK;
}
