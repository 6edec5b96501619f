/* Delivers the result of a write that has passed all stages (write.h). The write must be in
 * OPERATION_ACTIVE. Runs on the Raft loop. */
#ifndef TIERKV_CLUSTER_REPLICA_WRITE_RESULT_H
#define TIERKV_CLUSTER_REPLICA_WRITE_RESULT_H

#include "cluster/replica/operation.h"

struct state_result;

/* Handles the result of a write that was applied in the log entry `index`. The write returns to its
 * requester, unless the state machine has postponed it to a later entry, or it now waits for a
 * lock. */
void write_applied(struct replica *replica, struct replica_operation *write, uint64_t index,
                   const struct state_result *result);
/* Fails a write with `status`, and releases the quota reserved for it. After REPLICA_UNKNOWN,
 * another leader may still commit the write. */
void write_failed(struct replica *replica, struct replica_operation *write, int status);

#endif
