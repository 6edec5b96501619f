/* Locks: keys that exist while a lease holds them. As the functions of kv.h. Both need RIGHT_LOCK, and borrow
 * `lock` as call->context. */
#ifndef TIERKV_CORE_KV_LOCK_H
#define TIERKV_CORE_KV_LOCK_H

#include "core/kv/call.h"

enum kv_lock_outcome {
    KV_LOCK_DONE,
    KV_LOCK_OTHER, /* The lease does not hold it. After kv_lock(), call->record is the holder's, or NULL */
    KV_LOCK_DATA, /* The key is no lock */
};

struct kv_lock {
    /* Question */
    struct kv_bytes key;
    uint64_t lease;        /* Of kv_lock(): 0 makes one of ttl_ms, and is replaced by its id */
    struct kv_bytes value; /* Not needed any more once the call waits for the lock */
    uint64_t ttl_ms;
    uint64_t wait_ms, waited_ms; /* See struct replica_operation */

    /* Answer */
    enum kv_lock_outcome outcome;
    uint64_t token;

    /* For lock.c */
    bool is_made;     /* The lease is one for this lock alone */
    bool is_repeated; /* An earlier request with its id has taken the lock */
};

/* -> the answer. KV_LEASE_DENIED. */
void kv_lock(struct kv_call *call, struct kv_lock *lock);
/* -> the outcome, call->revision. A lease that kv_lock() has made ends, too. */
void kv_unlock(struct kv_call *call, struct kv_lock *lock);

#endif
