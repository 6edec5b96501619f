/* The way back of an operation that needs the leader. Raft loop. */
#ifndef TIERKV_CLUSTER_REPLICA_RETURN_H
#define TIERKV_CLUSTER_REPLICA_RETURN_H

#include "cluster/replica/operation.h"

/* Returns an active operation to its requester. But if it has `forward` and another node leads, it goes there first. A write
 * with `everywhere` first waits for the other members. */
void operation_return(struct replica *replica, struct replica_operation *operation, int status);

#endif
