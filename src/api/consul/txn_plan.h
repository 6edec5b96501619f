/* Runs the operations of a Consul transaction through kv_txn(), as a plan: a set of callbacks that
 * check rights, decide what to write, build the command and collect the results. The operations run
 * in order, and each sees the changes of the earlier ones. Does no I/O. */
#ifndef TIERKV_API_CONSUL_TXN_PLAN_H
#define TIERKV_API_CONSUL_TXN_PLAN_H

#include "api/consul/txn_ops.h"
#include "core/kv/kv.h"

/* The state of one transaction, to which call->context points. The caller zeroes it, and sets
 * `body`. */
struct txn_state {
    struct txn_ops body;

    struct kv_rows results;
    /* For each operation its error message, as a printf format that takes the key; or NULL. */
    const char **failures;
    bool has_failed;

    /* The remaining fields are private to txn_plan.c. */

    /* The distinct keys of the operations, sorted. Prefixes are not included. */
    struct txn_key *keys;
    size_t n_keys;
    /* The key for which the transaction is denied, or NULL. The caller tries to lock this key, but
     * locking would overwrite a value that the caller may not write. */
    const struct kv_span *refused;
    /* The operations are simulated twice: first to decide what to write, and then to collect their
     * results. This flag is set during the second pass. The keys that were read may have been
     * updated between the passes. So the second pass reuses the decisions of the first, and does
     * not check the operations' conditions again. */
    bool is_answering;
};

/* Prepares the call to run the transaction in state->body. The caller then runs the call. */
void txn_plan_begin(struct kv_call *call, struct txn_state *state);
/* Records in state->failures which lock operation the cluster has refused, and why. Call it if the
 * transaction has ended with KV_REFUSED. */
void txn_plan_refused(const struct kv_call *call);

#endif
