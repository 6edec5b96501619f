/* What each operation of a transaction has done: see txn.h. Reads show the keys as they were before the
 * transaction, with the changes of the operations before the read. No I/O. */
#include "api/etcd/call.h"
#include "api/etcd/kvs.h"
#include "api/etcd/select.h"

static void delete_show(struct etcd_kvs *kvs, const struct span *span)
{
    size_t kept = 0;

    for (size_t i = 0; i < kvs->n; i++) {
        if (!span_contains(span, kvs->kvs[i].key)) {
            kvs->kvs[kept++] = kvs->kvs[i];
        }
    }
    kvs->n = kept;
}

/* Only the first rows are in order. False: out of memory. */
static bool put_show(struct call *call, struct etcd_kvs *kvs, size_t n_sorted,
                     const struct command_op *put)
{
    const struct etcd_bytes key = {put->key, put->key_len};
    struct etcd_kv *old = kvs_find(kvs->kvs, n_sorted, key);
    const struct etcd_kv kv = {.key = key,
                               .value = {put->value, put->value_len},
                               .create_revision =
                                   old != NULL ? old->create_revision : call->revision,
                               .mod_revision = call->revision,
                               .version = old != NULL ? old->version + 1 : 1,
                               .lease = put->lease};

    if (old == NULL) {
        return kvs_add(&call->work, kvs, kv);
    }
    *old = kv;
    return true;
}

/* The keys of an operation's read, after the operations before it. No key is put twice, nor put and deleted.
 * So the deletes can come first. False: out of memory. */
static bool read_show(struct call *call, const struct txn_op *reader, struct etcd_kvs *kvs)
{
    const struct txn *txn = &call->txn;
    const struct txn_read *read = reader->read;

    kvs->n = kvs->capacity = read->kvs.n;
    kvs->kvs = arena_copy(&call->work, read->kvs.kvs, kvs->n * sizeof(*kvs->kvs));
    if (kvs->kvs == NULL || !txn->writes || read->at != 0 || reader->request->type == ETCD_PUT) {
        return kvs->kvs != NULL;
    }
    for (const struct txn_op *op = txn->ops; op < reader; op++) {
        if (op->runs && op->request->type == ETCD_DELETE_RANGE) {
            delete_show(kvs, &op->span);
        }
    }
    size_t n_sorted = kvs->n;
    for (const struct txn_op *op = txn->ops; op < reader; op++) {
        if (op->runs && op->request->type == ETCD_PUT &&
            span_contains(&read->span, op->span.from) &&
            !put_show(call, kvs, n_sorted, &txn->command[op->command])) {
            return false;
        }
    }
    if (kvs->n > n_sorted) {
        kvs_sort(kvs);
    }
    return true;
}

/* *revision is that of the operations before, and becomes this one's. False: out of memory. */
static bool op_answer(struct call *call, struct txn_op *op, uint64_t *revision,
                      struct etcd_op_answer *answer)
{
    const struct etcd_op *request = op->request;

    answer->type = request->type;
    switch (request->type) {
    case ETCD_TXN:
        op->answer = answer;
        answer->succeeded = op->failed == NULL;
        answer->answers = arena_take_zeros(
            &call->work, answer->succeeded ? request->txn.success.n : request->txn.failure.n,
            sizeof(*answer));
        return answer->answers != NULL;
    case ETCD_PUT:
        answer->revision = *revision = call->revision;
        return !request->put.prev_kv || read_show(call, op, &answer->kvs);
    case ETCD_DELETE_RANGE:
        answer->count =
            txn_op_writes(op) && call->txn.counts != NULL ? call->txn.counts[op->command] : 0;
        answer->revision = *revision = answer->count > 0 ? call->revision : *revision;
        return !request->delete_range.prev_kv || read_show(call, op, &answer->kvs);
    case ETCD_RANGE:
        break;
    }
    if (!read_show(call, op, &answer->kvs)) {
        return false;
    }
    answer->revision = *revision;
    select_keys(&request->range, answer->kvs, op->read->count - op->read->kvs.n + answer->kvs.n,
                answer);
    return true;
}

bool txn_answer(struct call *call)
{
    const struct txn *txn = &call->txn;
    struct etcd_op_answer *whole = arena_take_zeros(&call->work, 1, sizeof(*whole));
    uint64_t revision = txn->before;

    if (whole == NULL || !op_answer(call, txn->ops, &revision, whole)) {
        return false;
    }
    for (struct txn_op *op = txn->ops + 1; op < txn->end; op++) {
        struct etcd_op_answer *parent = op->parent->answer;
        if (op->runs && !op_answer(call, op, &revision, &parent->answers[parent->n_answers++])) {
            return false;
        }
    }
    call->succeeded = whole->succeeded;
    call->answers = whole->answers;
    call->n_answers = whole->n_answers;
    return true;
}
