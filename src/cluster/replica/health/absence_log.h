/* Logs, on the leader, when a voter or an observer stops answering and when it returns. Runs on the
 * Raft loop. */
#ifndef TIERKV_CLUSTER_REPLICA_HEALTH_ABSENCE_LOG_H
#define TIERKV_CLUSTER_REPLICA_HEALTH_ABSENCE_LOG_H

#include "cluster/replica/status.h"

/* The members that did not answer at the last check, and for how many checks in a row. */
struct absence_log {
    size_t n;
    struct absence {
        uint64_t raft_id, turns;
    } absences[REPLICA_MEMBERS_MAX];
};

/* Checks which members answer, and logs the changes. Call it every REPLICA_HOUSEKEEPING_MS. */
void absence_log_turn(struct absence_log *roll_call, const struct replica_status *status,
                      uint64_t election_timeout_ms);

#endif
