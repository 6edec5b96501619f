/* See level.h. */
#include "core/kv/level.h"

/* A leader without its lease asks, since it knows no better node. */
int kv_level_obstacle(const struct kv_freshness *freshness, const struct replica *replica,
                      bool redirects)
{
    const bool hurries = freshness->level == KV_STALE && freshness->hurries;
    struct replica_status status;

    if ((!redirects && !hurries) || replica_is_leader(replica)) {
        return 0;
    }
    replica_status(replica, &status);
    if (redirects && status.role != REPLICA_LEADER) {
        return REPLICA_NOT_LEADER;
    }
    return hurries && status.leader_id == 0 ? REPLICA_NO_LEADER : 0;
}
