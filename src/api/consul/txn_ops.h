/* Parses the body of Consul's PUT /v1/txn into a list of operations. Does no I/O, and is safe on
 * any thread. */
#ifndef TIERKV_API_CONSUL_TXN_OPS_H
#define TIERKV_API_CONSUL_TXN_OPS_H

#include "core/kv/span.h"
#include "document/json/body_object.h"

#include <stdint.h>

#define TXN_OPS_MAX 4096

enum txn_verb {
    TXN_SET,
    TXN_CAS,
    TXN_LOCK,
    TXN_UNLOCK,
    TXN_GET,
    TXN_GET_OR_EMPTY,
    TXN_GET_TREE,
    TXN_CHECK_INDEX,
    TXN_CHECK_SESSION,
    TXN_CHECK_NOT_EXISTS,
    TXN_DELETE,
    TXN_DELETE_CAS,
    TXN_DELETE_TREE,
};

static inline bool txn_verb_takes_prefix(enum txn_verb verb)
{
    return verb == TXN_GET_TREE || verb == TXN_DELETE_TREE;
}

static inline bool txn_verb_writes(enum txn_verb verb)
{
    return verb < TXN_GET || verb >= TXN_DELETE;
}

struct txn_op {
    enum txn_verb verb;
    const char *key, *value;
    size_t key_len, value_len;
    uint64_t flags, index;
    bool has_session;
    uint64_t lease; /* The session's lease id; 0: the session id is absent or invalid */
    /* txn_plan.c sets the remaining fields. `span` is the key or the prefix that the operation
     * covers. */
    struct kv_span span;
    /* The index of `key` in the transaction's sorted array of distinct keys (txn_state.keys in
     * txn_plan.h). */
    size_t at;
    struct kv_read *tree; /* The keys that a get-tree operation has read */
    bool writes;
};

struct txn_ops {
    struct txn_op *ops;
    size_t n;
    char *buffer; /* Holds the keys and values */
};

/* Parses the body. Returns false and sets *ret_error if it is invalid. The caller must call
 * txn_ops_free() in either case. */
bool txn_ops_read(const char *bytes, size_t n, size_t value_bytes_max, struct txn_ops *ret_body,
                  struct body_error *ret_error);
void txn_ops_free(struct txn_ops *body);

#endif
