/* The leader logs a voter or an observer that stops answering, and its return. Raft loop. */
#ifndef TIERKV_CLUSTER_REPLICA_HEALTH_ROLL_CALL_H
#define TIERKV_CLUSTER_REPLICA_HEALTH_ROLL_CALL_H

#include "cluster/replica/status.h"

/* The members that did not answer at the last turn. */
struct roll_call {
    size_t n;
    struct absence {
        uint64_t raft_id, turns;
    } absences[REPLICA_MEMBERS_MAX];
};

/* Every REPLICA_HOUSEKEEPING_MS. */
void roll_call_turn(struct roll_call *roll_call, const struct replica_status *status,
                    uint64_t election_timeout_ms);

#endif
