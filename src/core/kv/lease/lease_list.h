/* Lists leases, and locks that are held, one page at a time. The functions start a call like those
 * of kv.h, and borrow their struct as call->context.
 *
 * Only the leader knows a lease's times. A stale read does not ask the leader, and leaves ttl_ms 0.
 * The API must skip each item whose lease.exists is false: that lease has ended during the call, or
 * is hidden from the caller.
 */
#ifndef TIERKV_CORE_KV_LEASE_LEASE_LIST_H
#define TIERKV_CORE_KV_LEASE_LEASE_LIST_H

#include "core/kv/scan.h"

struct kv_leases {
    uint64_t from; /* The lowest lease id to list */
    size_t limit;
    uint64_t next; /* Output: `from` for the next page; 0 if this page is the last */
};

/* Lists leases in call->leases, sorted by id. Sets each lease's `n_keys`, but not its `keys`. Needs
 * GRANTS_RIGHT_ADMIN. */
void kv_leases(struct kv_call *call, struct kv_leases *leases);

struct kv_locks {
    struct kv_scan scan;   /* The caller sets its prefix, from and limit. */
    struct kv_rows leased; /* Private to lease_list.c: the keys of all leases */
    size_t value_bytes;
};

/* Lists held locks. scan.found receives their rows with values, and call->leases the holder of each
 * row. Omits keys on which the caller has neither GRANTS_RIGHT_READ nor GRANTS_RIGHT_LOCK. */
void kv_locks(struct kv_call *call, struct kv_locks *locks);

#endif
