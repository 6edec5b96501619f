/* Passes each operation (a request to the replica) to the part of the replica that serves its type.
 * An operation is "admitted" once replica_admit has accepted it under the load limit. Runs on the
 * Raft loop. */
#ifndef TIERKV_CLUSTER_REPLICA_DISPATCH_H
#define TIERKV_CLUSTER_REPLICA_DISPATCH_H

#include "cluster/raft/driver/driver.h"
#include "cluster/replica/operation.h"

/* Dispatches an admitted operation that the member `from` has forwarded. */
void dispatch_take_from(struct replica *replica, struct replica_operation *operation,
                        struct driver_witness from);

/* Dispatches an admitted operation that was submitted on this node. */
static inline void dispatch_take(struct replica *replica, struct replica_operation *operation)
{
    dispatch_take_from(replica, operation, (struct driver_witness){0});
}

#endif
