/* Leases and held locks, page by page. As the functions of kv.h; the struct becomes call->context.
 *
 * Only the leader knows the times of a lease. A stale read does not ask it, and leaves ttl_ms 0. An item whose
 * lease.exists is false has ended during the call, or is hidden, and is not to be shown. */
#ifndef TIERKV_CORE_KV_LEASE_LIST_H
#define TIERKV_CORE_KV_LEASE_LIST_H

#include "core/kv/scan.h"

struct kv_leases {
    uint64_t from; /* The first id */
    size_t limit;
    uint64_t next; /* Answer: `from` for the rest. 0: there is none */
};

/* -> call->leases, by id, with `n_keys` but without `keys`. Needs RIGHT_ADMIN. */
void kv_leases(struct kv_call *call, struct kv_leases *leases);

struct kv_locks {
    struct kv_scan scan;   /* First. The caller sets prefix, from and limit */
    struct kv_rows leased; /* For lease_list.c */
    size_t value_bytes;
};

/* -> scan.found, whose rows have values, and call->leases: the holder of each row. It leaves out keys on which the
 * caller has neither RIGHT_READ nor RIGHT_LOCK. */
void kv_locks(struct kv_call *call, struct kv_locks *locks);

#endif
