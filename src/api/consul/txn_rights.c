/* See txn_rights.h. */
#include "api/consul/txn_rights.h"

#include "api/consul/entry.h"
#include "front/caller.h"
#include "http/lease_check.h"
#include "watch/ranges.h"

/* A verb needs all of its rights. A tree that is read leaves out what the caller may not see. */
static const unsigned needs[] = {
    [TXN_SET] = RIGHT_WRITE,
    [TXN_CAS] = RIGHT_READ | RIGHT_WRITE,
    [TXN_LOCK] = RIGHT_LOCK,
    [TXN_UNLOCK] = RIGHT_LOCK,
    [TXN_GET] = RIGHT_READ,
    [TXN_GET_OR_EMPTY] = RIGHT_READ,
    [TXN_GET_TREE] = 0,
    [TXN_CHECK_INDEX] = RIGHT_READ,
    [TXN_CHECK_SESSION] = RIGHT_READ,
    [TXN_CHECK_NOT_EXISTS] = RIGHT_READ,
    [TXN_DELETE] = RIGHT_WRITE,
    [TXN_DELETE_CAS] = RIGHT_READ | RIGHT_WRITE,
    [TXN_DELETE_TREE] = RIGHT_WRITE,
};

static bool op_may(struct request *request, const struct txn_op *op, unsigned right)
{
    struct loop *loop = request->loop;
    unsigned char end[TIERS_KEY_BYTES_MAX + 1];
    const struct scope scope =
        txn_verb_takes_prefix(op->verb)
            ? scope_keys(op->key, op->key_len, end, range_prefix_end(op->key, op->key_len, end))
            : scope_key(op->key, op->key_len);
    const enum verdict verdict = caller_check(loop, request->caller, right, scope);
    if (verdict != VERDICT_ALLOWED) {
        caller_refuse(request_take(request), loop, verdict, right);
    }
    return verdict == VERDICT_ALLOWED;
}

bool txn_may(struct request *request, struct txn_state *state)
{
    for (size_t i = 0; i < state->body->n; i++) {
        const struct txn_op *op = &state->body->ops[i];
        for (unsigned right = RIGHT_READ; right <= RIGHT_LOCK; right <<= 1) {
            if ((needs[op->verb] & right) != 0 && !op_may(request, op, right)) {
                return false;
            }
        }
    }
    for (size_t i = 0; i < state->n_keys; i++) {
        struct txn_key *key = &state->keys[i];
        key->is_hidden = !caller_has(request->loop, request->caller, RIGHT_READ,
                                     scope_key(key->key, key->key_len));
    }
    return true;
}

void txn_sessions_check(struct request *request, const struct txn_ops *body,
                        void (*allowed)(struct request *request))
{
    struct lease_use *uses = NULL;
    size_t n = 0;

    for (size_t i = 0; i < body->n; i++) {
        const struct txn_op *op = &body->ops[i];
        if (op->verb != TXN_LOCK || op->lease == 0) {
            continue;
        }
        if (uses == NULL) {
            uses = h2o_mem_alloc_pool(&request->req->pool, (body->n - i) * sizeof(*uses));
        }
        uses[n++] = (struct lease_use){op->lease, op->key, op->key_len};
    }
    lease_check(request, uses, n, allowed);
}

bool txn_may_lock(struct request *request, const struct txn_state *state)
{
    for (size_t i = 0; i < state->body->n; i++) {
        const struct txn_op *op = &state->body->ops[i];
        const struct tiers_record *record =
            op->verb == TXN_LOCK ? state->keys[op->at].record : NULL;
        if (record != NULL && entry_is_data(record) && !op_may(request, op, RIGHT_WRITE)) {
            return false;
        }
    }
    return true;
}
