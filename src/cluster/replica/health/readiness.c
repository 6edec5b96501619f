/* Tells whether a node is ready, and if not, why. Uses only the published status, so any thread may
 * call these functions. */
#include "cluster/replica/replica.h"

#include <assert.h>

bool replica_is_held_up(const struct replica_status *status, enum replica_obstacle obstacle)
{
    switch (obstacle) {
    case REPLICA_OBSTACLE_WRONG_DATA:
        return status->wrong_data;
    case REPLICA_OBSTACLE_WRONG_CLUSTER:
        return *status->wrong_cluster != '\0' || status->leader_in_wrong_cluster;
    case REPLICA_OBSTACLE_RAFT_SILENT:
        return status->raft_silent;
    case REPLICA_OBSTACLE_DISK_HANGS:
        return status->disk_hangs;
    case REPLICA_OBSTACLE_REMOVED:
        /* A removed node that has a leader was added again. */
        return status->removed && status->leader_id == 0;
    case REPLICA_OBSTACLE_REFUSED:
        return *status->join_refusal != '\0' && status->leader_id == 0;
    case REPLICA_OBSTACLE_COLD_DISK:
        return status->cold_disk.state != REPLICA_COLD_WORKS;
    case REPLICA_OBSTACLE_TOO_FAR_BEHIND:
        return status->too_far_behind;
    case REPLICA_OBSTACLE_NO_LEADER:
        return status->leader_id == 0;
    case REPLICA_OBSTACLE_NO_VOTER:
        return status->role == REPLICA_JOINING;
    case REPLICA_OBSTACLE_CATCHING_UP:
        return !status->caught_up;
    case REPLICA_OBSTACLE_UNHEARD:
        return status->unheard;
    /* Lag does not count while a disk is full or failing. So a readiness probe that excludes the
     * disk's problem also excludes the lag that it causes. */
    case REPLICA_OBSTACLE_LAGGING:
        return status->lags && !status->no_space && status->cold_disk.state == REPLICA_COLD_WORKS;
    case REPLICA_OBSTACLE_NO_ADDRESS:
        return status->leader_id != 0 && status->leader_http_address[0] == '\0';
    case REPLICA_OBSTACLE_UNCONFIRMED:
        return status->role == REPLICA_LEADER && !status->leads;
    case REPLICA_OBSTACLE_NO_SPACE:
        return status->no_space;
    /* A new cluster is "forming" until enough nodes have joined. Report that obstacle only once the
     * node has caught up, because replaying an old log passes through this phase again. */
    case REPLICA_OBSTACLE_FORMING:
        return status->forming && status->caught_up;
    case REPLICA_OBSTACLES_N:
        break;
    }
    assert(false);
    return true;
}

const char *replica_obstacle_name(enum replica_obstacle obstacle)
{
    static const char *const names[] = {
#define X(id, name, sentence) [id] = (name),
        REPLICA_OBSTACLES(X)
#undef X
    };
    assert(obstacle < REPLICA_OBSTACLES_N);
    return names[obstacle];
}

const char *replica_obstacle_sentence(enum replica_obstacle obstacle)
{
    static const char *const sentences[] = {
#define X(id, name, sentence) [id] = (sentence),
        REPLICA_OBSTACLES(X)
#undef X
    };
    assert(obstacle < REPLICA_OBSTACLES_N);
    return sentences[obstacle];
}

const char *replica_obstacle_cause(const struct replica_status *status,
                                   enum replica_obstacle obstacle)
{
    if (status->state_differs && obstacle == REPLICA_OBSTACLE_WRONG_DATA) {
        return "this node's state differs from the cluster's, so it serves nothing. Copy its "
               "directories before you replace it. Its log has the details";
    }
    if (status->state_differs &&
        (obstacle == REPLICA_OBSTACLE_CATCHING_UP || obstacle == REPLICA_OBSTACLE_NO_LEADER)) {
        return "members disagree about the state, and this node waits for a majority: start the "
               "missing members";
    }
    if (status->empty && obstacle == REPLICA_OBSTACLE_NO_LEADER) {
        return "this node has not joined a cluster yet. If this lasts, check join or "
               "initial-cluster: its log has the cause, as `not joined yet`";
    }
    const bool is_of_room = obstacle == REPLICA_OBSTACLE_NO_SPACE ||
                            (obstacle == REPLICA_OBSTACLE_TOO_FAR_BEHIND && !status->no_space);
    const char *cause = "";
    if (is_of_room) {
        cause = status->refusal;
    } else if (obstacle == REPLICA_OBSTACLE_COLD_DISK) {
        cause = status->cold_disk.cause;
    } else if (obstacle == REPLICA_OBSTACLE_REFUSED) {
        cause = status->join_refusal;
    } else if (obstacle == REPLICA_OBSTACLE_WRONG_CLUSTER) {
        cause = status->wrong_cluster;
    }
    return *cause != '\0' ? cause : replica_obstacle_sentence(obstacle);
}

const char *replica_shut_cause(const struct replica_status *status)
{
    static const enum replica_obstacle shutting[] = {
        REPLICA_OBSTACLE_WRONG_DATA, REPLICA_OBSTACLE_WRONG_CLUSTER, REPLICA_OBSTACLE_REMOVED};
    for (size_t i = 0; i < sizeof(shutting) / sizeof(shutting[0]); i++) {
        if (replica_is_held_up(status, shutting[i])) {
            return replica_obstacle_cause(status, shutting[i]);
        }
    }
    return NULL;
}
