/* Decides who may use a lease or a session. To use it is to renew it, revoke it, attach a key to
 * it, or take a lock with it.
 *
 * - A caller with LEASE_RIGHTS on the whole key space may use every lease.
 * - The creator ("maker") of a session may use it.
 * - Any other caller needs LEASE_RIGHTS on each key that is attached to or locked by the lease.
 * - A lease without keys may be about to get some, so only its creator may use it. Exception: if
 *   the creator is an administrator or anonymous, and the lease is not a session, anyone who knows
 *   its id may use it.
 * - A key may be attached only if the lease's creator has LEASE_RIGHTS on it. Otherwise the creator
 *   could no longer use the lease.
 *
 * Each lease is stored with a text: its kind, then a line feed and the creator's name. No I/O.
 */
#ifndef TIERKV_CORE_KV_LEASE_LEASE_RULE_H
#define TIERKV_CORE_KV_LEASE_LEASE_RULE_H

#include "core/kv/request.h"
#include "core/kv/step.h"

/* Masks of rights; the caller needs only one right of a mask. A caller with LEASE_RIGHTS on some
 * key may create leases. To read a lease by its id, a caller needs LEASE_RIGHTS_TO_LOOK on some key
 * in etcd's and Consul's APIs, and LEASE_RIGHTS in the native API. */
#define LEASE_RIGHTS         (GRANTS_RIGHT_WRITE | GRANTS_RIGHT_LOCK)
#define LEASE_RIGHTS_TO_LOOK (GRANTS_RIGHT_READ | LEASE_RIGHTS)
#define LEASE_ALL_KEYS       grants_scope_keys("", 0, "", 0)

/* The "kind" is a text that is stored with a lease, and says what the lease is for. This is the
 * kind of a lease that was created for a lock. For a Consul session, the kind is the part of the
 * session's JSON after the id, and so begins with a comma. */
#define LEASE_KIND_LOCK "lock"

struct kv_lease_use {
    uint64_t lease;
    struct kv_bytes key; /* The key to attach to the lease; empty for none */
    kv_resume *denied;   /* If not NULL, a denial is not audited, and the call continues here */
};

/* Parses a lease's stored text into lease->kind and lease->maker, which then point into `text`. */
void lease_text_read(const char *text, size_t n, struct kv_lease *lease);
bool lease_is_session(const struct kv_lease *lease);
/* Returns whether the caller created the lease. All anonymous callers count as the same user. */
bool lease_is_own(const struct kv_call *call, const struct kv_lease *lease);

/* Returns whether a list may show the lease to the caller. Lists are restricted because knowing the
 * id is part of what gives access to a lease. */
bool lease_rule_lists(struct kv_call *call, const struct kv_lease *lease);
/* Returns whether the caller may use the lease regardless of its keys. */
bool lease_rule_is_settled(struct kv_call *call, const struct kv_lease *lease);
/* Further checks for when lease_rule_is_settled() is false. The first returns whether the caller
 * may use the lease while it has no keys. The second returns whether the caller may attach `key`.
 */
bool lease_rule_allows_empty(struct kv_call *call, const struct kv_lease *lease);
bool lease_rule_allows_key(struct kv_call *call, const struct kv_lease *lease, struct kv_bytes key);

#endif
