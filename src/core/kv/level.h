/* Decides whether this node's state is fresh enough for a read level. Used by calls (call.h) and by
 * the fast path of a GET. Any thread may call these functions. */
#ifndef TIERKV_CORE_KV_LEVEL_H
#define TIERKV_CORE_KV_LEVEL_H

#include "cluster/replica/replica.h"
#include "core/kv/request.h"

/* How far this node's state lags behind the cluster. Only KV_STALE reads use it. */
struct kv_age {
    uint64_t ms; /* The state has all writes committed this long ago; UINT64_MAX if unknown */
    bool lacks_state;
};

/* Returns whether this node can serve the read from its state at once. Otherwise the read must wait
 * for a Raft read index.
 *
 * Even a stale read waits on a node that has just started and lacks its state, because clients
 * would mistake missing keys for deleted ones. An age limit also applies to a leader, which may
 * have been replaced without knowing it.
 */
static inline bool kv_level_is_met(const struct kv_freshness *freshness,
                                   const struct replica *replica, struct kv_age age)
{
    if (freshness->level != KV_STALE) {
        return freshness->level == KV_LEADER && replica_has_read_lease(replica);
    }
    return freshness->is_bounded ? age.ms != UINT64_MAX && age.ms <= freshness->age_ms_max
                                 : !age.lacks_state || replica_is_leader(replica);
}

/* Returns 0 if this node should request a Raft read index, or else the error with which the read
 * fails. That is REPLICA_NOT_LEADER on a follower if `redirects` is set, so that the client is sent
 * to the leader. It is REPLICA_NO_LEADER if no leader is known, and a stale read must not wait for
 * one (freshness->hurries). */
int kv_level_obstacle(const struct kv_freshness *freshness, const struct replica *replica,
                      bool redirects);

#endif
