/* Who may use a lease. Its keys decide: a caller may end or renew it, or bind a key to it, only with the right
 * write or lock on all of them. Without the last rule anybody could add a key on which the lease's client has
 * no right, and so keep that client from renewing it. For a lease without keys see http/lease_maker.h.
 *
 * A look-up returns REPLICA_LEASE_KEYS_MAX keys. A larger lease needs the right on all keys that there can
 * be, and other callers cannot make one. So does a session of Consul.
 * Runs on the loop's thread. */
#ifndef TIERKV_API_NATIVE_LEASE_RIGHTS_H
#define TIERKV_API_NATIVE_LEASE_RIGHTS_H

#include "http/caller.h"
#include "http/request.h"

#define LEASE_TEXT_LOCK "lock" /* Of a lease that was made for a lock. Sessions have other texts */

struct lease_use {
    uint64_t lease;
    const void *key; /* To be bound to it; NULL: none */
    size_t key_len;
};

/* Whether the lease that a REPLICA_LEASE_GET has found was made for a lock. */
bool lease_is_of_lock(const struct replica_lease *lease);
/* Whether the caller may use that lease. */
bool lease_rights_hold(struct loop *loop, const struct caller *caller,
                       const struct replica_lease *lease);

/* Calls `allowed`, now or later, or answers the request. A lease that does not exist passes. Sorts the uses,
 * which must lie in the request's pool. */
void lease_rights_check(struct request *request, struct lease_use *uses, size_t n,
                        void (*allowed)(struct request *request));
/* The same for one use. Its key must lie in the pool. */
void lease_rights_check_one(struct request *request, struct lease_use use,
                            void (*allowed)(struct request *request));

#endif
