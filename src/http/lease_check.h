/* Applies lease_rule.h to a request that waits: the leader is asked for each lease that it uses.
 *
 * A look-up returns REPLICA_LEASE_KEYS_MAX keys. The others count as any keys that there can be. So a caller
 * whom the keys must permit cannot bind more than that. Runs on the loop's thread. */
#ifndef TIERKV_HTTP_LEASE_CHECK_H
#define TIERKV_HTTP_LEASE_CHECK_H

#include "front/caller.h"
#include "front/request.h"

struct lease_use {
    uint64_t lease;
    const void *key; /* To be bound to it; NULL: none */
    size_t key_len;
};

/* Whether the caller may end the lease that a REPLICA_LEASE_GET has found. */
bool lease_check_found(struct loop *loop, const struct caller *caller,
                       const struct replica_lease *lease);

/* Calls `allowed`, now or later, or answers the request. A lease that does not exist passes. Sorts the uses,
 * which must lie in the request's pool. */
void lease_check(struct request *request, struct lease_use *uses, size_t n,
                 void (*allowed)(struct request *request));
/* The same for one use. Its key must lie in the pool. */
void lease_check_one(struct request *request, struct lease_use use,
                     void (*allowed)(struct request *request));

#endif
