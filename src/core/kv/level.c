/* Decides whether a read that needs the leader should fail at once instead of waiting for a Raft
 * read index. */
#include "core/kv/level.h"

/* Returns the error with which the read fails at once, or 0. A leader without a read lease does
 * not redirect, because it knows no better node. */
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
