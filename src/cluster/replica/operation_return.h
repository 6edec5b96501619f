/* Finishes an operation that needs the leader. Runs on the Raft loop. */
#ifndef TIERKV_CLUSTER_REPLICA_OPERATION_RETURN_H
#define TIERKV_CLUSTER_REPLICA_OPERATION_RETURN_H

#include "cluster/replica/operation.h"

/* Returns an active operation to its requester, with two exceptions. If it has `forward` and
 * another node leads, it is first forwarded to that node. A successful write with `everywhere`
 * first waits for the other members. */
void operation_return(struct replica *replica, struct replica_operation *operation, int status);

#endif
