/* The plan (kv/txn.h) of Consul's transactions: what the operations find and change, one after the other. Each
 * sees what earlier ones have changed. No I/O. */
#ifndef TIERKV_API_CONSUL_TXN_PLAN_H
#define TIERKV_API_CONSUL_TXN_PLAN_H

#include "api/consul/txn_ops.h"
#include "core/kv/kv.h"

/* call->context. The caller sets `body`; the rest begins as zeros. */
struct txn_state {
    struct txn_ops body;

    struct kv_rows results;
    /* For each operation: why it fails, as a format for its key; or NULL */
    const char **failures;
    bool has_failed;

    /* For txn_plan.c */
    struct txn_key *keys; /* All different ones in order, without prefixes: see txn_op.at */
    size_t n_keys;
    const struct kv_span *refused; /* A key with data that the caller may only lock */
    bool is_answering; /* The reads may have been rebased: the operations do what they did before */
};

/* Begins the call. */
void txn_plan_begin(struct kv_call *call, struct txn_state *state);
/* After KV_REFUSED: notes the failure of that lock. */
void txn_plan_refused(const struct kv_call *call);

#endif
