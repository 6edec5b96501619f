/* Locks: keys that exist only while a lease holds them. kv_lock() and kv_unlock() start a call like
 * the functions of kv.h. Both need GRANTS_RIGHT_LOCK, and borrow `lock` as call->context. */
#ifndef TIERKV_CORE_KV_LEASE_LOCK_H
#define TIERKV_CORE_KV_LEASE_LOCK_H

#include "core/kv/call.h"

enum kv_lock_outcome {
    KV_LOCK_DONE,
    /* The lease does not hold the lock. After kv_lock(), call->record is the lock's current record,
     * or NULL. */
    KV_LOCK_OTHER,
    KV_LOCK_DATA, /* The key holds ordinary data, not a lock */
};

struct kv_lock {
    /* Input. */
    struct kv_bytes key;
    /* The holder's lease. If it is 0, kv_lock() creates a lease with `ttl_ms`, and stores its id
     * here. */
    uint64_t lease;
    /* The key's value. The caller may free it once the call waits for the lock. */
    struct kv_bytes value;
    uint64_t ttl_ms;
    /* How long to wait for the lock, and how long the client has already waited in earlier
     * requests. See struct replica_operation. */
    uint64_t wait_ms, waited_ms;

    /* Output. */
    enum kv_lock_outcome outcome;
    uint64_t token;

    /* Private to lock.c. */
    bool is_made;      /* The lease was created only for this lock */
    bool is_repeated;  /* An earlier request with the same request id has taken the lock */
    bool is_dismissed; /* kv_lock_check_waiter() has refused the caller */
};

/* Tries to acquire the lock. Sets lock->outcome and, on success, the fencing token lock->token. May
 * fail with KV_LEASE_DENIED. */
void kv_lock(struct kv_call *call, struct kv_lock *lock);
/* Checks the caller's right again, if kv_lock() waits for the lock with a lease that it has
 * created. After a refusal, call->farewell revokes that lease, and the call ends without a result.
 *
 * A caller with a lease of its own is refused only when its wait is over. If it were told earlier,
 * it might ask again with that lease. The first call would then release the second one's lock. */
enum grants_verdict kv_lock_check_waiter(struct kv_call *call);
/* Releases the lock, and sets lock->outcome and call->revision. Also revokes the lease if kv_lock()
 * created it. */
void kv_unlock(struct kv_call *call, struct kv_lock *lock);

#endif
