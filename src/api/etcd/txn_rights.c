/* The rights that a transaction needs: see txn.h. They follow from the request alone, so that a refusal tells
 * nothing about the keys. */
#include "api/etcd/permit.h"

static bool op_permit(struct call *call, const struct txn_op *op)
{
    const struct etcd_op *request = op->request;
    bool reads = true;

    switch (request->type) {
    case ETCD_TXN:
        return true;
    case ETCD_PUT: /* One that keeps something fails if the key is absent */
        reads = request->put.prev_kv || request->put.ignore_value || request->put.ignore_lease;
        break;
    case ETCD_DELETE_RANGE:
        reads = request->delete_range.prev_kv;
        break;
    case ETCD_RANGE:
        break;
    }
    return (request->type == ETCD_RANGE || permit_span(call, RIGHT_WRITE, &op->span)) &&
           (!reads || permit_span(call, RIGHT_READ, &op->span));
}

bool txn_permit(struct call *call)
{
    struct txn *txn = &call->txn;
    const uint64_t version = loop_grants(call->loop)->version + 1;

    /* An election checks the keys of its transactions by its own rules. */
    if (txn->permitted_version == version || call->election != NULL) {
        return true;
    }
    for (size_t i = 0; i < txn->n_compares; i++) {
        if (!permit_span(call, RIGHT_READ, &txn->compares[i].span)) {
            return false;
        }
    }
    for (const struct txn_op *op = txn->ops; op < txn->end; op++) {
        if (!op_permit(call, op)) {
            return false;
        }
    }
    txn->permitted_version = version;
    return true;
}

/* Begins again at the put whose lease was checked last. */
enum step txn_leases_permit(struct call *call, enum step (*again)(struct call *call),
                            enum step (*then)(struct call *call))
{
    struct txn *txn = &call->txn;
    const int64_t last = txn->leased != NULL ? txn->leased->request->put.lease : 0;

    for (const struct txn_op *op = txn->leased != NULL ? txn->leased : txn->ops; op < txn->end;
         op++) {
        const int64_t lease = op->request->type == ETCD_PUT ? op->request->put.lease : 0;
        if (lease != 0 && lease != last) {
            txn->leased = op;
            return permit_is_admin(call) ? then(call)
                                         : etcd_call_lease_permit(call, (uint64_t)lease, again);
        }
        if (lease != 0 && !etcd_call_lease_takes(call, op->request->put.key)) {
            return STEP_DONE;
        }
    }
    return then(call);
}
