/* The rule for how new a read must be, for calls and for the short path of a GET. Any thread. */
#ifndef TIERKV_CORE_KV_LEVEL_H
#define TIERKV_CORE_KV_LEVEL_H

#include "cluster/replica/replica.h"
#include "core/kv/request.h"

/* Of this node's state. Only KV_STALE looks at it. */
struct kv_age {
    uint64_t ms; /* See replica_status.state_age_ms */
    bool lacks_state;
};

/* Whether this node's state will do as it is. Otherwise the read needs a read index. A node that has just started
 * lacks what was written meanwhile: clients would take that for deleted keys. A bound holds for a leader too:
 * it may have a successor before its lease ends. */
static inline bool kv_level_is_met(const struct kv_freshness *freshness,
                                   const struct replica *replica, struct kv_age age)
{
    if (freshness->level != KV_STALE) {
        return freshness->level == KV_LEADER && replica_is_leader(replica);
    }
    return freshness->is_bounded ? age.ms != UINT64_MAX && age.ms <= freshness->age_ms_max
                                 : !age.lacks_state || replica_is_leader(replica);
}

/* Why this node does not ask for that read index: a REPLICA_ code, or 0. See kv_call.redirects. */
int kv_level_obstacle(const struct kv_freshness *freshness, const struct replica *replica,
                      bool redirects);

#endif
